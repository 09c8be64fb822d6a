/** The rows of `restore`. `../restore/restore_test.ts` also interrupts it within its tasks. */
import assert from "node:assert/strict";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { RestoreWorld } from "../restore/world.ts";
import type { Row } from "./row.ts";

const PATH = "/v1/services/nginx/restore";
const WHOLE = { kind: "restore", request: ["POST", PATH, { to: "before-upgrade" }] } as const;

function restorePaths(path: string): Pick<Row, "kind" | "request"> {
  return { kind: "restore paths", request: ["POST", `${PATH}-paths`, { to: "1", paths: [path] }] };
}

function observe(node: FakeNode): unknown {
  const { wrongs, state, isServing, hasStagedFiles, snapshots } = RestoreWorld.of(node);
  assert.deepEqual([...wrongs], []);
  return { state, isServing, hasStagedFiles, snapshots: snapshots.length };
}

const COMMON = {
  prepare: (node: FakeNode) => void new RestoreWorld(node),
  react: (node: FakeNode) => RestoreWorld.of(node).manage(),
  observe,
  needsBothNodes: true,
} as const;

export const RESTORE_ROWS: readonly Row[] = [
  { ...COMMON, ...WHOLE },
  {
    ...COMMON,
    ...WHOLE,
    variant: "it is stopped",
    prepare: (node) => new RestoreWorld(node).want("stopped"),
  },
  {
    ...COMMON,
    ...WHOLE,
    variant: "it has failed",
    prepare(node) {
      Object.assign(new RestoreWorld(node), { fatalState: "bad" }).manage();
    },
  },
  {
    ...COMMON,
    ...WHOLE,
    variant: "the return fails",
    prepare(node) {
      new RestoreWorld(node).failure = { verb: "return-to-snapshot", isLate: false };
    },
    refusal: "ha.cannot-restore",
  },
  { ...COMMON, ...restorePaths("/var/www/index.html") },
  { ...COMMON, ...restorePaths("/var/www"), variant: "a directory that is mounted" },
];
