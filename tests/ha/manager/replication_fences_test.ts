/** When a database or a replicated disk leaves a silent node that is not yet proven dead. */
import assert from "node:assert/strict";
import {
  DURABLE,
  newDatabase,
  type ReplicatedDatabase,
} from "../../../mod/base/cluster/replicated_database.ts";
import { type ReplicatedDisk, UNEVENTFUL } from "../../../mod/base/cluster/replicated_disk.ts";
import { nodeId } from "../../../mod/base/id.ts";
import { plan } from "../../../mod/ha/manager/plan.ts";
import type { Situation } from "../../../mod/ha/manager/plan_input.ts";
import { TIMING } from "../desk.ts";
import { type Scene, sceneOf, section } from "../scene.ts";

const NODES = ["nodeA", "nodeB"];
const DATABASE: ReplicatedDatabase = {
  ...newDatabase(NODES, 1),
  writer: "nodeB",
  current: { nodeA: DURABLE, nodeB: DURABLE },
  checks: { nodeA: "", nodeB: "" },
  instances: { nodeA: { run: "a", proven: "a" }, nodeB: { proven: "b" } },
};
const DISK: ReplicatedDisk = {
  ...UNEVENTFUL,
  nodes: NODES,
  current: NODES,
  at: 1,
  devices: {},
  isNew: false,
  minor: 200,
  port: 5420,
};

/** What differs from a silent nodeB whose lease has just expired. */
interface Change {
  readonly resources?: readonly string[];
  readonly rules?: readonly string[];
  readonly database?: Partial<ReplicatedDatabase>;
  /** Null for a disk that DRBD does not replicate. */
  readonly disk?: Partial<ReplicatedDisk> | null;
  readonly survey?: ReturnType<NonNullable<Situation["survey"]>>;
  readonly silence?: Scene["silence"];
  /** True if the node's addresses have no lifetime. */
  readonly keepsAddresses?: true;
}

/** Returns the resources that leave `fence`. */
function freedBy(change: Change): readonly string[] {
  const { resources = [], rules = [], survey = { hasSharedDisks: false } } = change;
  const ids = resources.map((line) => line.split(" ", 2).join(":"));
  const scene = sceneOf({
    resources: resources.map(section).join(""),
    rules: rules.map(section).join(""),
    nodes: { 2: { state: "fence" } },
    services: Object.fromEntries(ids.map((id) => [id, { state: "fence", node: nodeId(2) }])),
    health: { 2: "down" },
    silence: change.silence ?? TIMING.leaseMs + TIMING.slackMs,
  });
  const records = {
    database: () => ({ ...DATABASE, ...change.database }),
    mirror: () => change.disk === null ? undefined : { ...DISK, ...change.disk },
  };
  const expires = () => change.keepsAddresses !== true;
  const { status } = plan({ ...scene, records, survey: () => survey, expires });
  return [...status.services].filter(([, { state }]) => state !== "fence").map(([id]) => id).sort();
}

function groupOf(ids: string): readonly string[] {
  return [
    `resource-affinity together affinity=positive resources=${ids}`,
    `ordering order strict=1 resources=${ids}`,
  ];
}

const SHOP = "ocf shop agent=heartbeat:pgsqlms";
const ADDRESSED = {
  resources: [SHOP, "ip shop address=10.0.0.5"],
  rules: groupOf("ocf:shop,ip:shop"),
};
const CLAIM = {
  position: { id: "", epoch: 1, origin: 0, index: 0 },
  isWhole: true,
  run: "b",
  epoch: 2,
};

const DATABASE_CASES: readonly (readonly [string, Change, readonly string[]])[] = [
  ["PostgreSQL", {}, ["ocf:shop"]],
  ["MariaDB", { resources: ["ocf shop agent=heartbeat:mariadb"] }, ["ocf:shop"]],
  ["a node with shared disks", { survey: { hasSharedDisks: true } }, ["ocf:shop"]],
  ["Redis", { resources: ["ocf shop agent=heartbeat:redis"] }, []],
  ["the lease may not be over", { silence: TIMING.leaseMs + TIMING.slackMs - 1 }, []],
  ["the writer continues alone", { database: { current: { nodeB: DURABLE } } }, []],
  ["the record names another writer", { database: { writer: "nodeA" } }, []],
  ["the promotion is not recorded", { database: { claim: CLAIM } }, []],
  ["the writer has a weak setting", { database: { checks: { nodeA: "", nodeB: "weak" } } }, []],
  ["the writer runs a release", { survey: null }, []],
  ["the follower runs a release", { database: { instances: { nodeB: { proven: "b" } } } }, []],
  ["a release has rewritten the record", { database: { instances: { nodeA: {}, nodeB: {} } } }, []],
  [
    "the follower was refused",
    { database: { instances: { nodeA: { refusal: "old" }, nodeB: { proven: "b" } } } },
    [],
  ],
  ["its address has not expired", ADDRESSED, []],
  ["its address has", { ...ADDRESSED, silence: TIMING.addressGoneMs }, ["ip:shop", "ocf:shop"]],
  [
    "a program is in its group",
    { resources: [SHOP, "exec web command=run"], rules: groupOf("ocf:shop,exec:web") },
    [],
  ],
];

Deno.test("a database leaves a silent node early only if its replication fences it", () => {
  for (const [name, change, expected] of DATABASE_CASES) {
    assert.deepEqual(freedBy({ resources: [SHOP], ...change }), expected, name);
  }
});

const DATA = "disk data recover_on=storage";
const WEB = "exec web command=run recover_on=storage";
const [TOGETHER = "", ORDER = ""] = groupOf("disk:data,exec:web");
const BOTH = ["disk:data", "exec:web"];
const UNPROBED = {
  resources: [DATA, "ip web address=10.0.0.5 recover_on=storage"],
  rules: groupOf("disk:data,ip:web"),
  silence: TIMING.addressGoneMs,
};

const DISK_CASES: readonly (readonly [string, Change, readonly string[]])[] = [
  ["a service on the disk", {}, BOTH],
  ["the other copy already continues alone", { disk: { current: ["nodeA"] } }, BOTH],
  [
    "its node is the sole owner",
    { disk: { current: ["nodeA"], sole: { node: "nodeA", id: "1" } } },
    BOTH,
  ],
  ["the silent node is the sole owner", { disk: { sole: { node: "nodeB", id: "1" } } }, []],
  [
    "a service on a file system on the disk",
    {
      resources: [DATA, "ocf fs agent=heartbeat:Filesystem recover_on=storage", WEB],
      rules: groupOf("disk:data,ocf:fs,exec:web"),
    },
    [...BOTH, "ocf:fs"],
  ],
  ["an address without a probe has expired", UNPROBED, ["disk:data", "ip:web"]],
  ["it has not yet", { ...UNPROBED, silence: TIMING.addressGoneMs - 1 }, []],
  ["it never will", { ...UNPROBED, keepsAddresses: true }, []],
  ["the service waits for a death", { resources: [DATA, "exec web command=run"] }, []],
  ["the disk waits for a death", { resources: ["disk data", WEB] }, []],
  ["the service names a shared disk", { resources: [DATA, `${WEB} luns=${"a".repeat(32)}`] }, []],
  ["the node has shared disks", { survey: { hasSharedDisks: true } }, []],
  ["the node runs a release", { survey: null }, []],
  ["the other copy is old", { disk: { current: ["nodeB"] } }, []],
  ["the node could not set its copy up", { disk: { faults: { nodeB: "no module" } } }, []],
  ["the copy is scheduled", { disk: null }, []],
  ["the service may start without the disk", { rules: [TOGETHER, ORDER.replace("=1", "=0")] }, []],
  ["the service may run on another node", { rules: [ORDER] }, []],
  ["the service has nothing to do with the disk", { rules: [] }, ["disk:data"]],
  [
    "the service is a guest",
    { resources: [DATA, "vm 100 recover_on=storage"], rules: groupOf("disk:data,vm:100") },
    [],
  ],
];

Deno.test("services on a replicated disk leave a silent node early only by their owner's choice", () => {
  for (const [name, change, expected] of DISK_CASES) {
    const freed = freedBy({ resources: [DATA, WEB], rules: [TOGETHER, ORDER], ...change });
    assert.deepEqual(freed, expected, name);
  }
});
