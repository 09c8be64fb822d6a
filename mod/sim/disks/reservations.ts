/**
 * Persistent reservations of one simulated disk (SPC-4, 5.14): which hosts are registered, which
 * one holds the reservation, and what each command changes. Written independently of
 * `host/linux/disk/fake_lun_state.ts` on purpose: the contract tests require the same behaviour of
 * both.
 *
 * A *nexus* is the sender of a command as the target sees it: one open handle of a host or, without
 * the option `diskOwnNexuses`, all open handles of the host. Its registration remains when the
 * handle is closed.
 *
 * @module
 */
import type {
  DiskFailure,
  PreemptRequest,
  Registration,
  ReservationCommand,
  ReservationState,
  ReservationType,
} from "../../host/ports.ts";

/** Identifies a nexus: one open handle to a disk, or all open handles of one host; never reused. */
export type Nexus = number;

const KEY = /^[0-9a-f]{16}$/;
const NO_KEY = "0".repeat(16);
/** Supported reservation types: those with one holder, and "write exclusive, all registrants". */
const KNOWN: readonly ReservationType[] = [1, 3, 5, 6, 7];
/** The type "write exclusive, all registrants": every registered nexus holds the reservation. */
const ALL = 7;

/**
 * How a target deviates from the SCSI standard. `counts` is the amount by which each registration
 * increases the generation counter. `spares` is true if a PREEMPT sent by the holder of the
 * reservation removes no registration.
 */
export interface Habits {
  readonly counts: number;
  readonly spares: boolean;
}

/** The registrations and the reservation in a snapshot of a witness. */
export interface ReservationCopy {
  readonly keys: ReadonlyMap<Nexus, string>;
  readonly generation: number;
  readonly holder: Nexus | null;
  readonly type: ReservationType | null;
}

/** The reservation state of one disk. Methods that carry out a command return null for success. */
export class Reservations {
  readonly #keys = new Map<Nexus, string>();
  #generation = 0;
  /**
   * The nexus that holds the reservation (for type 7, one of the holders); null if there is none.
   */
  #holder: Nexus | null = null;
  #type: ReservationType | null = null;
  readonly #habits: Habits;

  constructor(habits: Habits = { counts: 1, spares: false }) {
    this.#habits = habits;
  }

  /** Carries out any reservation command that a nexus sends. */
  command(nexus: Nexus, ask: ReservationCommand): DiskFailure | null {
    switch (ask.kind) {
      case "register": {
        const { key, old } = ask;
        if (ask.allTargetPorts || ask.initiatorPorts.length > 0) return NO_PORTS;
        const now = this.#keys.get(nexus) ?? NO_KEY;
        if (old !== null && old !== now) return NOT_REGISTERED;
        if (key !== NO_KEY) return this.register(nexus, key);
        return now === NO_KEY ? null : this.unregister(nexus, now);
      }
      case "reserve":
        return this.reserve(nexus, ask.key, ask.type);
      case "release":
        return this.#release(nexus, ask);
      case "preempt":
        return this.preempt(nexus, ask);
      case "clear":
        if (this.#keys.get(nexus) !== ask.key) return NOT_REGISTERED;
        this.#keys.clear();
        this.#holder = null;
        this.#type = null;
        this.#bump();
        return null;
    }
  }

  /** Carries out REGISTER AND IGNORE EXISTING KEY. */
  register(nexus: Nexus, key: string): DiskFailure | null {
    if (!KEY.test(key) || key === NO_KEY) {
      return { failure: "io", detail: `"${key}" is not a reservation key` };
    }
    this.#keys.delete(nexus);
    this.#keys.set(nexus, key);
    this.#bump(this.#habits.counts);
    return null;
  }

  /** Carries out REGISTER, which fails unless `old` is the nexus's current key. */
  replace(
    nexus: Nexus,
    { old, key }: { readonly old: string; readonly key: string },
  ): DiskFailure | null {
    return this.#keys.get(nexus) === old ? this.register(nexus, key) : NOT_REGISTERED;
  }

  /** Carries out REGISTER with a new key of zero, which removes the registration. */
  unregister(nexus: Nexus, key: string): DiskFailure | null {
    if (this.#keys.get(nexus) !== key) return NOT_REGISTERED;
    this.#remove(nexus);
    this.#bump();
    return null;
  }

  /** Carries out RESERVE, which does not increment the PRGENERATION counter. */
  reserve(nexus: Nexus, key: string, type: ReservationType): DiskFailure | null {
    if (this.#keys.get(nexus) !== key) return NOT_REGISTERED;
    if (!KNOWN.includes(type)) return UNSUPPORTED;
    if (this.#holder === null) {
      this.#holder = nexus;
      this.#type = type;
    }
    return this.#holds(nexus) && this.#type === type ? null : HELD;
  }

  /** Returns the nexuses (host-to-target connections) that are registered with `key`. */
  nexusesOf(key: string): readonly Nexus[] {
    return [...this.#keys].filter(([, each]) => each === key).map(([nexus]) => nexus);
  }

  /**
   * Carries out PREEMPT, with or without ABORT. `SimDisk` keeps track of the commands that the
   * target had already accepted from the preempted nexuses.
   */
  preempt(nexus: Nexus, ask: PreemptRequest): DiskFailure | null {
    if (this.#keys.get(nexus) !== ask.key) return NOT_REGISTERED;
    if (!KNOWN.includes(ask.type)) return UNSUPPORTED;
    if (this.#habits.spares && this.#type !== ALL && this.#holder === nexus) {
      this.#type = ask.type;
      this.#bump();
      return null;
    }
    const victims = this.nexusesOf(ask.victim);
    if (victims.length === 0) return NO_VICTIM;
    const held = this.#type !== ALL && this.#holder !== null && victims.includes(this.#holder);
    for (const each of victims) if (each !== nexus) this.#remove(each);
    if (held) {
      this.#holder = nexus;
      this.#type = ask.type;
    }
    this.#bump();
    return null;
  }

  /** True if the reservation allows `nexus` to read or write now (SPC-4, table 48). */
  allows(nexus: Nexus, access: "read" | "write"): boolean {
    if (this.#type === null || this.#holder === nexus) return true;
    if (access === "read" && [1, 5, ALL].includes(this.#type)) return true;
    return this.#type >= 5 && this.#keys.has(nexus);
  }

  /** True if any nexus for which `isTheirs` is true may write. */
  allowsAny(isTheirs: (nexus: Nexus) => boolean): boolean {
    return this.#type === null ||
      [...this.#keys.keys()].some((nexus) => isTheirs(nexus) && this.allows(nexus, "write"));
  }

  /**
   * Removes all registrations and the reservation, as CLEAR does. If `power` is true, the cause is
   * not CLEAR but a power loss on a target that does not persist them (no APTPL).
   */
  wipe({ power }: { readonly power: boolean }): void {
    this.#keys.clear();
    this.#holder = null;
    this.#type = null;
    if (power) this.#generation = 0;
    else this.#bump();
  }

  /** Returns all registrations and the reservation, for a backup. */
  copy(): ReservationCopy {
    return {
      keys: new Map(this.#keys),
      generation: this.#generation,
      holder: this.#holder,
      type: this.#type,
    };
  }

  /** Restores the registrations and the reservation from a backup. */
  restore({ keys, generation, holder, type }: ReservationCopy): void {
    this.#keys.clear();
    for (const [nexus, key] of keys) this.#keys.set(nexus, key);
    this.#generation = generation;
    this.#holder = holder;
    this.#type = type;
  }

  /** What READ KEYS and READ RESERVATION report. */
  report(): ReservationState {
    return {
      generation: this.#generation,
      keys: [...this.#keys.values()],
      holder: this.#type === ALL
        ? NO_KEY
        : this.#holder === null
        ? null
        : this.#keys.get(this.#holder) ?? null,
      type: this.#type,
    };
  }

  /** What READ FULL STATUS reports; each initiator port is named after its nexus. */
  registrations(): Registration[] {
    return [...this.#keys].map(([nexus, key]) => ({
      key,
      allTargetPorts: false,
      holds: this.#holds(nexus) ? this.#type : null,
      targetPort: 1,
      initiatorPort: `nexus ${nexus}`,
    }));
  }

  /**
   * Carries out RELEASE, which does nothing for a registrant that does not hold the reservation.
   */
  #release(
    nexus: Nexus,
    ask: { readonly key: string; readonly type: ReservationType },
  ): DiskFailure | null {
    if (this.#keys.get(nexus) !== ask.key) return NOT_REGISTERED;
    if (!this.#holds(nexus)) return null;
    if (this.#type !== ask.type) return HELD;
    this.#holder = null;
    this.#type = null;
    return null;
  }

  #holds(nexus: Nexus): boolean {
    return this.#type === ALL ? this.#keys.has(nexus) : this.#holder === nexus;
  }

  /**
   * Removes a registration. The reservation ends when its holder is removed or, for type 7, when
   * the last registrant is removed.
   */
  #remove(nexus: Nexus): void {
    this.#keys.delete(nexus);
    if (this.#holder !== nexus) return;
    const [heir] = this.#keys.keys();
    if (this.#type === ALL && heir !== undefined) {
      this.#holder = heir;
      return;
    }
    this.#holder = null;
    this.#type = null;
  }

  /** Increases PRGENERATION, a 32-bit counter that wraps around. */
  #bump(by = 1): void {
    this.#generation = (this.#generation + by) >>> 0;
  }
}

const NOT_REGISTERED: DiskFailure = {
  failure: "conflict",
  detail: "Not registered with this key",
};
const HELD: DiskFailure = { failure: "conflict", detail: "Another reservation is held" };
const NO_VICTIM: DiskFailure = { failure: "conflict", detail: "The victim is not registered" };
const NO_PORTS: DiskFailure = { failure: "unsupported", detail: "Ports are not simulated" };
const UNSUPPORTED: DiskFailure = {
  failure: "unsupported",
  detail: "Exclusive access for all registrants is not simulated",
};
