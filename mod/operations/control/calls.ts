/** What one member may ask of another about the resources there. Pure. @module */
import { predates } from "../../base/build/build.ts";
import { COMPARISON_STEP } from "../../base/databases/comparison.ts";
import { bool, type Infer, list, option, struct, text } from "../../base/codec/schema.ts";
import { u16, u32, union } from "../../base/codec/schema.ts";
import { TRIAL } from "../../base/platform/trial.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { RESOURCES_MAX } from "../../ha/mod.ts";
import type { NodeStatus } from "../../node/view.ts";
import { SNAPSHOT_CALL } from "../snapshots/calls.ts";
import { STORAGE_QUESTION } from "../../base/replication/storage_traits.ts";

/** The most lines that a reader may ask for from the end of a log. */
export const LOG_LINES_MAX = 10_000;

const ID = text(100);
const IDS = list(ID, RESOURCES_MAX);
const KEY = text(200);
const IP = text(64);
export const ADDRESSES_MAX = 256;

export const POOL_VOLUMES_MAX = 300;
export const CLIENT_PORTS_MAX = 32;

/** With `greets`, each port gets a whole connection, which the server may log or count as an error. */
const CLIENT_REQUEST = struct({
  name: ID,
  address: text(255),
  ports: list(u16, CLIENT_PORTS_MAX),
  command: option(text(16_384)),
  greets: bool,
});
export type ClientRequest = Infer<typeof CLIENT_REQUEST>;

/** The tags are part of the wire format. */
export const MEMBER_CALL = union({
  /** Begins a restart. A second call with the same `key` does nothing. */
  restart: [1, struct({ ids: IDS, key: KEY })],
  "restart-progress": [2, struct({ ids: IDS })],
  /** Restarts the follower of a database, unless its server is no longer the one named `run`. */
  "restart-follower": [3, struct({ id: ID, run: KEY })],
  reload: [4, struct({ id: ID })],
  /** Opens a log for `reader`. With `ageMs`, older lines are left out as far as the log allows. */
  "open-log": [5, struct({ id: ID, reader: KEY, lines: u32, follow: bool, ageMs: option(u32) })],
  /** The answer has the next text, and is `done` at the end of the log. */
  "read-log": [6, struct({ reader: KEY })],
  "close-log": [7, struct({ reader: KEY })],
  /** Has the writer of a database store its shared configuration now. */
  "share-config": [8, struct({ id: ID })],
  /** Is `done` once a follower runs with its writer's configuration, and then names that run. */
  "settle-follower": [9, struct({ id: ID })],
  /** The answer has a line `ADDRESS INTERFACE` for each address of the host. */
  "list-addresses": [20, struct({})],
  /** The answer is the one of the addresses `from` with which the host reaches `to`, or empty. */
  reach: [21, struct({ from: list(IP, ADDRESSES_MAX), to: IP })],
  /** Takes a step of `database compare`. */
  compare: [30, struct({ id: ID, step: COMPARISON_STEP })],
  /** The answer is a `TrialReport` as JSON. Version 0.2.0 gives none. */
  "try-host": [16, struct({ trial: TRIAL })],
  /** The answer is a `PoolRoom` or null, as JSON. Version 0.3.0 gives none. */
  "measure-pool": [
    17,
    struct({ pool: text(255), isZfs: bool, volumes: list(text(255), POOL_VOLUMES_MAX) }),
  ],
  /** The answer is a `StorageReport` as JSON. Version 0.4.0 gives none. */
  "inspect-storage": [18, struct({ question: STORAGE_QUESTION })],
  /** Has a protected service asked from another host. The answer is a `Sighting` as JSON. */
  "ask-service": [40, struct({ name: ID })],
  /** Asks a service from this host. The answer is a `Reply` as JSON. */
  "be-client": [41, struct({ request: CLIENT_REQUEST })],
  /** For the host that has the service's disk mounted. The answer is a snapshot or a problem, as JSON. */
  snapshots: [50, struct({ name: ID, call: SNAPSHOT_CALL })],
  /** The answer says how far a service's backup or trial has got here; it is empty if none runs. */
  "backup-progress": [55, struct({ name: ID, task: ID })],
});
export type MemberCall = Infer<typeof MEMBER_CALL>;
/** The calls that change nothing. */
export type MemberQuestion = Extract<
  MemberCall,
  { kind: "list-addresses" | "reach" | "inspect-storage" | "backup-progress" }
>;

/** True for a node whose version would not answer. */
export function isTooOld({ version }: Pick<NodeStatus, "version">): boolean {
  return predates(version, "0.2.0");
}

/** Throws if a node is not a member, or runs a version that would not answer. */
export function mustTakeCalls(nodes: readonly NodeStatus[], name: string): void {
  const node = nodes.find((each) => each.name === name);
  if (node === undefined) {
    const names = nodes.map((each) => each.name).join(", ");
    const why = `"${name}" is not a node of this cluster; its nodes are ${names}`;
    throw new ProblemError("ha.no-such-node", why);
  }
  if (!isTooOld(node)) return;
  throw new ProblemError("ha.node-too-old", `"${name}" runs pentad ${node.version}`);
}
