/** Reads the listings of nft and of iptables-save into chains, with all rules in nft's words. Pure. @module */

export interface Chain {
  /** Its family and its table's name, such as `ip filter`. */
  readonly table: string;
  readonly name: string;
  /** Empty for a chain that is only jumped to. */
  readonly hook: string;
  readonly policy: string;
  readonly rules: readonly string[];
}

/** Only what decides whether a rule concerns a service is translated. The rest stays as it is. */
const FROM_IPTABLES: readonly (readonly [RegExp, string])[] = [
  [/ --comment ("(\\.|[^"\\])*"|\S+)| -m \w+/g, ""],
  [/ ! (-\S+)/g, " $1 !="],
  [/(\.\d+)\/32\b|\/128\b/g, "$1"],
  [/ -s /, " saddr "],
  [/ -d /, " daddr "],
  [/ -([io]) /g, " $1if "],
  [/ -p /, " l4proto "],
  [/ --([sd]port)s? /g, " $1 "],
  [/ --(ct)?state /, " ct state "],
  [/ --dst-type LOCAL| --tcp-flags \S+ SYN(?= )| --to(?=-)/g, ""],
  [/ -j (\w+)-(source|destination|ports) /, " -j $1 to "],
  [/ -j (ACCEPT|DROP|REJECT|RETURN|MASQUERADE|[SD]NAT|REDIRECT)(?= |$)/, " $1"],
  [/ -j /, " jump "],
  [/ -g /, " goto "],
];

const FROM_NFT: readonly (readonly [RegExp, string])[] = [
  [/ (comment|prefix) "[^"]*"| (counter( name \S+)?|log|meta|fib daddr type local)(?= |$)/g, ""],
  [/ tcp flags (syn( \/ \S+)?|& \([^)]*\) == syn)(?= )|"/g, ""],
  [/ ip(6?) ([sd]addr)/g, " nfproto ipv$1 $2"],
  [/ (ip protocol|ip6 nexthdr) /, " l4proto "],
  [/ (tcp|udp|icmp|icmpv6) (?=[sd]port|flags|type)/g, " l4proto $1 "],
  [/ th (?=[sd]port)| ip6? (?=to )/g, " "],
  [/ ([io]if)name /g, " $1 "],
  [/(?<=,) |\{ | \}/g, ""],
];

/** Reads the output of `nft --stateless list ruleset`. */
export function parseNftRuleset(text: string): Chain[] {
  const tables = [...text.matchAll(/^table (\w+ \S+) \{(.*?)^\}/gms)];
  return tables.flatMap(([, table = "", body = ""]) => {
    const sets = new Map(
      body.matchAll(/set (\S+) \{\s+type(?: inet_service|of \w+ dport)\n[^{}]*\{([^}]*)\}/g)
        .map(([, name, ports = ""]) => [`@${name}`, ports.replace(/\s/g, "")]),
    );

    const chains = [...body.matchAll(/^\tchain (\S+) \{(.*?)^\t\}/gms)];
    return chains.map(([, name = "", lines = ""]) => {
      const [head = "", hook = "", policy = ""] = /\ttype \w+ hook (\w+).* policy (\w+);/
        .exec(lines) ?? [];
      const rules = lines.replace(head, "").replace(/@\S+/g, (set) => sets.get(set) ?? set)
        .split("\n").flatMap(expandMap).map((rule) => translate(rule, FROM_NFT));
      return { table, name: name.toLowerCase(), hook, policy, rules };
    });
  });
}

/** Turns a verdict map into one rule for each of its entries. */
function expandMap(rule: string): readonly string[] {
  const [, match, entries] = /^(.*) vmap \{ (.*) \}/.exec(rule) ?? [];
  return entries?.split(", ").map((entry) => `${match} ${entry.replace(" : ", " ")}`) ?? [rule];
}

/** Reads the output of iptables-save. `family` is `ip` or `ip6`. */
export function parseIptables(text: string, family: string): Chain[] {
  return [...text.matchAll(/^\*(\w+)$(.*?)^COMMIT/gms)].flatMap(([, table, body = ""]) => {
    const lines = Map.groupBy(body.matchAll(/^-A (\S+) (.*)/gm), ([, chain]) => chain);
    return [...body.matchAll(/^:(\S+) (\S+)/gm)].map(([, name = "", policy = ""]) => ({
      table: `${family} ${table}`,
      name: name.toLowerCase(),
      hook: policy === "-" ? "" : name.toLowerCase(),
      policy: policy.toLowerCase(),
      rules: lines.get(name)?.map(([, , rule = ""]) => translate(rule, FROM_IPTABLES)) ?? [],
    }));
  });
}

function translate(rule: string, steps: readonly (readonly [RegExp, string])[]): string {
  return steps.reduce((text, step) => text.replace(...step), ` ${rule.trim()}`).toLowerCase();
}
