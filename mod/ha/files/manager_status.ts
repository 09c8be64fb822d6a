/**
 * `ha/manager_status`: what the manager decided, as one JSON document. It contains decisions, never
 * observations: the manager writes it when a decision changes, and every node obeys it.
 *
 * @module
 */
import {
  type BootId,
  bootId,
  isResourceId,
  NODE_ID_MAX,
  type NodeId,
  nodeId,
  type ResourceId,
} from "../../base/id.ts";
import type { OwnProof } from "../../base/cluster/death_proof.ts";
import { assert } from "../../base/assert.ts";
import { decodeText, encodeText } from "../../base/codec/bytes.ts";
import { finish, pausing, SLICE_ITEMS, type Sliced } from "../../base/slices.ts";
import { isReasonCode, type Reason } from "../../base/reason.ts";
import type { Millis } from "../../base/time.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import type { DeathProof, ServiceState } from "../../streams.ts";
import { isObject } from "../../base/codec/json.ts";

/** Path of the file with the manager's decisions in the replicated tree. */
export const STATUS_FILE = TREE_FILES.managerStatus.path;
/** Format version of `ha/manager_status`; a file with any other version is invalid. */
const FORM = 1;
/**
 * If `ha/manager_status` would exceed this many bytes, the explanatory reasons in it are shortened
 * or omitted, because files in the replicated tree are limited to 1 MiB.
 */
const REASONS_BYTES_MAX = 768 * 1024;
/**
 * Maximum length of each value in a decision's explanation (`Reason.args`) when `ha/manager_status`
 * must be shortened to save space.
 */
const WORD_MAX = 24;

/**
 * What the manager decided about a node. `fence`: the node is silent, and its resources may not
 * start anywhere, not even on the node itself, until it is back or proven dead. `dead`: the node is
 * proven dead, and its resources may run elsewhere.
 */
export type NodeDecision = "online" | "fence" | "dead";

/** All decisions of the manager about one node. */
export interface NodeEntry {
  readonly state: NodeDecision;
  readonly maintenance: boolean;
  /**
   * True if the node had a watchdog when it was last heard from. Recorded for the benefit of a
   * future manager that has never heard from the node.
   */
  readonly armed: boolean;
  /** True if an administrator confirmed that the node is dead; reset when the node is back. */
  readonly confirmed: boolean;
  readonly proof: DeathProof | null;
  /**
   * Set while the node is shutting down; `boot` is the incarnation that is being shut down.
   * `freeze`: its resources wait until the node is back. `migrate`: they move away first.
   */
  readonly shutdown: {
    readonly how: "freeze" | "migrate";
    readonly boot: BootId;
    /**
     * Set if a user requested a reboot: the node reboots its host once no resource runs there any
     * more.
     */
    readonly reboot?: true;
  } | null;
  /**
   * True from the time HA is disarmed until the node reports that it holds its lease again.
   */
  readonly unguarded: boolean;
  /**
   * Set if the node is `unguarded` only because this incarnation has announced a restart. Its lease
   * is then longer than usual, but it does end.
   */
  readonly restart?: BootId;
  /**
   * Set if the node is `unguarded` as a sole owner; see `sole_owner/DESIGN.md`. `revoked` lasts until
   * the node reports that it has given up its right.
   */
  readonly sole?: "granted" | "revoked";
  /** Set if the witness was away, so that it would not show a `force-single` on the other node. */
  readonly unwitnessed?: true;
  /**
   * The node's incarnation when it was last heard from; missing if the entry was written by a
   * version that does not record it.
   */
  readonly boot?: BootId;
  /** Set if the node moves the definitions of its guests itself; see `ownership/DESIGN.md`. */
  readonly transfersGuests?: true;
  /** Set if such a node keeps a standing record, which older versions do not. */
  readonly listsGuests?: true;
  /** The reason for the node's state; null if the state never changed. */
  readonly why: Reason | null;
}

const INSTANCE_STATES = ["started", "request_stop", "fence", "failed", "error"] as const;
/**
 * As for a whole resource, except for two states. `failed`: it waits for its node's final report.
 * `error`: it has had that report, and waits for a retry.
 */
export type InstanceState = typeof INSTANCE_STATES[number];

/** The manager's decision about a resource that runs on several nodes, for one of them. */
export interface Instance {
  readonly node: NodeId;
  readonly state: InstanceState;
  /** How often it has failed since it last ran steadily; absent if it has not. */
  readonly failures?: number;
  readonly why: Reason | null;
}

/** All decisions of the manager about one resource. */
export interface ServiceEntry {
  readonly state: ServiceState;
  /** The node on which the resource should run, runs, or ran last; null if there is none. */
  readonly node: NodeId | null;
  /** The node to which the resource should move, in the states `relocate` and `stopped`. */
  readonly target: NodeId | null;
  /**
   * The node on which the resource ran before maintenance or a shutdown moved it away; it returns
   * there.
   */
  readonly home: NodeId | null;
  /**
   * Number of the live migration that is moving the resource, or has just moved it. If absent, the
   * resource is moved by stopping and restarting it. Older versions of pentad ignore this field,
   * and always stop and restart the resource.
   */
  readonly live?: number;
  /**
   * Number of the transfer in which `node` takes a guest and its definition to `target`. If the
   * guest runs meanwhile, `live` has the same number.
   */
  readonly transfer?: number;
  /**
   * Set for a guest on a Proxmox VE host if it cannot outlive the lease of `node`. See
   * `ownership/coverage.ts`.
   */
  readonly covered?: true;
  /** The node whose standing record must list the guest: `node`, or else its owner. */
  readonly listedOn?: NodeId;
  /** Nodes on which the resource failed since it last ran successfully. */
  readonly tried: readonly NodeId[];
  /**
   * Nodes on which the resource has failed, but to which it would otherwise move back, because a
   * rule prefers them or because it ran there before maintenance or a shutdown. The resource is not
   * stopped to move to such a node until the node restarts or leaves maintenance, or a user
   * requests the move.
   */
  readonly barred?: readonly NodeId[];
  /**
   * How a user has asked this run to end: with a stop of this timeout, or with a `release`, after
   * which the resource keeps running unmanaged. See `manager/stop_orders.ts`.
   */
  readonly ending?: Millis | "release";
  /**
   * Present for a resource that runs on several nodes, sorted by node. The entry itself is then
   * `stopped` and names no node; see `instances/entries.ts`.
   */
  readonly instances?: readonly Instance[];
  /** The reason for the resource's state; null if none was given yet. */
  readonly why: Reason | null;
}

/** The content of `ha/manager_status`. */
export interface ManagerStatus {
  readonly nodes: ReadonlyMap<NodeId, NodeEntry>;
  readonly services: ReadonlyMap<ResourceId, ServiceEntry>;
}

export const EMPTY_STATUS: ManagerStatus = { nodes: new Map(), services: new Map() };

/** The entry of a resource that is assigned to no node. */
export const UNASSIGNED: ServiceEntry = {
  state: "stopped",
  node: null,
  target: null,
  home: null,
  tried: [],
  why: null,
};

/** True if the instance runs, may still run, or is about to. */
export function mayRun({ state }: Instance): boolean {
  return state !== "error";
}

/** The entry that an ordinary resource would have in the state of this instance. */
export function asEntry({ node, state, why }: Instance): ServiceEntry {
  if (state === "error") return { ...UNASSIGNED, state, why };
  return { ...UNASSIGNED, state: state === "failed" ? "request_stop" : state, node, why };
}

const DECISIONS: readonly string[] = ["online", "fence", "dead"];
/** The proofs of single resources are never stored: released versions could not read the file. */
const PROOFS: Readonly<Record<Exclude<DeathProof, OwnProof>, true>> = {
  wait: true,
  "clean-stop": true,
  "self-fenced": true,
  "fence-agent": true,
  storage: true,
  confirmed: true,
};
const STATES: readonly string[] = [
  "stopped",
  "request_stop",
  "request_start",
  "started",
  "relocate",
  "fence",
  "recovery",
  "freeze",
  "error",
];

/**
 * Encodes `ha/manager_status`, with one line for each entry; equal decisions give equal bytes.
 * Reasons are informational only: if the file grows too large they are shortened, and then left
 * out.
 */
export function printStatus(status: ManagerStatus): Uint8Array {
  return finish(printInSlices(status));
}

/**
 * Returns the same bytes as {@link printStatus}, but yields periodically if there are many entries.
 */
export function* printInSlices(status: ManagerStatus): Sliced<Uint8Array> {
  const bytes = (yield* printWith(status, whole, REASONS_BYTES_MAX)) ??
    (yield* printWith(status, cut, REASONS_BYTES_MAX));
  return bytes ?? (yield* printBare(status));
}

/**
 * Encodes `ha/manager_status` without the explanatory reasons, for use when there is no room for
 * them.
 */
export function* printBare(status: ManagerStatus): Sliced<Uint8Array> {
  const bytes = yield* printWith(status, () => null, Infinity);
  assert(bytes !== null, "Encoding without a size limit always succeeds");
  return bytes;
}

type Words = (why: Reason | null) => Reason | null;

/**
 * Encodes the manager's decisions; returns null as soon as the output exceeds the byte limit
 * `most`.
 */
function* printWith(
  { nodes, services }: ManagerStatus,
  words: Words,
  most: number,
): Sliced<Uint8Array | null> {
  let text = `{\n "form": ${FORM},\n`;
  const parts = [["nodes", nodes, ","], ["services", services, ""]] as const;
  for (const [name, map, end] of parts) {
    text += ` "${name}": {\n`;
    let count = 0;
    for (const [key, entry] of inOrder(map)) {
      if (count > 0 && count % SLICE_ITEMS === 0) yield;
      const before = count++ === 0 ? "" : ",\n";
      text += `${before}  ${JSON.stringify(String(key))}: ${printEntry(entry, words)}`;
      // Each character takes at least one byte, so a text with more characters than the byte limit
      // (`most`) is already too large.
      if (text.length > most) return null;
    }
    text += `\n }${end}\n`;
  }
  const bytes = encodeText(`${text}}\n`);
  return bytes.length <= most ? bytes : null;
}

type Entry = NodeEntry | ServiceEntry;

function inOrder(map: ReadonlyMap<string | number, Entry>): [string | number, Entry][] {
  return [...map].sort(([a], [b]) => a < b ? -1 : 1);
}

/**
 * Serializes a node's or resource's entry as JSON, omitting optional fields that are null or false.
 * It works field by field, because making a filtered copy of each of thousands of entries would
 * dominate the run time.
 */
function printEntry(entry: Entry, words: Words): string {
  let text = "";
  for (const [name, given] of Object.entries(stored(entry, words))) {
    const value: unknown = name === "why" ? words(entry.why) : given;
    const isLeftOut = (value === null || value === false) && OPTIONAL.includes(name);
    if (value === undefined || isLeftOut) continue;
    text += `${text === "" ? "" : ","}"${name}":${JSON.stringify(value)}`;
  }
  return `{${text}}`;
}

/**
 * Returns an entry as it is stored. A version that ignores `instances` finds one of them in the
 * other fields, so it starts no further one, and runs the resource once from then on.
 */
function stored(entry: Entry, words: Words): Entry {
  if (!("instances" in entry)) return entry;
  const instances = entry.instances.map((each) => ({ ...each, why: words(each.why) }));
  const first = instances.find(({ state }) => state === "started") ?? instances.find(mayRun);
  const { state, node } = first === undefined ? entry : asEntry(first);
  return { ...entry, state, node, instances };
}

const OPTIONAL: readonly string[] = ["home", "why", "shutdown", "proof", "unguarded"];

function whole(why: Reason | null): Reason | null {
  return why;
}

/** Truncates long values in the explanation of a decision. */
function cut(why: Reason | null): Reason | null {
  if (why === null) return null;
  const args = Object.entries(why.args).map(([name, value]) => {
    const long = typeof value === "string" && value.length > WORD_MAX;
    return [name, long ? `${value.slice(0, WORD_MAX - 1)}…` : value];
  });
  return { code: why.code, args: Object.fromEntries(args) };
}

/**
 * True if two versions of `ha/manager_status` contain the same decisions. This avoids encoding both
 * just to compare their bytes.
 */
export function isSameStatus(a: ManagerStatus, b: ManagerStatus): boolean {
  return isSameMap(a.nodes, b.nodes) && isSameMap(a.services, b.services);
}

function isSameMap<K>(a: ReadonlyMap<K, object>, b: ReadonlyMap<K, object>): boolean {
  if (a.size !== b.size) return false;
  for (const [key, value] of a) if (!isSame(value, b.get(key))) return false;
  return true;
}

/** Compares values that JSON can represent. */
function isSame(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (!isStructured(a) || !isStructured(b)) return false;
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((key) => isSame(a[key], b[key]));
}

function isStructured(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null;
}

/** Parses `ha/manager_status` from untrusted bytes; returns null if it is invalid. */
export function parseStatus(bytes: Uint8Array): ManagerStatus | null {
  const text = decodeText(bytes);
  const document = text === null ? null : parseJson(text);
  if (document === null || document.form !== FORM) return null;
  const nodes = new Map<NodeId, NodeEntry>();
  const services = new Map<ResourceId, ServiceEntry>();
  // Do not skip an invalid entry: the manager would treat that node or resource as new and decide
  // on it from scratch.
  const [nodeList, serviceList] = [entriesOf(document.nodes), entriesOf(document.services)];
  if (nodeList === null || serviceList === null) return null;
  for (const [key, value] of nodeList) {
    const id = Number(key);
    if (!isNode(id) || !DECISIONS.includes(String(value.state))) return null;
    const { proof = null } = value;
    if (proof !== null && !isProof(proof)) return null;
    nodes.set(nodeId(id), {
      state: value.state as NodeDecision,
      maintenance: value.maintenance === true,
      armed: value.armed === true,
      confirmed: value.confirmed === true,
      proof,
      shutdown: shutdownIn(value.shutdown),
      unguarded: value.unguarded === true,
      ...(value.unguarded === true && isBoot(value.restart) && { restart: bootId(value.restart) }),
      ...(value.unguarded === true && isSoleMark(value.sole) && { sole: value.sole }),
      ...(value.unwitnessed === true && { unwitnessed: true }),
      ...(isBoot(value.boot) && { boot: bootId(value.boot) }),
      ...(value.transfersGuests === true && { transfersGuests: true }),
      ...(value.listsGuests === true && { listsGuests: true }),
      why: reasonIn(value.why),
    });
  }
  for (const [key, value] of pausing(serviceList)) {
    const { node, target, tried, state } = value;
    if (!isResourceId(key) || !STATES.includes(String(state))) return null;
    if ((node !== null && !isNode(node)) || (target !== null && !isNode(target))) return null;
    if (!Array.isArray(tried) || !tried.every(isNode)) return null;
    if (value.instances !== undefined) {
      const instances = instancesIn(value.instances);
      if (instances === null) return null;
      services.set(key, { ...UNASSIGNED, why: reasonIn(value.why), instances });
      continue;
    }
    const barred = Array.isArray(value.barred) ? value.barred.filter(isNode).map(nodeId) : [];
    services.set(key, {
      state: state as ServiceState,
      node: node === null ? null : nodeId(node),
      target: target === null ? null : nodeId(target),
      home: isNode(value.home) ? nodeId(value.home) : null,
      ...(isCount(value.live) && { live: value.live }),
      ...(isCount(value.transfer) && { transfer: value.transfer }),
      ...(value.covered === true && { covered: true }),
      ...(isNode(value.listedOn) && { listedOn: nodeId(value.listedOn) }),
      tried: tried.map((each) => nodeId(each)),
      ...(barred.length > 0 && { barred }),
      ...((isCount(value.ending) || value.ending === "release") && { ending: value.ending }),
      why: reasonIn(value.why),
    });
  }
  return { nodes, services };
}

function instancesIn(list: unknown): Instance[] | null {
  if (!Array.isArray(list) || !list.every(isObject)) return null;
  const instances = new Map<number, Instance>();
  for (const { node, state: word, failures, why } of list) {
    const state = INSTANCE_STATES.find((each) => each === word);
    if (!isNode(node) || state === undefined || instances.has(node)) return null;
    const counted = isCount(failures) && { failures };
    instances.set(node, { node: nodeId(node), state, ...counted, why: reasonIn(why) });
  }
  return [...instances.values()];
}

function shutdownIn(value: unknown): NodeEntry["shutdown"] {
  if (!isObject(value) || (value.how !== "freeze" && value.how !== "migrate")) return null;
  const { how, boot } = value;
  if (!isBoot(boot)) return null;
  return { how, boot: bootId(boot), ...(value.reboot === true && { reboot: true }) };
}

/**
 * Parses the explanation of a decision from untrusted JSON; returns null if it is invalid, or comes
 * from a newer version of pentad.
 */
function reasonIn(value: unknown): Reason | null {
  if (!isObject(value) || !isObject(value.args)) return null;
  const { code } = value;
  if (typeof code !== "string" || !isReasonCode(code)) return null;
  const args: Record<string, string | number> = {};
  for (const [key, each] of Object.entries(value.args)) {
    if (typeof each === "string" || typeof each === "number") args[key] = each;
  }
  return { code, args };
}

function isSoleMark(value: unknown): value is NonNullable<NodeEntry["sole"]> {
  return value === "granted" || value === "revoked";
}

function isBoot(value: unknown): value is string {
  return typeof value === "string" && /^[0-9a-f]{16}$/.test(value);
}

function isNode(value: unknown): value is number {
  return Number.isInteger(value) && Number(value) >= 1 && Number(value) <= NODE_ID_MAX;
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}

function isProof(value: unknown): value is DeathProof {
  return typeof value === "string" && Object.hasOwn(PROOFS, value);
}

/**
 * Returns the entries of `value` if it is an object whose values are all objects; otherwise null.
 */
function entriesOf(value: unknown): [string, Record<string, unknown>][] | null {
  if (!isObject(value)) return null;
  const entries: [string, Record<string, unknown>][] = [];
  for (const [key, each] of pausing(Object.entries(value))) {
    if (!isObject(each)) return null;
    entries.push([key, each]);
  }
  return entries;
}

function parseJson(text: string): Record<string, unknown> | null {
  try {
    const value: unknown = JSON.parse(text);
    return isObject(value) ? value : null;
  } catch {
    return null;
  }
}
