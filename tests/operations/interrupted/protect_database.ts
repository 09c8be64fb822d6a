/** The rows of `protect` and `unprotect` for a database. The real scripts run in `tests/daemon/databases`. */
import assert from "node:assert/strict";
import { notesOf } from "../../../mod/base/cluster/database_lineage.ts";
import {
  databasePath,
  DURABLE,
  parseDatabase,
  printDatabase,
  type ReplicatedDatabase,
} from "../../../mod/base/cluster/replicated_database.ts";
import { openOperations } from "../../../mod/operations/journal.ts";
import * as SCRIPTS from "../../../mod/operations/protect/databases/scripts.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { manage, withHosts } from "../protect/world.ts";
import { Pair } from "./pair.ts";
import type { Row } from "./row.ts";
import { asScript } from "../../daemon/protect/as_script.ts";

const PROTECT = ["POST", "/v1/protect", { service: "mariadb", address: "192.0.2.13/24" }] as const;
const UNPROTECT = ["POST", "/v1/unprotect", { service: "mariadb" }] as const;
const UNMANAGE = ["POST", "/v1/services/mariadb/unmanage", {}] as const;
const MANAGE = ["POST", "/v1/services/mariadb/manage", {}] as const;
const RECORD = databasePath("mariadb");
const FACTS =
  "unit mariadb\nconfig /etc/mysql\ndata /var/lib/mysql\nport 3306\npid_file /run/pid\n" +
  "packages \n";

/** The end of each script, and whether it does or takes back something on the hosts. */
const EFFECTS = [
  [SCRIPTS.CLEAR.run, "cleared", true],
  [SCRIPTS.CLEAR.undo, "cleared", false],
  [SCRIPTS.SET_UP.run, "set up", true],
  [SCRIPTS.SET_UP.undo, "set up", false],
  [SCRIPTS.TAKE_OVER.run, "taken", true],
  [SCRIPTS.TAKE_OVER.undo, "taken", false],
  [SCRIPTS.RELEASE, "taken", false],
  [SCRIPTS.RETIRE, "retired", true],
  [SCRIPTS.WITHDRAW, "set up", false],
  [SCRIPTS.HAND_OVER, "taken", false],
  [SCRIPTS.SET_UP_AGAIN.run, "set up", true],
  [SCRIPTS.RENEW, "renewed", true],
] as const;

const DONE = new WeakMap<FakeNode, Set<string>>();

export function withServers(node: FakeNode, done: readonly string[] = []): void {
  const { hosts } = withHosts(node);
  for (const { outputs } of Object.values(hosts)) {
    Object.assign(outputs, { "must_run()": FACTS, "save_state()": "" });
  }
  const effects = new Set(done);
  DONE.set(node, effects);
  node.runOnHost = (job) => {
    const { script, env } = asScript(job);
    const [, effect, isDone] = EFFECTS.find(([end]) => script.endsWith(end)) ?? [];
    const database = parseDatabase(node.read(RECORD) ?? new Uint8Array());
    const isManaged = database !== null && !notesOf(database, env?.HOSTNAME ?? "nodeA").isUnmanaged;
    if (effect !== undefined && isManaged) effects.add("touched a managed server");
    if (effect !== undefined) effects[isDone ? "add" : "delete"](effect);
    return Promise.resolve({ code: 0, err: "" });
  };
}

/** Plays the manager, and the daemons, of which the standby's reports `fault`. */
function keeping(fault: string): (node: FakeNode) => void {
  return (node) => {
    manage(node);
    const database = parseDatabase(node.read(RECORD) ?? new Uint8Array());
    if (database === null || database.writer !== null || notesOf(database, "nodeA").isUnmanaged) {
      return;
    }
    const isStarted = node.document.resources.some(({ id, state }) =>
      id === "ocf:mariadb" && state === "started"
    );
    const next: ReplicatedDatabase = isStarted
      ? { ...database, writer: "nodeA", current: { nodeA: DURABLE, nodeB: DURABLE } }
      : { ...database, checks: { nodeA: "", nodeB: fault } };
    const text = new TextDecoder().decode(printDatabase(next));
    if (text !== node.text(RECORD)) node.put(RECORD, text);
  };
}

/** Returns a function that sets up the tree and the hosts as an undisturbed operation leaves them. */
async function recordOutcome(
  prepare: (node: FakeNode) => void,
  request: Row["request"],
): Promise<(node: FakeNode) => void> {
  using pair = new Pair();
  prepare(pair.node);
  pair.react = keeping("");
  await pair.nodeA.request(...request);
  await pair.until(() => openOperations(pair.node).length === 0);
  assert.ok(pair.node.read(RECORD), "MariaDB is protected");
  const tree = [...pair.node.tree].filter(([path]) => !path.startsWith("ha/operations"));
  const done = [...DONE.get(pair.node) ?? []];
  return (node) => {
    withServers(node, done);
    for (const [path, entry] of tree) node.tree.set(path, entry);
    manage(node);
  };
}

const withProtected = await recordOutcome(withServers, PROTECT);
const withUnmanaged = await recordOutcome(withProtected, UNMANAGE);

function observe(node: FakeNode): unknown {
  const done = [...DONE.get(node) ?? []].toSorted();
  assert.ok(!done.includes("touched a managed server"));
  return done;
}

const COMMON = {
  variant: "a database",
  react: keeping(""),
  observe,
  needsBothNodes: true,
} as const;

export const PROTECT_DATABASE_ROWS: readonly Row[] = [
  { ...COMMON, kind: "protect", request: PROTECT, prepare: withServers },
  {
    ...COMMON,
    kind: "protect",
    variant: "a database that the standby cannot run",
    request: PROTECT,
    prepare: withServers,
    react: keeping("its disk is full"),
    refusal: "ha.database-unready",
  },
  { ...COMMON, kind: "service unmanage", request: UNMANAGE, prepare: withProtected },
  { ...COMMON, kind: "service manage", request: MANAGE, prepare: withUnmanaged },
  { ...COMMON, kind: "unprotect", request: UNPROTECT, prepare: withProtected },
];
