/** Each real network manager sets up a source, and a router must find the same in its server. */
import assert from "node:assert/strict";
import { enterCommand, serverLinks, serverUnit } from "../../../../mod/base/server/boot.ts";
import { CARRIED_FILE } from "../../../../mod/base/server/network/server_files.ts";
import { shellWord } from "../../../../mod/base/text/shell_word.ts";
import { planBoot, planTrialBoot } from "../../../../mod/operations/protect/server/plan.ts";
import type { ServerPlan } from "../../../../mod/operations/protect/server/plan_types.ts";
import { must, until } from "../../../../scripts/lab/shell.ts";
import { isSkipped } from "../../../support/skip.ts";
import { findMissing } from "../../bed/bed.ts";
import { provideOrdinaryRoot } from "../ordinary/root.ts";
import { DISK, SourceBed } from "../source/source_bed.ts";

const UNIT = serverUnit("office");
const LIMIT_S = 120;
const LEASES = "/run/dnsmasq.leases";
const INSTALL = `printf '#!/bin/sh\\nexit 101\\n' | install /dev/fd/0 /usr/sbin/policy-rc.d
  DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \\
    network-manager netplan-generator systemd-resolved bridge-utils > /dev/null
  systemctl -q disable NetworkManager systemd-resolved`;
const RESET = `systemctl -q disable networking systemd-networkd NetworkManager systemd-resolved
  rm -f /etc/systemd/network/* /etc/netplan/* /etc/NetworkManager/system-connections/* /etc/resolv.conf
  sed -i "s/meta nfproto ipv6/tcp dport 23/" /etc/nftables.conf
  mkdir -p /etc/netplan; : > /etc/network/interfaces; mac=$(cat /sys/class/net/eth0/address)`;
const RESOLVED = `systemctl -q enable systemd-networkd systemd-resolved
  ln -s /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf`;

/** The source's card is a veth too. These files, which are never copied, make it pass for a card. */
const AS_CARD = `mkdir -p /run/NetworkManager/conf.d /run/systemd/network/10-netplan-lan.network.d
  printf '[device]\\nmanaged=1\\n' > /run/NetworkManager/conf.d/card.conf
  printf '[Match]\\nPermanentMACAddress=\\n[DHCPv4]\\nIAID=4711\\n' \\
    > /run/systemd/network/10-netplan-lan.network.d/card.conf`;

const UNSAVED = "ip route add 10.88.0.0/16 via $router";
const BRANCH = "10.77.0.0/16";

interface Case {
  /** Writes a configuration with a route to the branch office, and the name server 10.77.0.53. */
  readonly configure: string;
  readonly mode: "own" | "lease" | "static";
  readonly keepsMac: boolean;
  /** The lines that the first boot must find necessary, besides the unsaved route and SLAAC. */
  readonly carried?: readonly RegExp[];
  readonly isLeased?: true;
}

const CASES: Readonly<Record<string, Case>> = {
  "ifupdown sets the MAC, a labelled address, a rule and the MTU": {
    configure:
      `systemctl -q enable networking; printf 'nameserver\\t10.77.0.53\\n' > /etc/resolv.conf
      cat > /etc/network/interfaces <<END
auto eth0 eth0:1
iface eth0 inet static
 address $own/24
 gateway $router
 hwaddress ether $mac
 mtu 1400
 up ip route add ${BRANCH} via $router
 up ip route add default via $router table 100; ip rule add from $second table 100
iface eth0:1 inet static
 address $second/24
END`,
    mode: "own",
    keepsMac: true,
  },
  "netplan picks its card by MAC, and has a lease": {
    configure: `${RESOLVED}; install -m 600 /dev/fd/0 /etc/netplan/50-cloud-init.yaml <<END
network:
  version: 2
  ethernets:
    lan:
      match: {macaddress: "$mac"}
      set-name: eth0
      dhcp4: true
      routes: [{to: ${BRANCH}, via: $router}]
END`,
    mode: "own",
    keepsMac: true,
    isLeased: true,
  },
  "networkd picks its card by MAC, and has a fixed address": {
    configure: `${RESOLVED}; cat > /etc/systemd/network/lan.network <<END
[Match]
MACAddress=$(echo $mac | tr : -)
[Network]
Address=$own/24
Address=fd00:1::5/64
Gateway=$router
DNS=10.77.0.53
Domains=office.example
[Route]
Destination=${BRANCH}
Gateway=$router
[Route]
Destination=fd00:77::/48
Gateway=fd00:1::1
[RoutingPolicyRule]
To=10.9.0.0/16
Type=prohibit
END`,
    mode: "own",
    keepsMac: false,
  },
  "NetworkManager names the MAC, and has a lease": {
    configure: `systemctl -q enable NetworkManager; ln -s /run/NetworkManager/resolv.conf /etc/
      install -m 600 /dev/fd/0 /etc/NetworkManager/system-connections/lan.nmconnection <<END
[connection]
id=lan
type=ethernet
[ethernet]
mac-address=$mac
[ipv4]
method=auto
route1=${BRANCH},$router
END`,
    mode: "own",
    keepsMac: true,
    isLeased: true,
  },
  "ifupdown makes a bridge with two addresses": {
    configure: `systemctl -q enable networking; echo nameserver 10.77.0.53 > /etc/resolv.conf
      cat > /etc/network/interfaces <<END
auto br0
iface br0 inet static
 bridge_ports eth0
 bridge_fd 0
 address $own/24
 gateway $router
 up ip route add ${BRANCH} via $router; ip address add $second/24 dev br0 label br0:web
 up ip route add default via $router table 100; ip rule add from $second table 100
END`,
    mode: "static",
    keepsMac: false,
    carried: [/label br0:web/, /add 10\.77/, /add default .* table 100/, /rule add .* lookup 100/],
  },
  "ifupdown makes a bridge with a lease": {
    configure: `systemctl -q enable networking; cat > /etc/network/interfaces <<END
auto br0
iface br0 inet dhcp
 bridge_ports eth0
 bridge_fd 0
 up ip route add ${BRANCH} via $router
END`,
    mode: "lease",
    keepsMac: true,
    carried: [/add 10\.77/],
    isLeased: true,
  },
  "NetworkManager makes a bridge with a lease": {
    configure: `systemctl -q enable NetworkManager; ln -s /run/NetworkManager/resolv.conf /etc/
      cd /etc/NetworkManager/system-connections
      printf '[connection]\\nid=port\\ntype=ethernet\\nmaster=br0\\nslave-type=bridge\\n' > port.nmconnection
      printf '[connection]\\nid=br0\\ntype=bridge\\ninterface-name=br0\\n[bridge]\\nstp=false
        [ipv4]\\nmethod=auto\\nroute1=${BRANCH},%s\\n' $router > br0.nmconnection; chmod 600 *; cd /`,
    mode: "lease",
    keepsMac: true,
    carried: [/add 10\.77/],
    isLeased: true,
  },
};

function setVariables({ rack }: SourceBed): string {
  return `own=${rack.address("office")} router=${rack.address("router")} second=${
    rack.spareAddress(1)
  }`;
}

async function mustSend(bed: SourceBed, verb: string, request: object): Promise<void> {
  const { code, err } = await bed.send(verb, request);
  assert.equal(code, 0, `${verb}: ${err}`);
}

function inServer(bed: SourceBed, script: string): Promise<string> {
  return bed.shell("host", enterCommand(UNIT, ["sh", "-ec", script]).map(shellWord).join(" "));
}

/** Boots the source with a configuration, and returns its address from SLAAC. */
async function bootSource(bed: SourceBed, { configure }: Case): Promise<string> {
  await bed.cutPower("office");
  // The pool has one address, so a client with another identity gets none.
  await bed.rack.must(
    "router",
    `${setVariables(bed)}; systemctl stop dhcp || :; rm -f ${LEASES}
    systemd-run --unit=dhcp dnsmasq -k -p0 -K --no-ping -l ${LEASES} -F $own,$own -F fd00:1::,ra-only,1h \\
      -O option:dns-server,10.77.0.53 -O option:domain-search,office.example -O option6:dns-server`,
  );
  await bed.boot("office", `${setVariables(bed)}\n${RESET}\n${AS_CARD}\n${configure}\n`);
  await bed.expectServing();

  const find =
    "ip -6 -o address show dynamic -tentative -temporary | grep -om1 'fd00:1:[0-9a-f:]*'";
  await until("SLAAC", LIMIT_S, async () => (await bed.rack.run("office", find)).code === 0);
  await bed.shell(
    "office",
    `${setVariables(bed)}; ${UNSAVED}; systemctl is-system-running --wait || :`,
  );
  return await bed.shell("office", find);
}

async function stopServer(bed: SourceBed): Promise<void> {
  const { uplink, downlink } = serverLinks("office");
  await bed.rack.run(
    "host",
    `set +e; systemctl stop ${UNIT}; ip link delete ${uplink}; ip link delete ${downlink}`,
  );
}

async function moveNetwork(bed: SourceBed, each: Case): Promise<void> {
  const slaac = await bootSource(bed, each);
  const { network, workload, obstacles } = await bed.call("survey-source");
  assert.deepEqual(obstacles, []);
  const details = { network, workload, sourceNode: null };
  const plan = { request: {}, address: null, service: { name: "office", details } } as ServerPlan;
  const boot = planBoot(plan);
  assert.deepEqual([boot.network?.mode, boot.mac === network.mac], [each.mode, each.keepsMac]);
  assert.equal(network.usesDhcp, each.isLeased === true);

  const files = { root: DISK, boot };
  const comparison = { boot, workload, waived: [] };
  const listLeases = () => bed.rack.must("router", `cut -d' ' -f2- ${LEASES}`);
  const leases = await listLeases();
  await bed.call("enroll-source");
  await mustSend(bed, "copy-from-source", { ...files, pass: "live" });
  await mustSend(bed, "try-server", { ...comparison, boot: planTrialBoot(plan) });
  await mustSend(bed, "copy-from-source", { ...files, pass: "live" });
  await bed.call("park-source");
  await mustSend(bed, "copy-from-source", { ...files, pass: "last" });

  // A host knows only what the resource says.
  const start = { ...boot, network: undefined, parent: "eth0" };
  await mustSend(bed, "start-server", start);
  await mustSend(bed, "compare-server", comparison);
  await bed.rack.must(
    "router",
    `ip neighbour flush all; ping -c1 -w20 -I 10.77.0.53 ${boot.address}; ping -c1 -w20 ${slaac}`,
  );
  const identify = (text: string) => text.replace(/ \S+ (\S+)$/gm, " $1");
  assert.equal(identify(await listLeases()), identify(leases));

  const carried = (await inServer(bed, `grep -v '^#' ${CARRIED_FILE}`)).split("\n")
    .filter((line) => !line.includes(slaac));
  const expected = [...each.carried ?? [], /add 10\.88/];
  assert.equal(carried.length, expected.length, carried.join("\n"));
  for (const line of expected) assert.match(carried.join("\n"), line);

  // The administrator replaces a route. An editor of Windows saves the file.
  await inServer(bed, `sed -i 's/10.88/10.99/; s/$/\\r/' ${CARRIED_FILE}`);
  await stopServer(bed);
  await mustSend(bed, "start-server", start);
  await mustSend(bed, "compare-server", { ...comparison, waived: ["route:10.88.0.0/16"] });
  assert.equal(
    await inServer(bed, "ip route | grep /16 | grep -oE '^10.(77|88|99)' | xargs"),
    "10.77 10.99",
  );
  assert.equal(await inServer(bed, "systemctl is-active pentad-network"), "active");
}

/** ifupdown reads each of these, so the node would take the address back at its next boot. */
async function findIncludedAddress(bed: SourceBed): Promise<void> {
  const ip = bed.rack.spareAddress(2);
  const stanza =
    `auto eth0:1\niface eth0:1 inet static\n address \\\n  ${ip}\n netmask 255.255.255.0\n`;
  const rows = [["source /etc/network/site/*", true], ["source-directory site", true], [
    stanza,
    true,
  ], ["", false]] as const;
  await bed.shell(
    "host",
    "install -D /etc/hostname /var/lib/pentad/node.json; mkdir -p /etc/network/site",
  );

  for (const [text, assigns] of rows) {
    await bed.shell(
      "host",
      `cd /etc/network; printf %s '${stanza}' > site/lan; printf '%s\n' '${text}' > interfaces`,
    );
    const { out, err } = await bed.send("survey-source", { login: null, address: `${ip}/24` });
    assert.equal(err, "");
    assert.equal(out.includes(`would give this host ${ip}`), assigns, text);
  }
}

const NAME = "a server has the network of its source";
Deno.test({ name: NAME, ignore: isSkipped(NAME, await findMissing()) }, async (test) => {
  const packages = { root: await provideOrdinaryRoot(), install: INSTALL };
  await using bed = await SourceBed.make({ network: "ifupdown", packages });
  await bed.open();
  await bed.rack.boot("router");
  // A host drops its route through a neighbour that does not forward.
  await must(...bed.rack.network.prefix(2), "sysctl", "net.ipv6.conf.all.forwarding=1");
  await bed.rack.must(
    "router",
    "ip address add 10.77.0.53/32 dev lo; ip address add fd00:1::1/64 dev eth0 nodad",
  );

  const isChosen = (title: string) => Deno.args.every((word) => new RegExp(word).test(title));
  const nodeTitle = "a node's address is found in any file of ifupdown";
  if (isChosen(nodeTitle)) await test.step(nodeTitle, () => findIncludedAddress(bed));
  for (const [title, each] of Object.entries(CASES)) {
    if (!isChosen(title)) continue;
    await test.step(title, async () => {
      try {
        await moveNetwork(bed, each);
      } catch (error) {
        const show = `ip address; ip route; cat ${CARRIED_FILE}; ip -6 route; journalctl -b -qn 40`;
        console.log(
          error,
          await inServer(bed, show).catch(() =>
            bed.shell("office", "ip address; journalctl -b -qn 30")
          ),
        );
        throw error;
      } finally {
        await stopServer(bed);
        await bed.attempt("unpark-source");
        await bed.shell("host", `rm -rf ${DISK}/source`);
        await bed.shell("office", "sync -f /");
      }
    });
  }
});
