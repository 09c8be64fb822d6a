/** What counts as a difference between two hosts, with the real nft, iptables and tools for accounts. */
import assert from "node:assert/strict";
import { needAccount, needContent, needSetting } from "../../../mod/base/requirements/compare.ts";
import type { Requirement } from "../../../mod/base/requirements/requirement.ts";
import { namespacesMissing } from "../../support/namespaces.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import type { Comparison } from "./compare_main.ts";

const missing = await namespacesMissing() ?? programsMissing("iptables-nft", "useradd");
const ISOLATE = `mount -t tmpfs none /srv; cp -a /etc /srv/etc; mount --bind /srv/etc /etc
mount -t tmpfs none /var/log; ip link set lo up; exec "$@"`;
const EQUAL = /^$/;

type Row = readonly [source: string, standby: string, expected: RegExp];
type Case = Comparison & { readonly expected: RegExp };

function expand(need: Requirement, rows: readonly Row[]): Case[] {
  return rows.map(([source, standby, expected]) => ({ needs: [need], source, standby, expected }));
}

function testCases(name: string, cases: readonly Case[]): void {
  Deno.test({ name, ignore: isSkipped(name, missing) }, async () => {
    const main = [Deno.execPath(), "run", "-A", `${import.meta.dirname}/compare_main.ts`];
    const args = ["--mount", "--net", "--uts", "sh", "-ec", ISOLATE, "sh", ...main];
    const child = new Deno.Command("unshare", { args, stdin: "piped", stdout: "piped" }).spawn();
    await new Blob([JSON.stringify(cases)]).stream().pipeTo(child.stdin);
    const answers = JSON.parse(new TextDecoder().decode((await child.output()).stdout));

    const wrong = cases.map(({ needs: _, ...each }, at) => ({ ...each, answer: answers[at] }))
      .filter(({ expected, answer }) => !expected.test(answer));
    assert.deepEqual(wrong, []);
  });
}

/** Returns the script for a host that drops whatever these rules do not accept. */
function wall(rules: string): string {
  return `nft 'table inet wall { set web { type inet_service; elements = { 22, 80 }; }
    chain in { type filter hook input priority 0; policy drop; iif lo accept
      ct state vmap { established : accept, invalid : drop }; icmp type echo-request accept
      ${rules}
    }; }'`;
}

function iptables(...rules: readonly string[]): string {
  return rules.map((rule) => `iptables-nft ${rule}\n`).join("");
}

const BANS = iptables(
  "-N f2b-web",
  "-I INPUT -p tcp -m multiport --dports 80,443 -j f2b-web",
  "-A f2b-web -s 198.51.100.0/28 -j REJECT",
  "-I INPUT -s 198.51.100.8 -j DROP",
  "-I INPUT -s 198.51.100.9 -p tcp --dport 80 -j REJECT",
);
const FRONT_END = iptables(
  "-P INPUT DROP",
  "-N not-local",
  "-A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT",
  "-A INPUT -j not-local",
  "-A not-local -m addrtype --dst-type LOCAL -j RETURN",
  "-A not-local -j DROP",
);
const OPEN_80 = iptables(
  "-A INPUT -p tcp --syn --dport 70:90 -m comment --comment 'a b' -j ACCEPT",
);
const BRIDGE = iptables(
  "-t nat -A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE",
  "-A FORWARD -i docker0 ! -o docker0 -j ACCEPT",
);
const NAT = "-t nat -A POSTROUTING -s 10.8.0.0/24";
const NATIVE_NAT = `nft 'table ip vpn { chain out { type nat hook postrouting priority 100
  ip saddr 10.8.0.0/24 oifname "ens3" counter masquerade; }; }'`;
const MASQUERADE = iptables(`${NAT} -o eth0 -j MASQUERADE`);
const MOVING = iptables(`${NAT} -j SNAT --to 192.0.2.10`);

testCases("a firewall counts only for what it does to the service", [
  ...expand(needSetting("firewall", "tcp/80"), [
    [BANS + BRIDGE + MASQUERADE, "", EQUAL],
    ["", BANS, EQUAL],
    [wall("tcp dport { 22, 80 } counter accept"), FRONT_END + OPEN_80, EQUAL],
    ["", wall("iifname eth1 tcp dport @web ct state new accept"), EQUAL],
    [wall("ip saddr 192.0.2.2 accept"), wall("ip saddr 192.0.2.1 accept"), EQUAL],
    ["", wall("tcp dport 22 accept; udp dport 80 accept; iifname eth1 accept"), /is closed/],
    ["", wall("ip6 saddr ::/0 tcp dport 80 accept"), /is closed/],
    [FRONT_END + OPEN_80, FRONT_END, /is closed/],
    ["", iptables("-A INPUT ! -i lo -p tcp --dport 80 -j REJECT") + OPEN_80, /is closed/],
    ["", iptables("-A INPUT ! -s 10.0.0.0/8 -p tcp --dport 80 -j DROP"), /has the rule "saddr !=/],
    [wall("ip saddr 10.0.0.0/8 tcp dport 80 accept"), wall(""), /"saddr 10.0.0.0\/8 accept"/],
    [wall("ip saddr 10.0.0.0/8 tcp dport 80 accept"), "", /lets more clients in/],
    [iptables("-t nat -A PREROUTING -p tcp --dport 8 -j REDIRECT --to-ports 80"), "", /redirect/],
  ]),
  ...expand(needSetting("firewall", "udp6/53"), [
    ["", FRONT_END, EQUAL],
    ["", wall("meta l4proto { tcp, udp } th dport 53 accept"), EQUAL],
    ["", wall("meta nfproto ipv4 accept"), /is closed/],
  ]),
  ...expand(needSetting("firewall", "forward"), [
    [MASQUERADE + BRIDGE, NATIVE_NAT, EQUAL],
    [iptables(`${NAT} -j SNAT --to 192.0.2.1`), iptables(`${NAT} -j SNAT --to 192.0.2.2`), EQUAL],
    [`${MOVING} ip address add 192.0.2.10 dev lo`, MOVING, EQUAL],
    [NATIVE_NAT, "", /lacks the rule "saddr 10.8.0.0\/24 oif \* masquerade"/],
    [MASQUERADE, MASQUERADE + BRIDGE + iptables("-P FORWARD DROP"), /is closed/],
  ]),
  ...expand(needSetting("sysctl", "net.ipv4.ip_forward"), [
    ["echo 1 > /proc/sys/net/ipv4/ip_forward", "echo 0 > /proc/sys/net/ipv4/ip_forward", /not 1/],
  ]),
  // This comes last, because nft stays hidden.
  ...expand(needSetting("firewall", "forward"), [
    [MASQUERADE, "mount -t tmpfs none /usr/sbin", /lacks the rule/],
  ]),
]);

function setZone(name: string): string {
  return `ln -sf /usr/share/zoneinfo/${name} /etc/localtime`;
}

function setHosts(text: string): string {
  return `printf '127.0.0.1 localhost\n${text}' > /etc/hosts`;
}

testCases("accounts, the time zone, names and trees count for what they mean", [
  ...expand(needAccount("user", "till"), [
    ["useradd -r -d /run/till -s /bin/false till", "usermod -s /usr/sbin/nologin till", EQUAL],
    ["", "usermod -d /home/till till", /has the home \/home\/till instead of \/run\/till$/],
    ["", "usermod -g mail -s /bin/sh till", /the group mail instead of till, and the shell/],
    ["usermod -G backup till", "usermod -G '' till", /not in the group backup/],
  ]),
  ...expand(needSetting("zone", "there"), [
    [setZone("Etc/UTC"), "rm /etc/localtime", EQUAL],
    [setZone("Europe/Berlin"), setZone("Europe/Vienna"), EQUAL],
    [setZone("America/New_York"), setZone("Etc/UTC"), /time zone differs/],
  ]),
  ...expand(needContent("/srv/app"), [
    ["mkdir -p app/lib; echo 1 > app/lib/a", "cp -r app b; rm -r app; mv b app", EQUAL],
    ["", "mkdir app/__pycache__ app/.git", EQUAL],
    ["", "echo 22 > app/lib/a", /differs/],
    ["", "mv app/lib/a app/lib/b", /differs/],
    ["", "truncate -s 1G app/large", /differs/],
    ["", "", /is not compared/],
  ]),
  ...expand(needContent("/srv/app/large"), [["", "", /is not compared/]]),
  {
    needs: ["db/link.pem", "db/db.conf"].map((name) => ({
      kind: "file",
      path: `/srv/${name}`,
      usedBy: "",
    })),
    source: "mkdir db; echo 1 | tee db/db.conf > db.pem; ln -s /srv/db.pem db/link.pem",
    standby: "echo 2 | tee db/db.conf > db.pem",
    expected: /^\/srv\/db.pem differs from the one on h1$/,
  },
  {
    needs: [],
    configuration: "proxy_pass http://Till.lan:80; h1 h2 localhost same # idle",
    source: setHosts("10.0.0.5\ttill.lan idle\r\n127.0.1.1 h1\n192.0.2.2 h2\n10.0.0.6 same"),
    standby: setHosts("# 10.0.0.5 till.lan\n127.0.1.1 h2\n10.0.0.6 other SAME"),
    expected: /^\/etc\/hosts does not give till.lan the address 10.0.0.5$/,
  },
]);

const SITES = Array.from({ length: 1000 }, (_, at) => `/srv/www.site-${at}.example.org`);

testCases("among 5,000 people and 1,000 sites, the differing ones are named", [{
  needs: SITES.flatMap((site) => [needContent(`${site}.pem`), needContent(`${site}.key`)]),
  hasLogins: true,
  source: `id=10000
    for name in $(head -c 31250 /dev/urandom | base32 -w 10); do
      id=$((id + 1))
      echo "u$name:x:$id:$id:$name $name $name $name $name,,,:/home/u$name:/bin/bash" >> /etc/passwd
      echo "u$name:x:$id:" >> /etc/group; echo "u$name:\\$y$name:::::::" >> /etc/shadow
    done
    for file in $(seq -f www.site-%g.example.org 0 999); do
      echo $file > $file.pem; echo key $file > $file.key
    done`,
  standby:
    "sed -i /:14999:/d /etc/passwd; sed -i '$d' /etc/shadow; echo > www.site-999.example.org.pem",
  expected: /^.*\(ID 14999\) is missing\n.*site-999.example.org.pem differs.*\n.*has no password$/,
}]);
