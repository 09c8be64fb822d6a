/**
 * Tells whether a machine or a container filters what comes in. Rules that were never saved are gone
 * after the server's boot, and no unit fails for that. Pure.
 *
 * @module
 */

/** Prints the rules, with whichever of these programs are installed. */
export const LIST_RULES = [
  "sh",
  "-c",
  "{ nft --terse list ruleset; iptables-save; ip6tables-save; } 2> /dev/null | head -c 2000000",
];

const IPTABLES_REFUSAL = /^(:INPUT DROP|-A INPUT .*-j (DROP|REJECT))\b/;
const NFT_REFUSAL = /\s(drop|reject)\b/;
/** A rule for a set of banned clients comes and goes with them. */
const BAN = /saddr @|(?<!! )--match-set/;

/** True if an input chain in the output of {@link LIST_RULES} drops or rejects something. */
export function filtersInput(rules: string): boolean {
  let isInputChain = false;
  for (const line of rules.split("\n")) {
    if (line.includes(" hook input ")) isInputChain = true;
    if (line === "\t}") isInputChain = false;
    const refusal = isInputChain ? NFT_REFUSAL : IPTABLES_REFUSAL;
    if (refusal.test(line) && !BAN.test(line)) return true;
  }
  return false;
}
