/**
 * Persistent reservations as a value: which nexuses are registered, which one holds the
 * reservation, and how each command changes that. The semantics are those of SPC-4 chapter 5.14
 * (persistent reservations), as observed on a Linux target; `fake_lun.ts` stores the value in a
 * file.
 *
 * A *nexus* is one initiator's session with the target; a registration belongs to it. Functions
 * return the new state, or a failure that leaves the state unchanged.
 *
 * @module
 */
import type {
  DiskFailure,
  PreemptRequest,
  Registration as Registered,
  ReservationCommand,
  ReservationState,
  ReservationType,
} from "../../ports.ts";
import { REGISTRATIONS_MAX } from "../../scsi/reply.ts";

/** Maximum length of a state file; a longer one is malformed. */
export const STATE_BYTES_MAX = 64 * 1024;

/** The reservation key that one SCSI I_T nexus (initiator session) has registered. */
export interface Registration {
  /** Id of the nexus: 16 hex digits. */
  readonly nexus: string;
  /** Reservation key: 16 hex digits. */
  readonly key: string;
}

/** Ways in which real storage targets deviate from the SCSI standard for reservations. */
export interface Habits {
  /**
   * The amount by which PRGENERATION increases for each registration that READ KEYS lists. 3PAR and
   * Clariion share one registration between two of their ports: a host with four paths registers
   * four times, and two registrations are listed.
   */
  readonly counts: number;
  /**
   * True if a PREEMPT by the reservation holder only changes the reservation type and removes no
   * registration, as with the Linux target for NVMe.
   */
  readonly spares: boolean;
}

/** The behaviour of a storage target that follows the SCSI standard exactly. */
export const STANDARD: Habits = { counts: 1, spares: false };

/** What a target remembers about its reservations; with APTPL, even across its restarts. */
export interface LunState {
  readonly generation: number;
  readonly registrations: readonly Registration[];
  /**
   * The nexus that holds the reservation; null if there is none. With the "all registrants"
   * reservation types (7 and 8), every registered nexus holds it.
   */
  readonly holder: string | null;
  readonly type: ReservationType | null;
}

/** The state of a target without registrations. */
export const FRESH: LunState = { generation: 0, registrations: [], holder: null, type: null };

const NO_KEY = "0".repeat(16);
const NOT_REGISTERED: DiskFailure = {
  failure: "conflict",
  detail: "Not registered with this key",
};

/** The result of a command: the new state, or why it failed. */
export type Transition = LunState | DiskFailure;

/** Carries out a reservation command that was sent by `nexus`. */
export function apply(
  state: LunState,
  nexus: string,
  ask: ReservationCommand,
  habits: Habits = STANDARD,
): Transition {
  switch (ask.kind) {
    case "register":
      if (ask.allTargetPorts || ask.initiatorPorts.length > 0) {
        return { failure: "unsupported", detail: "A file has no ports" };
      }
      if (ask.old !== null && ask.old !== (keyOf(state, nexus) ?? NO_KEY)) return NOT_REGISTERED;
      if (ask.key !== NO_KEY) return register(state, nexus, ask.key, habits);
      // A nexus that is not registered has no registration to remove.
      return keyOf(state, nexus) === null ? state : remove(state, nexus);
    case "reserve":
      return reserve(state, nexus, ask);
    case "release":
      return release(state, nexus, ask);
    case "clear":
      if (keyOf(state, nexus) !== ask.key) return NOT_REGISTERED;
      return bump({ ...FRESH, generation: state.generation });
    case "preempt":
      return preempt(state, nexus, ask, habits);
  }
}

/** Carries out REGISTER AND IGNORE EXISTING KEY. */
export function register(
  state: LunState,
  nexus: string,
  key: string,
  { counts }: Habits = STANDARD,
): Transition {
  if (!isKey(key)) return malformed(key);
  const others = state.registrations.filter((each) => each.nexus !== nexus);
  if (others.length >= REGISTRATIONS_MAX) {
    return { failure: "io", detail: "There are no registration resources left" };
  }
  return bump({ ...state, registrations: [...others, { nexus, key }] }, counts);
}

/** Carries out REGISTER with the nexus's own key and no new one, which removes the registration. */
export function unregister(state: LunState, nexus: string, key: string): Transition {
  return keyOf(state, nexus) === key ? remove(state, nexus) : NOT_REGISTERED;
}

function remove(state: LunState, nexus: string): LunState {
  const registrations = state.registrations.filter((each) => each.nexus !== nexus);
  return bump(afterRemoval({ ...state, registrations }));
}

/** Carries out RESERVE. */
export function reserve(
  state: LunState,
  nexus: string,
  ask: { readonly key: string; readonly type: ReservationType },
): Transition {
  if (keyOf(state, nexus) !== ask.key) return NOT_REGISTERED;
  if (state.holder === null) return { ...state, holder: nexus, type: ask.type };
  const holds = state.holder === nexus || isAllRegistrants(state.type);
  return holds && state.type === ask.type ? state : conflict("Another reservation is held");
}

/** Carries out RELEASE, which does nothing for a registrant that does not hold the reservation. */
function release(
  state: LunState,
  nexus: string,
  ask: { readonly key: string; readonly type: ReservationType },
): Transition {
  if (keyOf(state, nexus) !== ask.key) return NOT_REGISTERED;
  const holds = state.holder === nexus || isAllRegistrants(state.type);
  if (state.holder === null || !holds) return state;
  if (state.type !== ask.type) return conflict("The reservation has a different type");
  return { ...state, holder: null, type: null };
}

/** Carries out PREEMPT or PREEMPT AND ABORT, which change the registrations in the same way. */
export function preempt(
  state: LunState,
  nexus: string,
  ask: PreemptRequest,
  { spares }: Habits = STANDARD,
): Transition {
  if (keyOf(state, nexus) !== ask.key) return NOT_REGISTERED;
  if (spares && state.holder === nexus && !isAllRegistrants(state.type)) {
    return bump({ ...state, type: ask.type });
  }
  const everyone = isAllRegistrants(state.type) && ask.victim === NO_KEY;
  const hit = state.registrations.filter(({ key }) => everyone || key === ask.victim);
  if (hit.length === 0) return conflict("The victim is not registered");
  const registrations = state.registrations.filter((each) =>
    each.nexus === nexus || !hit.includes(each)
  );
  // The preempting nexus takes over the reservation if it removed the holder. A reservation that
  // all registrants hold is taken over only if all of them were preempted.
  const held = everyone ||
    (!isAllRegistrants(state.type) && hit.some((each) => each.nexus === state.holder));
  const taken = held ? { holder: nexus, type: ask.type } : {};
  return bump(afterRemoval({ ...state, registrations, ...taken }));
}

/** True if the reservation allows `nexus` to read or to write, depending on `access`. */
export function allows(state: LunState, nexus: string, access: "read" | "write"): boolean {
  if (state.holder === null || state.type === null || state.holder === nexus) return true;
  if (access === "read" && (state.type === 1 || state.type === 5 || state.type === 7)) return true;
  return state.type >= 5 && keyOf(state, nexus) !== null;
}

/** Returns the response to READ KEYS and READ RESERVATION. */
export function report(state: LunState): ReservationState {
  const holder = state.holder === null ? null : keyOf(state, state.holder);
  return {
    generation: state.generation,
    keys: state.registrations.map(({ key }) => key),
    holder: isAllRegistrants(state.type) ? NO_KEY : holder,
    type: state.type,
  };
}

/** Returns the response to READ FULL STATUS, with the nexus as the name of the initiator port. */
export function registrations(state: LunState): Registered[] {
  return state.registrations.map(({ nexus, key }) => ({
    key,
    allTargetPorts: false,
    holds: state.holder === nexus || isAllRegistrants(state.type) ? state.type : null,
    targetPort: 1,
    initiatorPort: nexus,
  }));
}

/** Serialises the reservation state for storage in its file. */
export function printState(state: LunState): string {
  return JSON.stringify({ format: "pentad.reservations/1", ...state }) + "\n";
}

/** Parses the output of {@link printState}; returns null for any other input. */
export function parseState(text: string): LunState | null {
  if (text.length > STATE_BYTES_MAX) return null;
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return null;
  }
  if (typeof value !== "object" || value === null) return null;
  const { format, generation, registrations, holder, type } = value as Record<string, unknown>;
  if (format !== "pentad.reservations/1") return null;
  if (!Number.isInteger(generation) || Number(generation) < 0 || Number(generation) > 0xffffffff) {
    return null;
  }
  if (!Array.isArray(registrations) || registrations.length > REGISTRATIONS_MAX) return null;
  const list: Registration[] = [];
  for (const each of registrations as unknown[]) {
    const { nexus, key } = (each ?? {}) as Record<string, unknown>;
    if (!isKey(nexus) || !isKey(key)) return null;
    list.push({ nexus, key });
  }
  if (new Set(list.map(({ nexus }) => nexus)).size !== list.length) return null;
  if (holder === null && type === null) {
    return { generation: Number(generation), registrations: list, holder, type };
  }
  if (!isType(type) || !list.some(({ nexus }) => nexus === holder)) return null;
  return { generation: Number(generation), registrations: list, holder: String(holder), type };
}

/** Returns the key with which a nexus is registered; null if it is not registered. */
function keyOf(state: LunState, nexus: string): string | null {
  return state.registrations.find((each) => each.nexus === nexus)?.key ?? null;
}

/**
 * Releases the reservation if its holder was removed. A reservation that all registrants hold ends
 * only when the last registrant is removed.
 */
function afterRemoval(state: LunState): LunState {
  if (state.holder === null || keyOf(state, state.holder) !== null) return state;
  const heir = isAllRegistrants(state.type) ? state.registrations[0] : undefined;
  return heir === undefined
    ? { ...state, holder: null, type: null }
    : { ...state, holder: heir.nexus };
}

/** Increments PRGENERATION, which has 32 bits and wraps. */
function bump(state: LunState, by = 1): LunState {
  return { ...state, generation: (state.generation + by) >>> 0 };
}

function isAllRegistrants(type: ReservationType | null): boolean {
  return type === 7 || type === 8;
}

function isKey(value: unknown): value is string {
  return typeof value === "string" && /^[0-9a-f]{16}$/.test(value) && !/^0+$/.test(value);
}

function isType(value: unknown): value is ReservationType {
  return [1, 3, 5, 6, 7, 8].some((type) => type === value);
}

function conflict(detail: string): DiskFailure {
  return { failure: "conflict", detail };
}

function malformed(key: string): DiskFailure {
  return { failure: "io", detail: `"${key}" is not a reservation key` };
}
