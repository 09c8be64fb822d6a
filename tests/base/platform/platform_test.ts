/** Remedies name each distribution's packages, and each firewall's command. */
import assert from "node:assert/strict";
import { adviseInstall, parseDistribution } from "../../../mod/base/platform/distribution.ts";
import { adviseOpening, parseFirewall } from "../../../mod/base/platform/firewall.ts";
import { listShortfalls, needContent } from "../../../mod/base/requirements/compare.ts";
import { BARE_HOST } from "../requirements/bare_host.ts";

const ROCKY = 'VERSION_ID="9.5"\nID="rocky"\nID_LIKE="rhel centos fedora"';

Deno.test("a remedy has the names and the command of the closest known distribution", () => {
  for (
    const [release, name, remedy] of [
      ["ID=raspbian\nID_LIKE=debian", "docker-compose-v2", "run apt-get install docker-compose"],
      ["ID_LIKE=debian\nID=ubuntu", "docker-compose-v2", "run apt-get install docker-compose-v2"],
      [
        'ID=pop\nID_LIKE="ubuntu debian"',
        "resource-agents",
        "run apt-get install resource-agents-base resource-agents-extra",
      ],
      [ROCKY, "drbd-utils", "run dnf install drbd84-utils"],
      ["ID=arch", "constructor", "install constructor"],
    ] as const
  ) assert.equal(adviseInstall(parseDistribution(release), [name]), remedy);
});

Deno.test("a packaged program is installed, not copied, on a host without dpkg", () => {
  const host = { ...BARE_HOST, distribution: parseDistribution(ROCKY) };
  const [lack] = listShortfalls([needContent("/usr/sbin/nginx")], host, "h1");
  assert.equal(lack?.remedy, "run dnf install /usr/sbin/nginx");
});

Deno.test("a port is opened in the firewall that filters, and only to the other node", () => {
  const table = (name: string, chain: string, policy: string) =>
    `table ${name} {\n\tchain ${chain} {\n\t\ttype filter hook input priority filter; policy ${policy};\n\t}\n}\n`;
  const own = table("inet wall", "in", "drop");
  for (
    const [output, command] of [
      ["ufw\n", /ufw prepend allow proto tcp from fd00::1 to any port 5420$/],
      [`firewalld\n${own}`, /ipv6 source address=fd00::1 port port=5420 .* --reload$/],
      ["pve-firewall\n", /pvesh create .* --source fd00::1 --proto tcp --dport 5420$/],
      [
        `iptables\n${table("ip6 filter", "INPUT", "drop")}`,
        /ip6tables -I INPUT -s fd00::1 -p tcp --dport 5420 /,
      ],
      [
        table("ip old", "in", "drop") + own,
        /^run nft insert rule inet wall in ip6 saddr fd00::1 tcp dport 5420 accept,/,
      ],
    ] as const
  ) {
    const firewall = parseFirewall(output) ?? assert.fail(output);
    assert.match(
      adviseOpening(firewall, [{ protocol: "tcp", port: 5420, source: "fd00::1" }]),
      command,
    );
  }
  assert.equal(parseFirewall(table("inet filter", "input", "accept")), null);
});

Deno.test("no script runs sync FILE, with which uutils waits for every file system", () => {
  const args = [
    "-rnE",
    "--include=*.ts",
    '(^ *|; |&& )sync ["$./a-z]',
    `${import.meta.dirname}/../../../mod`,
  ];
  const { code, stdout } = new Deno.Command("grep", { args }).outputSync();
  assert.equal(code, 1, new TextDecoder().decode(stdout));
});
