/** The rows of `protect` and `unprotect`. */
import assert from "node:assert/strict";
import { PROTECTED_FILE } from "../../../mod/operations/protect/record.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import {
  manage,
  REQUEST,
  withHosts,
  withOwnVolume,
  type World,
  worldOf,
} from "../protect/world.ts";
import { openOperations } from "../../../mod/operations/journal.ts";
import { Pair, setNode } from "./pair.ts";
import type { Row } from "./row.ts";

const PROTECT = ["POST", "/v1/protect", REQUEST] as const;
const UNPROTECT = ["POST", "/v1/unprotect", { service: "nginx" }] as const;
const UNMANAGE = ["POST", "/v1/services/nginx/unmanage", {}] as const;
const MANAGE = ["POST", "/v1/services/nginx/manage", {}] as const;

/** Returns a function that sets up the tree and the hosts as an undisturbed operation leaves them. */
async function recordOutcome(
  prepare: (node: FakeNode) => World,
  request: Row["request"],
): Promise<(node: FakeNode) => World> {
  using pair = new Pair();
  const after = prepare(pair.node);
  pair.react = manage;
  await pair.nodeA.request(...request);
  await pair.until(() => openOperations(pair.node).length === 0);
  assert.ok(pair.node.read(PROTECTED_FILE), "nginx is protected");
  const tree = [...pair.node.tree].filter(([path]) => !path.startsWith("ha/operations"));
  return (node) => {
    const world = withHosts(node);
    for (const [path, entry] of tree) node.tree.set(path, entry);
    for (const [name, host] of Object.entries(world.hosts)) {
      Object.assign(host, structuredClone(after.hosts[name]));
    }
    world.disk = { ...after.disk, "var/www": "newer site" };
    manage(node);
    return world;
  };
}

/** nginx is protected, and its site has changed since. */
export const withProtected = await recordOutcome(withHosts, PROTECT);
export const withProtectedVolume = await recordOutcome(withOwnVolume, PROTECT);
export const withUnmanaged = await recordOutcome(withProtected, UNMANAGE);

function observe(node: FakeNode): unknown {
  const { hosts, disk, wrongs } = worldOf(node);
  assert.deepEqual(wrongs, []);
  return structuredClone({ hosts, disk });
}

const COMMON = { react: manage, observe, needsBothNodes: true } as const;

export const PROTECT_ROWS: readonly Row[] = [
  { ...COMMON, kind: "protect", request: PROTECT, prepare: withHosts },
  { ...COMMON, kind: "protect", variant: "in place", request: PROTECT, prepare: withOwnVolume },
  {
    ...COMMON,
    kind: "unprotect",
    variant: "in place",
    request: UNPROTECT,
    prepare: withProtectedVolume,
  },
  {
    ...COMMON,
    kind: "protect",
    variant: "the disk fills up in the last copy",
    request: PROTECT,
    prepare: (node) => withHosts(node).failing = "copying the last changes",
    refusal: "ha.task-failed",
  },
  {
    ...COMMON,
    kind: "protect",
    variant: "another directory",
    request: ["POST", "/v1/protect", { service: "nginx", data: ["/srv/uploads"] }],
    prepare: withProtected,
  },
  {
    ...COMMON,
    kind: "service fetch",
    request: ["POST", "/v1/services/fetch", { source: "nodeB", items: ["/etc/nginx"] }],
    prepare(node) {
      withHosts(node);
      for (const name of ["nodeA", "nodeB"]) setNode(node, name, { version: "0.4.0" });
    },
  },
  { ...COMMON, kind: "service unmanage", request: UNMANAGE, prepare: withProtected },
  { ...COMMON, kind: "service manage", request: MANAGE, prepare: withUnmanaged },
  {
    ...COMMON,
    kind: "service manage",
    variant: "it does not start",
    request: MANAGE,
    prepare: (node) => withUnmanaged(node).failing = "systemd:nginx",
    refusal: "ha.task-failed",
  },
  { ...COMMON, kind: "unprotect", request: UNPROTECT, prepare: withProtected },
  {
    ...COMMON,
    kind: "unprotect",
    variant: "the host fills up in the last copy",
    request: UNPROTECT,
    prepare: (node) => withProtected(node).failing = "copying the last changes",
    refusal: "ha.task-failed",
  },
];
