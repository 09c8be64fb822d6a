/** What happened on two hosts with keepalived, and what the report says about it. */
import assert from "node:assert/strict";
import {
  nodesText,
  observedText,
  outcomeText,
  shadowReport,
} from "../../../mod/cli/shadow/report.ts";
import type { NodeState } from "../../../mod/cli/shadow/observe/observer.ts";
import type { Entry } from "../../../mod/cli/shadow/journal.ts";
import type { ImportedRule } from "../../../mod/api/imported_sections.ts";
import { journalOf, type Looks } from "./journals.ts";

interface Case {
  readonly what: string;
  readonly lb1: Looks;
  readonly lb2: Looks;
  /** Without a third vote. */
  readonly alone?: true;
  /** For each incident: the nodes; where the address was; where pentad has it; the verdict. */
  readonly says: readonly string[];
}

const CASES: readonly Case[] = [
  {
    what: "nothing happens",
    lb1: [[0, "online+"], [3600, "end"]],
    lb2: [[2, "online"], [3601, "end"]],
    says: [],
  },
  {
    what: "the first host dies, and its journal is found later",
    lb1: [[0, "online+"], [100, "cut"]],
    lb2: [[0, "online"], [104, "online+"], [300, "end"]],
    says: ["lb1 died: lb2 after 4 s; pentad: lb2 after 11 s; same"],
  },
  {
    what: "a pair without a third vote",
    alone: true,
    lb1: [[0, "online+"], [100, "cut"]],
    lb2: [[0, "online"], [104, "online+"], [300, "end"]],
    says: ["lb1 died: lb2 after 4 s; pentad: down; differs"],
  },
  {
    what: "the first host reboots, and takes the address back",
    lb1: [[0, "online+"], [100, "cut"], [400, "boot"], [401, "online"], [405, "online+"]],
    lb2: [[0, "online"], [104, "online+"], [405, "online"], [500, "end"]],
    says: [
      "lb1 died: lb2 after 4 s; pentad: lb2 after 11 s; same",
      "lb1 is back: lb1 after < 1 s; pentad: lb1 after < 1 s; same",
    ],
  },
  {
    what: "the first host reboots and takes the address back, but its shadow is not restarted",
    lb1: [[0, "online+"], [100, "cut"]],
    lb2: [[0, "online"], [104, "online+"], [405, "online"], [500, "end"]],
    says: ["lb1 died: lb2 after 4 s; pentad: lb2 after 11 s; same"],
  },
  {
    what: "the first host reboots, and its shadow is restarted only later",
    lb1: [[0, "online+"], [100, "cut"], [600, "boot"], [601, "online+"], [900, "end"]],
    lb2: [[0, "online"], [104, "online+"], [405, "online"], [900, "end"]],
    says: [
      "lb1 died: lb2 after 4 s; pentad: lb2 after 11 s; same",
      "lb1 is back: lb1 after < 1 s; pentad: lb1 after < 1 s; same",
    ],
  },
  {
    what: "the first host fails, and then keepalived is stopped on the other one",
    lb1: [[0, "online+"], [100, "cut"]],
    lb2: [[0, "online"], [104, "online+"], [405, "idle"], [500, "end"]],
    says: [
      "lb1 died: lb2 after 4 s; pentad: lb2 after 11 s; same",
      "lb2 accepts no services: down; pentad: lb2, no downtime; differs",
    ],
  },
  {
    what: "the first host is rebooted cleanly",
    lb1: [[0, "online+"], [100, "end"], [190, "boot"], [191, "online+"], [500, "end"]],
    lb2: [[0, "online"], [101, "online+"], [191, "online"], [500, "end"]],
    says: [
      "lb1 was shut down: lb2 after < 1 s; pentad: lb2 after < 1 s; same",
      "lb1 is back: lb1 after < 1 s; pentad: lb1 after < 1 s; same",
    ],
  },
  {
    what: "the user stops one shadow, and the address moves much later",
    lb1: [[0, "online+"], [100, "end"]],
    lb2: [[0, "online"], [1000, "online+"], [2000, "end"]],
    says: ["no node changed: lb2 after < 1 s; pentad: –; beyond"],
  },
  {
    what: "keepalived is stopped on the first host, and started again",
    lb1: [[0, "online+"], [100, "idle"], [300, "online+"], [400, "end"]],
    lb2: [[0, "online"], [101, "online+"], [300, "online"], [400, "end"]],
    says: [
      "lb1 accepts no services: lb2 after 1 s; pentad: lb2 after < 1 s; same",
      "lb1 is back: lb1 after < 1 s; pentad: lb1 after < 1 s; same",
    ],
  },
  {
    what: "a check fails, and the address moves between hosts that are up",
    lb1: [[0, "online+"], [100, "online"], [400, "end"]],
    lb2: [[0, "online"], [102, "online+"], [400, "end"]],
    says: ["no node changed: lb2 after 2 s; pentad: –; beyond"],
  },
  {
    what: "the hosts cannot reach each other, and both have the address",
    lb1: [[0, "online+"], [400, "end"]],
    lb2: [[0, "online"], [100, "online+"], [130, "online"], [400, "end"]],
    says: ["no node changed: lb1, no downtime; pentad: –; differs"],
  },
  {
    what: "only the shadow stops for a while, so that period is unknown",
    lb1: [[0, "online+"], [100, "end"], [200, "restart"], [201, "online+"], [300, "end"]],
    lb2: [[0, "online"], [300, "end"]],
    says: [],
  },
  {
    what: "the shadow is killed, and the host keeps running",
    lb1: [[0, "online+"], [100, "cut"], [200, "restart"], [201, "online+"], [300, "end"]],
    lb2: [[0, "online"], [300, "end"]],
    says: [],
  },
  {
    what: "the journals are copied one after the other while the shadows run",
    lb1: [[0, "online+"], [100, "cut"]],
    lb2: [[0, "online"], [160, "cut"]],
    says: [],
  },
];

for (const { what, lb1, lb2, alone, says } of CASES) {
  Deno.test(`shadow report: ${what}`, async () => {
    const journals = await Promise.all([journalOf("lb1", lb1), journalOf("lb2", lb2)]);
    const report = shadowReport(journals, { profile: "standard", witness: alone !== true });
    const told = report.incidents.map(({ nodes, services }) => {
      const [service] = services;
      if (service === undefined) return nodesText(nodes);
      const { pentad, verdict } = service;
      const ours = pentad === null ? "–" : outcomeText(pentad.node, pentad.downMs);
      return `${nodesText(nodes)}: ${observedText(service)}; ` +
        `pentad: ${ours}; ${verdict}`;
    });
    assert.deepEqual(told, says);
  });
}

Deno.test("the report shows how long two hosts had the same address", async () => {
  const lb1 = await journalOf("lb1", [[0, "online+"], [400, "end"]]);
  const looks: Looks = [[0, "online"], [100, "online+"], [130, "online"], [400, "end"]];
  const report = shadowReport([lb1, await journalOf("lb2", looks)], {
    ...{ profile: "standard", witness: true },
  });
  const remark = report.incidents[0]?.services[0]?.remark;
  assert.equal(
    remark,
    "it ran for 30 s on several nodes at the same time, which pentad never allows",
  );
});

/**
 * What Pacemaker on three nodes shows from a given second on: the nodes that are not online, and
 * the service's node.
 */
type ClusterLooks = readonly (readonly [
  second: number,
  states: Readonly<Record<string, NodeState>>,
  on: string,
])[];

/** A journal that covers the whole cluster, and ends after its last poll. */
function clusterJournal(
  node: string,
  looks: ClusterLooks,
  rules: readonly ImportedRule[] = [],
): readonly Entry[] {
  const nodes = ["n1", "n2", "n3"];
  const resources = ["web", "job"].map((name) => {
    return { id: `systemd:${name}`, node: null, properties: { unit: name } };
  });
  const plan = {
    ...{ origin: "Pacemaker", cluster: "old", nodes, witness: false, files: [] } as const,
    ...{ resources, rules },
  };
  const start = { form: 1, node, boot: "1", config: { origin: plan.origin, plan } } as const;
  return [
    { at: 0, start },
    ...looks.map(([second, states, on]) => {
      const all = Object.fromEntries(nodes.map((each) => [each, states[each] ?? "online"]));
      const services = { web: [on], job: ["n3"] };
      return { at: 1000 * second, sight: { nodes: all, services, isQuorate: true } };
    }),
  ];
}

const PREFERS_SECOND = {
  ...{ id: "second", kind: "node-affinity" },
  properties: { resources: "systemd:web", nodes: "n2" },
};

Deno.test("if no rule prefers a node, the report says that any node will do", () => {
  const leaves: ClusterLooks = [[1, {}, "n1"], [100, { n1: "idle" }, "n3"]];
  const returns: ClusterLooks = [[1, { n1: "idle" }, "n2"], [100, {}, "n1"]];
  const cases = [
    [
      leaves,
      [],
      /^no rule prefers one of these nodes, so pentad picks the one with the lowest load$/,
    ],
    [leaves, [PREFERS_SECOND], /^systemd:web → n2/],
    [returns, [], /^no rule prefers another node, so pentad leaves it where it is$/],
  ] as const;
  for (const [looks, rules, says] of cases) {
    const { incidents } = shadowReport([clusterJournal("n1", looks, rules)], {
      ...{ profile: "standard", witness: true },
    });
    const [service] = incidents[0]?.services ?? [];
    assert.equal(service?.verdict, "differs");
    assert.match(service.remark, says);
  }
});

Deno.test("the other journals cover a node whose shadow was not restarted", () => {
  const looks: ClusterLooks = [[1, {}, "n2"], [104, { n2: "lost" }, "n1"], [400, {}, "n1"]];
  const journals = [
    clusterJournal("n1", [...looks, [600, {}, "n2"]]),
    clusterJournal("n2", [[1, {}, "n2"], [100, {}, "n2"]]),
  ];
  const report = shadowReport(journals, { profile: "standard", witness: true });
  const told = report.incidents.map(({ nodes, services }) => [
    nodesText(nodes),
    ...services.map(observedText),
  ]);
  assert.deepEqual(told, [
    ["n2 died", "n1 after 4 s"],
    ["n2 is back"],
    ["no node changed", "n2 after < 1 s"],
  ]);
  assert.deepEqual(report.ended, [{ node: "n2", at: 100_000 }]);
});

Deno.test("the report says what may have happened to a service while all nodes were up", async () => {
  const cases = [
    [[[0, "online+"], [100, "online"], [105, "online+"], [400, "end"]], /was restarted/],
    [[[0, "online+"], [100, "online"], [400, "end"]], /an administrator stopped it/],
    [[[0, "online"], [100, "online+"], [400, "end"]], /an administrator started it/],
  ] as const;
  for (const [looks, says] of cases) {
    const { incidents } = shadowReport([await journalOf("lb1", looks)], {
      ...{ profile: "standard", witness: true },
    });
    assert.match(incidents[0]?.services[0]?.remark ?? "", says);
  }
});

Deno.test("an address that keeps moving for an hour produces incidents of bounded length", async () => {
  const turns = Array.from({ length: 120 }, (_, at) => at);
  const looks = (odd: number): Looks =>
    turns.map((at) => [30 * at, at % 2 === odd ? "online+" : "online"]);
  const journals = await Promise.all([journalOf("lb1", looks(0)), journalOf("lb2", looks(1))]);
  const { incidents } = shadowReport(journals, { profile: "standard", witness: true });
  assert.equal(incidents.length, 6);
});
