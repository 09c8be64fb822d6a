/** What a server would lose without a failed unit, as the real programs and the kernel show it. */
import assert from "node:assert/strict";
import { filtersInput, LIST_RULES } from "../../../../mod/base/server/source/firewall.ts";
import { findReservedAttributes } from "../../../../mod/host/linux/server/run/reserved_attributes.ts";
import { must } from "../../../../scripts/lab/shell.ts";
import { namespacesMissing } from "../../../support/namespaces.ts";
import { isSkipped, programsMissing } from "../../../support/skip.ts";

const missing = await namespacesMissing() ?? programsMissing("nft", "iptables", "setfattr");
const ignore = isSkipped("a server's silent losses", missing);

function addChain(hook: string, rules: string): string {
  const chain = `chain ${hook} { type filter hook ${hook} priority 0; ${rules}; }`;
  return `nft 'table ip own { set hosts { type ipv4_addr; }; ${chain}; }'`;
}

Deno.test({ name: "only lasting rules for input count as a firewall", ignore }, async () => {
  const cases = [
    ["true", false],
    [addChain("input", "policy drop"), true],
    [addChain("input", "tcp dport 23 reject"), true],
    [addChain("input", "ip saddr != @hosts drop"), true],
    [addChain("input", "ip saddr @hosts drop"), false],
    [`${addChain("input", "policy accept")}; ${addChain("forward", "policy drop")}`, false],
    ["iptables -P INPUT DROP", true],
    ["iptables -A INPUT -s 192.0.2.9 -j DROP", true],
    ["iptables -P FORWARD DROP", false],
  ] as const;

  for (const [script, expected] of cases) {
    for (
      const list of script.startsWith("iptables") ? [LIST_RULES, ["iptables-save"]] : [LIST_RULES]
    ) {
      const rules = await must("unshare", "--net", "sh", "-ec", `${script}; "$@"`, "sh", ...list);
      assert.equal(filtersInput(rules), expected, rules);
    }
  }
});

Deno.test(
  { name: "an attribute that only the host's root can write is found", ignore },
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const top = await Deno.makeTempDir({ prefix: "pentad-attributes-" });
    cleanup.defer(() => Deno.remove(top, { recursive: true }));
    Deno.mkdirSync(`${top}/büro`);

    for (const name of ["user.note", "trusted.overlay.opaque", "security.NTACL"]) {
      await must("setfattr", "-n", name, "-v", "y", `${top}/büro`);
    }

    assert.deepEqual([...await findReservedAttributes(top)], [["security.NTACL", "/büro"]]);
  },
);
