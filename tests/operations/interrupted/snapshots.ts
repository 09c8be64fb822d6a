/** The rows of `snapshot set`, and of the `protect` that gives a disk its snapshots. */
import assert from "node:assert/strict";
import { RESULT_PREFIX } from "../../../mod/base/shell/data_verbs.ts";
import { sizeDeviceFor } from "../../../mod/base/snapshots/layout.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { diskOn, putDisk } from "../disks/world.ts";
import { manage, type World, worldOf } from "../protect/world.ts";
import { setNode } from "./pair.ts";
import { withProtected } from "./protect.ts";
import type { Row } from "./row.ts";

export const SIZE = 1024 ** 3;

/** What the device of nginx holds. */
const LAYOUTS = new WeakMap<FakeNode, "plain" | "prepared" | "pool">();

/** Lets the hosts of a world keep snapshots. `report` replaces parts of nodeB's trial. */
export function allowPools(node: FakeNode, report = (_size?: number): object => ({})): void {
  for (const name of ["nodeA", "nodeB"]) setNode(node, name, { version: "0.5.0" });
  node.callMember = (name, call) => {
    if (call.kind !== "try-host") return Promise.resolve({ outcome: "unsupported", text: "" });
    const own = name === "nodeB" ? report(call.trial.volume?.size) : {};
    const text = JSON.stringify({ findings: [], states: [], poolObstacle: null, ...own });
    return Promise.resolve({ outcome: "done", text });
  };

  const { lookAtHost, runOnHost } = node;
  node.lookAtHost = (command) => {
    const pool = LAYOUTS.get(node) === "pool" ? {} : null;
    const answers: Record<string, unknown> = { "read-pool": pool, "measure-file-system": SIZE };
    if (!("verb" in command && command.verb in answers)) return lookAtHost(command);
    const out = RESULT_PREFIX + JSON.stringify(answers[command.verb]);
    return Promise.resolve({ code: 0, out, err: "" });
  };
  node.runOnHost = async (job) => {
    const state = await runOnHost(job);
    if (!("verb" in job) || LAYOUTS.get(node) === "pool") return state;
    // A preparation that fails may have done its work.
    if (job.verb === "prepare-pool") LAYOUTS.set(node, "prepared");
    if (job.verb === "cancel-pool") LAYOUTS.set(node, "plain");
    return state;
  };
}

/** Also grows the disk, and converts a prepared one when it is unmounted. */
export function managePool(node: FakeNode): void {
  manage(node);
  const { growth, hasPool } = diskOn(node, "nginx") ?? {};
  if (growth) {
    putDisk(node, { ...diskOn(node, "nginx"), size: growth.size, growth: undefined }, "nginx");
  }

  const layout = LAYOUTS.get(node) ?? "plain";
  if (layout !== "plain" && !hasPool) worldOf(node).wrongs.push("an older version could get it");
  const files = node.document.resources.find(({ id }) => id === "ocf:nginx-files");
  if (layout === "prepared" && files?.state === "stopped") LAYOUTS.set(node, "pool");
}

function withPlainDisk(node: FakeNode, size?: number): World {
  const world = withProtected(node);
  if (size !== undefined) putDisk(node, { ...diskOn(node, "nginx"), size }, "nginx");
  allowPools(node);
  LAYOUTS.set(node, "plain");
  return world;
}

function observe(node: FakeNode): unknown {
  assert.deepEqual(worldOf(node).wrongs, []);
  return LAYOUTS.get(node);
}

// A disk that has grown stays so, so these rows begin with one that has the room.
const CONVERSION = {
  kind: "protect",
  request: ["POST", "/v1/protect", { service: "nginx", snapshots: true }],
  react: managePool,
  observe,
  needsBothNodes: true,
} as const;

export const SNAPSHOT_ROWS: readonly Row[] = [
  {
    ...CONVERSION,
    variant: "snapshots",
    prepare: (node) => withPlainDisk(node, sizeDeviceFor(SIZE)),
  },
  {
    ...CONVERSION,
    variant: "the preparation of snapshots fails",
    prepare: (node) => withPlainDisk(node, sizeDeviceFor(SIZE)).failing = "preparing the snapshots",
    refusal: "ha.task-failed",
  },
  {
    kind: "snapshot set",
    request: ["PATCH", "/v1/services/nginx/snapshots", { keep_daily: 30 }],
    prepare(node) {
      withProtected(node);
      putDisk(node, { ...diskOn(node, "nginx"), hasPool: true }, "nginx");
    },
  },
];
