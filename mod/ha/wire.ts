/**
 * What each node reports about its resources over the peer channel to every member, including the
 * manager.
 *
 * @module
 */
import { isResourceId, type ResourceId } from "../base/id.ts";
import {
  choice,
  decode,
  encode,
  hex,
  type Infer,
  list,
  struct,
  text,
  u64,
  u8,
} from "../base/codec/schema.ts";
import { RESOURCES_MAX } from "./files/resources.ts";

const VERSION = 1;

/** State of a resource on one node. `invalid`: it failed, and would fail on every node. */
export const LOCAL_STATES = [
  "starting",
  "running",
  "stopping",
  "stopped",
  "failed",
  "stuck",
  "invalid",
] as const;
export type LocalState = typeof LOCAL_STATES[number];

export const REPORT = struct({
  version: u8,
  boot: hex(8),
  /** Version of `ha/manager_status` that this node has applied. */
  status: u64,
  /**
   * Progress of the node's shutdown. `begun`: it is shutting down and accepts no more resources.
   * `over`: no resource runs on it any more.
   */
  departure: choice(["none", "over", "begun"]),
  /**
   * State of the node's watchdog. `opening`: not known yet, and the node starts nothing until it
   * is. `disarmed`: the node believes that HA is disarmed.
   */
  watchdog: choice(["armed", "none", "opening", "disarmed"]),
  services: list(
    struct({ id: text(100), state: choice(LOCAL_STATES), why: text(300) }),
    RESOURCES_MAX,
  ),
});

/**
 * A node's report about itself and its resources. A resource that the report does not name does not
 * run there.
 */
export type Report = Infer<typeof REPORT>;

/** Encodes a node's report about itself and its resources. */
export function encodeReport(report: Omit<Report, "version">): Uint8Array {
  return encode(REPORT, { version: VERSION, ...report });
}

/** Decodes a node's report from untrusted bytes; returns null if it is invalid. */
export function decodeReport(input: Uint8Array): Report | null {
  const report = decode(REPORT, input);
  if (report === null || report.version !== VERSION) return null;
  return report.services.every((each) => isResourceId(each.id)) ? report : null;
}

/**
 * First byte of a node's failure message. It differs from the first byte of the other messages
 * between HA cores, so that they can be told apart.
 */
const FAILURE_VERSION = 3;

export const FAILURE = struct({
  version: u8,
  boot: hex(8),
  /** Code of the problem that caused the node to fail. */
  code: text(64),
});

/**
 * A node's last message about itself: it has failed, and does nothing until an administrator has
 * removed the cause. The message is informational only, and versions that do not support it ignore
 * it.
 */
export type Failure = Infer<typeof FAILURE>;

/** Encodes a node's failure message. */
export function encodeFailure(failure: Omit<Failure, "version">): Uint8Array {
  return encode(FAILURE, { version: FAILURE_VERSION, ...failure });
}

/**
 * Decodes a node's failure message from untrusted bytes; returns null if it is invalid.
 */
export function decodeFailure(input: Uint8Array): Failure | null {
  return input[0] === FAILURE_VERSION ? decode(FAILURE, input) : null;
}

type Told = { readonly state: LocalState; readonly why: string };
export const STOPPED: Told = { state: "stopped", why: "" };
const BY_ID = new WeakMap<Pick<Report, "services">, ReadonlyMap<string, Told>>();

/**
 * Returns what a report says about one resource; a resource that is not listed counts as stopped.
 */
export function stateIn(report: Pick<Report, "services">, id: ResourceId): Told {
  return toldIn(report, id) ?? STOPPED;
}

/**
 * Like {@link stateIn}, but returns undefined if the report does not name the resource.
 */
export function toldIn(report: Pick<Report, "services">, id: ResourceId): Told | undefined {
  let told = BY_ID.get(report);
  if (told === undefined) {
    told = new Map(report.services.map((each) => [each.id, each]));
    BY_ID.set(report, told);
  }
  return told.get(id);
}
