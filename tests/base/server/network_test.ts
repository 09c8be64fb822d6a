/** What is carried and compared of a network. ip(8) has printed the outputs in a network namespace. */
import assert from "node:assert/strict";
import { compareReadings } from "../../../mod/base/server/facts/reading.ts";
import {
  type KernelOutputs,
  listLeftovers,
  listMissingCommands,
  parseKernelState,
  parseResolver,
} from "../../../mod/base/server/network/kernel_state.ts";
import { renderClientId } from "../../../mod/base/server/network/setup.ts";
import { NETWORK_SUBJECT } from "../../../mod/base/server/network/subjects.ts";
import type { ServerBoot } from "../../../mod/base/server/boot.ts";
import { listCarriedFiles } from "../../../mod/base/server/network/server_files.ts";
import { listGuestFiles } from "../../../mod/base/server/runtime_files.ts";
import { NO_TRAITS } from "../../../mod/base/server/source/traits.ts";
import type { SourceNetwork } from "../../../mod/base/server/source/verbs.ts";
import { planBoot } from "../../../mod/operations/protect/server/plan.ts";
import type { ServerPlan } from "../../../mod/operations/protect/server/plan_types.ts";
import { SURVEY } from "../../operations/protect/server_world.ts";
import OUTPUTS from "./network_outputs.json" with { type: "json" };

function listCommands(changes: Partial<KernelOutputs> = {}, isNode = false): string[] {
  return parseKernelState({ ...OUTPUTS, ...changes }, { main: "eth0", isNode })
    .flatMap(({ command }) => command ?? []);
}

Deno.test("what an administrator has added is carried, and nothing that a daemon has made", () => {
  assert.deepEqual(listCommands(), [
    "link set dev eth0 mtu 9000",
    "address add 198.51.100.9/32 dev lo",
    "address add 192.0.2.5/24 broadcast 192.0.2.255 dev eth0",
    "address add 192.0.2.6/24 label eth0:1 dev eth0",
    "address add 2001:db8:1::7/64 nodad noprefixroute preferred_lft 0 dev eth0",
    "address add 2001:db8::5/64 nodad dev eth0",
    "-4 route add blackhole 10.0.0.0/8",
    "-4 route add default via 192.0.2.3 dev eth0 table 100",
    "-4 route add default via 192.0.2.1 dev eth0 onlink",
    "-4 route add 10.77.0.0/16 via 192.0.2.2 dev eth0 proto static src 192.0.2.6 metric 5 mtu lock 1400",
    "-4 route add 10.78.0.0/16 nexthop via 192.0.2.2 dev eth0 weight 1 nexthop via 192.0.2.3 dev eth0 weight 2",
    "-4 rule add priority 32765 from 192.0.2.6 lookup 100",
    "-6 route add unreachable fc00::/7 dev lo metric 1024 pref medium",
    "-6 route add 2001:db8:77::/48 via 2001:db8::1 dev eth0 metric 1024 pref medium",
    "-6 rule add priority 7 from all iif eth9 prohibit",
  ]);
});

Deno.test("an address that another machine may have is never carried", () => {
  const rawSockets = "  112: 00000000:0070 00000000:0000 07 00000000:00000000";
  assert.doesNotMatch(listCommands({ rawSockets }).join("\n"), /^address /m);
  assert.doesNotMatch(listCommands({}, true).join("\n"), /^address | src /m);
});

Deno.test("a line with other characters than those of ip(8) is not carried", () => {
  const commands = listCommands({ routes4: "10.1.0.0/16 via 192.0.2.1 table $(reboot)" });
  assert.doesNotMatch(commands.join("\n"), /reboot/);
});

Deno.test("the comparison names each loss, and awaits a daemon's only with a network", () => {
  const read = (changes: Partial<KernelOutputs>) => {
    const network = { ...SURVEY.network, interface: "eth0" };
    const context = { isSource: true, isNode: false, network };
    return { network: { facts: NETWORK_SUBJECT.parse({ ...OUTPUTS, ...changes }, context) } };
  };
  const drop = (text: string, line: RegExp) => text.replace(line, "");
  const rows = [
    [{}, "", ""],
    [{ routes4: OUTPUTS.routes4.replace("metric 5", "metric 100") }, "", ""],
    [{ routes4: drop(OUTPUTS.routes4, /^10\.77.*/m) }, "route:10.77.0.0/16", "route:10.77.0.0/16"],
    [{ routes4: drop(OUTPUTS.routes4, /^10\.80.*/m) }, "", "route:10.80.0.0/16"],
    [{ rules4: drop(OUTPUTS.rules4, /.*lookup 100/) }, "rule:32765", "rule:32765"],
    [{ links: OUTPUTS.links.replaceAll("9000", "1500") }, "mtu", "mtu"],
    [
      { links: OUTPUTS.links.replace("eth0:1", "eth0") },
      "address:192.0.2.6/24",
      "address:192.0.2.6/24",
    ],
  ] as const;

  for (const [changes, ...expected] of rows) {
    const readings = { source: read({}), server: read(changes) };
    const found = (["trial", "start"] as const).map((stage) =>
      compareReadings([NETWORK_SUBJECT], readings, stage).map(({ key }) => key).join()
    );
    assert.deepEqual(found, expected);
  }
});

Deno.test("resolv.conf is read as people save it", () => {
  const usual =
    "# written elsewhere\nnameserver 192.0.2.53\n;nameserver 192.0.2.9\nsearch a.example b\n";
  const forms = [
    usual,
    usual.replaceAll(" ", "\t"),
    usual.replaceAll("\n", "\r\n"),
    `\ufeff${usual.trim()}`,
  ];
  for (const text of forms) {
    assert.deepEqual(parseResolver(text), { servers: ["192.0.2.53"], domains: ["a.example", "b"] });
  }
});

Deno.test("networkd is given the source's client identifier, or none", () => {
  const mac = "52:54:00:ab:cd:ef";
  assert.deepEqual(renderClientId("01525400abcdef", mac), ["ClientIdentifier=mac"]);
  assert.deepEqual(renderClientId("ff0000126700020000ab11c0ffee", mac), [
    "ClientIdentifier=duid",
    "IAID=4711",
    "DUIDType=vendor",
    "DUIDRawData=00:00:ab:11:c0:ff:ee",
  ]);
  for (const other of [undefined, "01525400000000", "006f6666696365"]) {
    assert.equal(renderClientId(other, mac), null);
  }
});

function plan(network: Partial<SourceNetwork>, waive: string[] = []): ServerBoot {
  const setup = {
    commands: listCommands(),
    mtu: 9000,
    resolver: { servers: [], domains: [] },
    needsMac: false,
    hasRouter: false,
    hasTunnel: false,
    manager: null,
  };
  const details = { sourceNode: null, network: { ...SURVEY.network, setup, ...network } };
  const service = { name: "office", details };
  return planBoot({ request: { waive }, address: null, service } as unknown as ServerPlan);
}

Deno.test("the property gateway and the waiver mtu are not undone by a carried line", () => {
  const findLines = ({ network }: ServerBoot) =>
    network?.commands.filter((line) => /^link|default via 192.0.2.1/.test(line)).length;
  assert.equal(findLines(plan({})), 2);
  assert.equal(findLines(plan({ isPortable: false })), 1);
  assert.equal(findLines(plan({ isPortable: false }, ["mtu"])), 0);
});

Deno.test("a container of Proxmox VE gets the same files as any other server", () => {
  const boot = plan({ isPortable: false });
  const files = listGuestFiles(boot, NO_TRAITS, false);
  assert.match(files.get("pentad-network.source") ?? "", /route add 10\.77/);
  for (const [path, text] of listCarriedFiles(boot)) assert.equal(files.get(path), text, path);
});

Deno.test("before a source returns, it loses the rules and routes that no boot would find", () => {
  const builtIn = "0:\tfrom all lookup local\n32766:\tfrom all lookup main\n";
  const booted = { routes4: "", routes6: "", rules4: builtIn, rules6: builtIn };
  assert.deepEqual(listLeftovers(booted), []);

  const rules4 = `${builtIn}700:\tfrom 192.0.2.6 lookup 7\n900:\tfrom all lookup local\n`;
  assert.deepEqual(
    listLeftovers({ ...OUTPUTS, rules4, rules6: "" }).map((each) => each.join(" ")),
    [
      "-4 rule delete priority 700",
      "-4 route flush table all type blackhole",
      "-6 route flush table all type unreachable",
    ],
  );
});

Deno.test("a rollback restores only what the kernel lacks, whatever priority a rule has got", () => {
  const rule = "from 192.0.2.6 lookup main\n";
  const commands = listCommands({ rules4: `700:\t${rule}` });
  const listMissing = (changes: Partial<KernelOutputs>) =>
    listMissingCommands(commands, { ...OUTPUTS, ...changes }, "eth0");

  assert.deepEqual(listMissing({ rules4: `32765:\t${rule}` }), []);
  assert.deepEqual(listMissing({ rules4: "" }), [
    "-4 rule add priority 700 from 192.0.2.6 lookup main",
  ]);
  const ofIpv4 = commands.filter((command) => command.startsWith("-4 "));
  assert.ok(ofIpv4.length > 1);
  assert.deepEqual(listMissing({ rules4: "", routes4: "" }), ofIpv4);
});

Deno.test("the fixed neighbours of the main interface are carried", () => {
  const neighbours = `192.0.2.7 dev eth0 lladdr 02:00:00:00:00:07 PERMANENT
10.0.0.2 dev vx0 lladdr 02:00:00:00:00:08 PERMANENT
2001:db8::9 dev eth0 proxy`;
  const list = (isNode: boolean) =>
    listCommands({ neighbours }, isNode).filter((command) => command.startsWith("neighbour "));
  const permanent = "neighbour replace 192.0.2.7 lladdr 02:00:00:00:00:07 nud permanent dev eth0";
  assert.deepEqual(list(false), [permanent, "neighbour replace proxy 2001:db8::9 dev eth0"]);
  assert.deepEqual(list(true), [permanent]);
});
