/** Recognizes a host's firewall, and words the command that opens ports in it. Pure. @module */

/** The front ends come first, because they would undo a rule that is added behind their backs. */
export const FIND_FIREWALL = `exec 2> /dev/null
if pve-firewall status | grep -q enabled/; then echo pve-firewall
elif firewall-cmd --quiet --state; then echo firewalld
elif ufw status | grep -q '^Status: active'; then echo ufw
elif { iptables -S INPUT; ip6tables -S INPUT; } | grep -qvx -e '-P INPUT ACCEPT' -e '#.*'; then echo iptables
fi
nft --terse list ruleset`;

const FRONT_ENDS = ["pve-firewall", "firewalld", "ufw", "iptables"] as const;
const CHAINS_MAX = 4;

export interface Firewall {
  readonly kind: typeof FRONT_ENDS[number] | "nftables";
  /** For nftables, such as `inet filter input`. A packet has to pass each of them. */
  readonly chains: readonly string[];
}

export interface Opening {
  readonly protocol: "tcp" | "udp";
  readonly port: number;
  /** The address that is let in; null for any. */
  readonly source: string | null;
}

/** Reads the output of {@link FIND_FIREWALL}. Returns null if nothing filters what comes in. */
export function parseFirewall(output: string): Firewall | null {
  const kind = FRONT_ENDS.find((each) => output.startsWith(`${each}\n`));
  const chains = [...output.matchAll(/^table (\w+ [\w.-]+) \{([^]*?)^\}/gm)]
    .filter(([, , body = ""]) => /\b(drop|reject)\b/.test(body))
    .flatMap(([, table, body = ""]) =>
      [...body.matchAll(/chain ([\w.-]+) \{[^{}]*? hook input /g)].map(([, name]) =>
        `${table} ${name}`
      )
    )
    // iptables keeps its own rules there.
    .filter((chain) => !/^ip6? \w+ INPUT$/.test(chain)).slice(0, CHAINS_MAX);
  // Programs such as fail2ban add rules with iptables on any host.
  if (chains.length > 0 && (kind ?? "iptables") === "iptables") return { kind: "nftables", chains };
  return kind === undefined ? null : { kind, chains: [] };
}

/** Returns a remedy. */
export function adviseOpening(firewall: Firewall, openings: readonly Opening[]): string {
  const commands = new Set(openings.flatMap((each) => listCommands(firewall, each)));
  const ending = {
    "pve-firewall": "",
    firewalld: " && firewall-cmd --reload",
    ufw: "",
    iptables: ", and save that for the next boot",
    nftables: ", and add that to nftables.conf",
  };
  return `run ${[...commands].join(" && ")}${ending[firewall.kind]}`;
}

function listCommands({ kind, chains }: Firewall, { protocol, port, source }: Opening): string[] {
  const ip = source?.includes(":") ? "ip6" : "ip";
  const from = (words: string) => source === null ? "" : `${words}${source} `;
  switch (kind) {
    case "pve-firewall":
      return [
        "pvesh create /nodes/$(hostname -s)/firewall/rules --enable 1 --type in --action ACCEPT " +
        `${from("--source ")}--proto ${protocol} --dport ${port}`,
      ];
    case "firewalld": {
      const origin = from(`family=${ip === "ip" ? "ipv4" : "ipv6"} source address=`);
      const rule = `rule ${origin}port port=${port} protocol=${protocol} accept`;
      return [`firewall-cmd --permanent --add-rich-rule='${rule}'`];
    }
    case "ufw":
      return [`ufw prepend allow proto ${protocol} ${from("from ")}to any port ${port}`];
    case "iptables":
      return [`${ip}tables -I INPUT ${from("-s ")}-p ${protocol} --dport ${port} -j ACCEPT`];
    case "nftables":
      return chains.filter((chain) =>
        source === null || !chain.startsWith(ip === "ip" ? "ip6 " : "ip ")
      )
        .map((chain) =>
          `nft insert rule ${chain} ${from(`${ip} saddr `)}${protocol} dport ${port} accept`
        );
  }
}
