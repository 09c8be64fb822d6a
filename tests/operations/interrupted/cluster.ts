/** The rows of the operations on nodes, and on the cluster as a whole. */
import {
  databasePath,
  DURABLE,
  newDatabase,
  printDatabase,
  type ReplicatedDatabase,
} from "../../../mod/base/cluster/replicated_database.ts";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import type { ProfileName } from "../../../mod/base/timing.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { restart, setMode, setNode } from "./manager.ts";
import type { Row } from "./row.ts";

export function setProfile(node: FakeNode, profile: ProfileName): void {
  const { cluster } = node.document;
  node.document = { ...node.document, cluster: cluster && { ...cluster, profile } };
}

/** Like a real node, it changes its profile only while HA is disarmed and all nodes are there. */
export function withProfiles(node: FakeNode): void {
  node.changeProfile = (profile) => {
    const { ha, nodes, cluster } = node.document;
    if (cluster?.profile === profile) return Promise.resolve();
    if (ha.mode !== "disarmed" || nodes.some(({ state }) => state === "down")) {
      return Promise.reject(new ProblemError("heartbeat.profile-refused", "not now"));
    }
    setProfile(node, profile);
    return Promise.resolve();
  };
}

const DEVICES = [1, 2].map((level) =>
  `fence: pdu${level}\n\tnode nodeB\n\tagent fence_apc\n\tlevel ${level}\n`
).join("\n");

/** Gives nodeB two levels of fence devices that work. `node.calls` records what they are told. */
export function withFenceDevices(node: FakeNode): void {
  node.put("priv/fence-devices.cfg", DEVICES);
  let isOn = true;
  node.switchPower = ({ name }, action) => {
    if (action === "status") return Promise.resolve({ state: isOn ? "on" : "off", why: "" });
    node.calls.push(`${name} ${action}`);
    if (action === "on" && !isOn) restart(node, "nodeB");
    isOn = action === "on";
    return Promise.resolve({ state: "done", why: "" });
  };
}

/** Skips the simulation, which takes seconds, and finds nothing lost. */
export function withoutSimulator(node: FakeNode): void {
  node.simulate = () => Promise.resolve(JSON.stringify({ quorate: true, resources: [] }));
}

function repeatedCycles({ calls }: FakeNode): number {
  const offs = calls.filter((call) => /^pdu. off$/.test(String(call)));
  return offs.length - new Set(offs).size;
}

function prepareFenceTest(node: FakeNode): void {
  withFenceDevices(node);
  withoutSimulator(node);
}

function running(node: FakeNode, ids: readonly string[]): void {
  const rest = { state: "started", wanted: "started", node: "nodeA", reason: "", detail: "" };
  node.document = { ...node.document, resources: ids.map((id) => ({ id, ...rest })) };
}

/** The database shop, whose writer is nodeA, with an address that stays with the writer. */
export function withShop(node: FakeNode, change: Partial<ReplicatedDatabase> = {}): void {
  const database = {
    ...newDatabase(["nodeA", "nodeB"], 1),
    writer: "nodeA",
    current: { nodeA: DURABLE, nodeB: DURABLE },
    ...change,
  };
  node.put(databasePath("shop"), new TextDecoder().decode(printDatabase(database)));
  node.put(
    "ha/resources.cfg",
    "ocf: shop\n\tagent heartbeat:redis\n\nip: shop\n\taddress 10.0.0.5\n",
  );
  node.put(
    "ha/rules.cfg",
    "resource-affinity: both\n\tresources ocf:shop,ip:shop\n\taffinity positive\n",
  );
  running(node, ["ocf:shop", "ip:shop"]);
}

/** The running group app, of exec:a and exec:b. */
export function withGroup(node: FakeNode): void {
  node.put("ha/resources.cfg", "exec: a\n\tcommand a\n\nexec: b\n\tstate started\n\tcommand b\n");
  node.put(
    "ha/rules.cfg",
    "resource-affinity: group-app\n\tresources exec:a,exec:b\n\taffinity positive\n\n" +
      "ordering: group-app-order\n\tresources exec:a,exec:b\n\tstrict 1\n",
  );
  running(node, ["exec:a", "exec:b"]);
}

/** Stops one resource after the other, once the file says so. */
export function stopping(node: FakeNode): void {
  if (!node.text("ha/resources.cfg").includes("state stopped")) return;
  const next = node.document.resources.findLast(({ state }) => state === "started");
  const resources = node.document.resources.map((each) =>
    each === next ? { ...each, state: "stopped", wanted: "stopped" } : each
  );
  node.document = { ...node.document, resources };
}

export const IMPORTED = {
  resources: [{ id: "exec:old", properties: { command: "old --password hunter2" } }],
  rules: [],
  files: [{ path: "datacenter.cfg", text: "ha: shutdown_policy=migrate\n" }],
};

const FENCE_TEST = ["POST", "/v1/nodes/nodeB/fence-test", { confirm: true }] as const;
const PROFILE = ["POST", "/v1/heartbeat/profile", { profile: "standard" }] as const;

export const CLUSTER_ROWS: readonly Row[] = [
  { kind: "ha health-url", request: ["PUT", "/v1/ha/health-url", { enabled: true }] },
  { kind: "heartbeat padding", request: ["PUT", "/v1/heartbeat/padding", { padding: false }] },
  { kind: "heartbeat profile", request: PROFILE, prepare: withProfiles },
  {
    kind: "heartbeat profile",
    variant: "HA was disarmed before",
    request: PROFILE,
    prepare(node) {
      withProfiles(node);
      setMode(node, "disarmed");
    },
  },
  {
    kind: "heartbeat profile",
    variant: "a node runs the first release",
    request: PROFILE,
    prepare(node) {
      node.changeProfile = () =>
        Promise.reject(new ProblemError("heartbeat.profile-refused", "it is too old"));
    },
    refusal: "heartbeat.profile-refused",
  },
  { kind: "node drain", request: ["POST", "/v1/nodes/nodeB/drain", {}] },
  {
    kind: "node drain --reboot",
    request: ["POST", "/v1/rolling-reboots", { nodes: ["nodeA", "nodeB"] }],
    prepare: withoutSimulator,
    // Its own node, once killed, comes back with the reboot that it was told to make.
    react(node) {
      const isTold = node.asks.some(({ reason }) => reason.endsWith('rebooting "nodeA"'));
      if (!isTold || node.document.nodes[0]?.state !== "down") return;
      restart(node, "nodeA");
      setNode(node, "nodeA", { state: "online" });
    },
  },
  {
    kind: "node fence-device test",
    request: FENCE_TEST,
    prepare: prepareFenceTest,
    observe: repeatedCycles,
  },
  {
    kind: "node fence-device test",
    variant: "the node was in maintenance before",
    request: FENCE_TEST,
    prepare(node) {
      prepareFenceTest(node);
      setNode(node, "nodeB", { state: "maintenance" });
    },
    observe: repeatedCycles,
  },
  {
    kind: "node fence-device test",
    variant: "the device leaves the power on",
    request: FENCE_TEST,
    prepare(node) {
      prepareFenceTest(node);
      node.switchPower = () => Promise.resolve({ state: "on", why: "" });
    },
    refusal: "ha.fence-device-fails",
  },
  {
    kind: "ha switchover",
    request: ["POST", "/v1/databases/shop/switchover", {}],
    prepare: withShop,
  },
  {
    kind: "ha remove",
    request: ["POST", "/v1/ha/groups/app/remove", {}],
    prepare: withGroup,
    react: stopping,
  },
  { kind: "import", request: ["POST", "/v1/imports", IMPORTED] },
  {
    kind: "import",
    variant: "only files, while HA is disarmed",
    request: ["POST", "/v1/imports", { ...IMPORTED, resources: [] }],
    prepare: (node) => setMode(node, "disarmed"),
  },
];
