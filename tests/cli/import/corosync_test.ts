/** Real-world `corosync.conf` files, and whether the cluster survives the loss of a node. */
import assert from "node:assert/strict";
import { importCorosync } from "../../../mod/cli/import/corosync/corosync.ts";
import { type Plan, PlanWriter } from "../../../mod/cli/import/plan.ts";
import { textOf } from "../../../mod/cli/import/text.ts";
import { about, off, played } from "./played.ts";

function imported(text: string): Plan {
  const writer = new PlanWriter();
  const facts = importCorosync(writer, "corosync.conf", text);
  return writer.finish({ origin: "corosync", ...facts });
}

/** A list of nodes as Proxmox VE writes it. */
function nodelist(nodes: readonly string[], more = ""): string {
  const blocks = nodes.map((name, at) =>
    `  node {\n    name: ${name}\n    nodeid: ${at + 1}\n    quorum_votes: 1\n` +
    `    ring0_addr: 192.0.2.${at + 1}\n${more}  }\n`
  );
  return `nodelist {\n${blocks.join("")}}\n`;
}

const VOTEQUORUM = "quorum {\n  provider: corosync_votequorum\n}\n";
const TOTEM =
  "totem {\n  cluster_name: prod\n  config_version: 3\n  interface {\n    linknumber: 0\n" +
  "  }\n  ip_version: ipv4-6\n  link_mode: passive\n  secauth: on\n  version: 2\n}\n";

interface Sample {
  readonly means: string;
  readonly text: string;
  readonly nodes: readonly string[];
  /** Whether the others have a quorum after the last node has lost power. */
  readonly survives: boolean;
  /** What the report says: a text in the file, and the beginning of the lines about it. */
  readonly says?: Readonly<Record<string, string>>;
}

const SAMPLES: readonly Sample[] = [
  {
    means: "Proxmox VE, three nodes",
    text: nodelist(["pve1", "pve2", "pve3"]) + VOTEQUORUM + TOTEM,
    nodes: ["pve1", "pve2", "pve3"],
    survives: true,
    says: { cluster_name: "by hand: pentad init prod", "name pve2": "by hand: the node pve2" },
  },
  {
    means: "Proxmox VE, a pair without a third vote: one node alone may not write",
    text: nodelist(["alpha", "beta"]) + VOTEQUORUM + TOTEM,
    nodes: ["alpha", "beta"],
    survives: false,
  },
  {
    means: "Proxmox VE, a pair with a quorum device on a third machine",
    text: nodelist(["alpha", "beta"]) + TOTEM +
      "quorum {\n  provider: corosync_votequorum\n  device {\n    model: net\n    votes: 1\n" +
      "    net {\n      algorithm: ffsplit\n      host: 192.0.2.9\n      tls: on\n    }\n  }\n}\n",
    nodes: ["alpha", "beta"],
    survives: true,
    says: { "device.net.host": "by hand: run pentad witness install" },
  },
  {
    means: "Proxmox VE, two networks for the cluster",
    text: nodelist(["pve1", "pve2", "pve3"], "    ring1_addr: 198.51.100.7\n") + VOTEQUORUM + TOTEM,
    nodes: ["pve1", "pve2", "pve3"],
    survives: true,
    says: { "name pve1": "by hand: the node pve1 with links 192.0.2.1, 198.51.100.7" },
  },
  {
    means: "a pair for a database on RHEL: host names, unicast, two_node",
    text: "totem {\nversion: 2\nsecauth: off\ncluster_name: sap\ntransport: udpu\n}\n\n" +
      "nodelist {\n  node {\n    ring0_addr: db1.example.org\n    nodeid: 1\n  }\n\n" +
      "  node {\n    ring0_addr: db2.example.org\n    nodeid: 2\n  }\n}\n\n" +
      "quorum {\n  provider: corosync_votequorum\n  two_node: 1\n}\n\n" +
      "logging {\n  to_logfile: yes\n  logfile: /var/log/cluster/corosync.log\n}\n",
    nodes: ["db1", "db2"],
    survives: false,
    says: { two_node: "by hand: two nodes need a third vote", secauth: "built in: pentad always" },
  },
  {
    means: "SUSE: ciphers by name, a group address, and a logger with a block of its own",
    text: "totem {\n\tversion: 2\n\tcrypto_cipher: aes256\n\tcrypto_hash: sha1\n\ttoken: 5000\n" +
      "\tinterface {\n\t\tringnumber: 0\n\t\tbindnetaddr: 192.0.2.0\n\t\tmcastport: 5405\n\t\tttl: 1\n\t}\n" +
      "\ttransport: udpu\n}\nlogging {\n\tlogger_subsys {\n\t\tsubsys: QUORUM\n\t\tdebug: off\n\t}\n}\n" +
      nodelist(["a", "b", "c"]) + VOTEQUORUM,
    nodes: ["a", "b", "c"],
    survives: true,
    says: { mcastport: "none: pentad sends", "token:": "built in: the cluster's profile" },
  },
  {
    means: "five nodes that have only addresses, some without a number",
    text: "totem {\n version: 2\n crypto_cipher: none\n crypto_hash: none\n}\nnodelist {\n" +
      [1, 2, 3, 4, 5].map((at) =>
        ` node {\n  ring0_addr: 203.0.113.${at}\n${at < 3 ? `  nodeid: ${at}\n` : ""} }\n`
      ).join("") + "}\nquorum {\n # no provider yet\n}\n",
    nodes: ["node1", "node2", "node3", "node4", "node5"],
    survives: true,
  },
  {
    means: "four nodes that may shrink to one with last_man_standing",
    text: nodelist(["n1", "n2", "n3", "n4"]) + TOTEM +
      "quorum {\n provider: corosync_votequorum\n" +
      " last_man_standing: 1\n last_man_standing_window: 20000\n auto_tie_breaker: 1\n}\n",
    nodes: ["n1", "n2", "n3", "n4"],
    survives: true,
    says: { auto_tie_breaker: "none: pentad needs more than half" },
  },
  {
    means: "one node has two votes, so that a pair can continue without the other one",
    text: nodelist(["big", "small"]).replace("quorum_votes: 1", "quorum_votes: 2") + TOTEM,
    nodes: ["big", "small"],
    survives: false,
    says: {
      "name big":
        "by hand: the node big with links 192.0.2.1: pentad init prod; in pentad it has one",
    },
  },
  {
    means: "containers that are called by their names",
    text: "totem {\n version: 2\n cluster_name: web\n transport: udpu\n}\nnodelist {\n" +
      ["web-001", "web-002", "web-003"].map((name) => ` node {\n  ring0_addr: ${name}\n }\n`).join(
        "",
      ) +
      `}\n${VOTEQUORUM}`,
    nodes: ["web-001", "web-002", "web-003"],
    survives: true,
  },
];

for (const { means, text, nodes, survives, says = {} } of SAMPLES) {
  Deno.test(`corosync.conf: ${means}`, () => {
    const plan = imported(text);
    assert.deepEqual(plan.nodes, nodes);
    assert.equal(played(plan, [off(nodes.at(-1) ?? "")]).isQuorate, survives);
    for (const [found, line] of Object.entries(says)) {
      assert.ok(about(plan, found)[0]?.startsWith(line), `${found}: ${about(plan, found)}`);
    }
    // Every setting appears in the report.
    for (const [, name = ""] of text.matchAll(/^\s*(\w+):/gm)) {
      assert.ok(about(plan, name).length > 0, name);
    }
  });
}

Deno.test("corosync.conf without a node list still gets a report, although the nodes are unknown", () => {
  const plan = imported("totem {\n version: 2\n interface {\n  bindnetaddr: 192.0.2.0\n }\n}\n");
  assert.deepEqual([plan.nodes, plan.parts.length], [[], 2]);
});

Deno.test("line endings, tabs and comments do not change the meaning of corosync.conf", () => {
  const [{ text } = { text: "" }] = SAMPLES;
  const expected = imported(text).parts.map(({ found, here }) => [found, here]);
  const variants: Readonly<Record<string, string>> = {
    crlf: text.replaceAll("\n", "\r\n"),
    tabs: text.replace(/^ +/gm, (blanks) => "\t".repeat(blanks.length)),
    "blank lines": text.replaceAll("\n", "\n\n"),
    "comments at line ends": text.replaceAll("\n", " # as agreed: {see} the wiki\n"),
    "comments between lines": text.replaceAll("\n", "\n   # } {\n"),
    "no blank before a brace": text.replaceAll(" {", "{"),
    "blanks around colons": text.replaceAll(":", "  :  "),
  };
  for (const [name, variant] of Object.entries(variants)) {
    const parts = imported(variant).parts.map(({ found, here }) => [found, here]);
    assert.deepEqual(parts, expected, name);
  }
});

Deno.test("textOf() reads a file regardless of its encoding", () => {
  const text = "totem {\n # für alle\n version: 2\n}\n";
  const wide = new Uint8Array(
    new Uint16Array([0xfeff, ...text].map((char) => {
      return typeof char === "number" ? char : char.charCodeAt(0);
    })).buffer,
  );
  const files: readonly (readonly [string, Uint8Array])[] = [
    ["UTF-8", new TextEncoder().encode(text)],
    ["UTF-8 with a byte order mark", new TextEncoder().encode(`\ufeff${text}`)],
    ["UTF-16, as Windows saves it", wide],
    ["Latin-1", Uint8Array.from(text, (char) => char.charCodeAt(0))],
  ];
  for (const [name, bytes] of files) assert.equal(textOf("corosync.conf", bytes), text, name);
});

Deno.test("an invalid corosync.conf is refused with the offending line", () => {
  const refused: readonly (readonly [string, RegExp])[] = [
    ["totem {\n version: 2\n", /line 1: the block "totem" is not closed/],
    ["totem {\n version: 2\n}\n}\n", /line 4: "}" has no matching opening brace/],
    ["totem {\n version 2\n}\n", /line 2: "version 2" is neither/],
    [" {\n}\n", /line 1: there is no name/],
    ["logging {\n}\n", /neither a totem nor a nodelist block/],
    [nodelist(["a", "a"]), /line 1: two nodes are named "a"/],
  ];
  for (const [text, why] of refused) assert.throws(() => imported(text), why);
});
