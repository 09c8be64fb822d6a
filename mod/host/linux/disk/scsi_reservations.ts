/**
 * Reservations on a SCSI disk, over all the paths that lead to it.
 *
 * A registration belongs to a path. So REGISTER is sent over every path; otherwise the node would
 * lose access when its multipath driver switches to another one. RELEASE is sent over every path,
 * too, because it has an effect only over the path that holds the reservation. Every other command
 * is sent over one path: a command whose response was lost may have been executed, and a second
 * PREEMPT would be told that its victim is gone. Only after a conflict, which proves that the
 * command was not executed, is the next path tried.
 *
 * A path that has recovered is registered the next time the registrations are read. Some arrays
 * (3PAR, Clariion) have failover pairs of ports that share a single registration: registering over
 * one port replaces the registration over the other.
 *
 * A node that was preempted must not register again without noticing. So after any path has
 * reported a preemption, REGISTER is refused as a conflict until the registrations have been read.
 *
 * @module
 */
import type { DiskFailure, DiskReport, ReservationCommand, ReservationState } from "../../ports.ts";
import {
  compareAndWrite,
  inquiry,
  NO_KEY,
  persistentReserveOut,
  type PrOut,
  readCapacity,
  type ScsiCommand,
  writeNothing,
} from "../../scsi/command.ts";
import {
  type Capacity,
  decodeCapacity,
  decodeCompareBlocks,
  decodeIdentification,
  decodeInquiry,
  PAGE,
} from "../../scsi/identity.ts";
import { failureOf, isAstray, type Outcome } from "../../scsi/outcome.ts";
import { SENSE_KEY } from "../../scsi/sense.ts";
import { decodeFullStatus, neverAborts } from "../../scsi/reply.ts";
import { iscsiTransportId } from "../../scsi/transport_id.ts";
import { damaged, type OpenScsi, type Reach, ScsiPath, type Snapshot } from "./scsi_path.ts";
import { isFailure, type ReservationWay } from "./worker_disk.ts";

type Register = Extract<ReservationCommand, { kind: "register" }>;
type Flags = Pick<PrOut, "persist" | "allTargetPorts" | "initiatorPorts">;

/**
 * Maximum number of attempts to register a path that has recovered: other nodes may register or
 * preempt at the same time.
 */
const JOINS_MAX = 4;

/** Options for {@link ScsiWay.open}. */
export interface ScsiWayOptions {
  /**
   * For a disk whose paths can change, returns the current paths. Called whenever the disk's
   * registrations are read.
   */
  readonly list?: () => readonly string[];
  readonly openFile?: OpenScsi;
}

/** Reservations on one SCSI disk. Every method blocks. */
export class ScsiWay implements ReservationWay {
  readonly #options: ScsiWayOptions;
  #paths: readonly ScsiPath[];
  /** The key under which we are registered, as far as we know; null if there is none. */
  #key: string | null = null;
  /** The options with which our key was registered. */
  #flags: Flags = {};
  /**
   * Whether the target aborts the victim's commands on PREEMPT AND ABORT; null until the target has
   * been queried.
   */
  #honest: boolean | null = null;

  private constructor(paths: readonly ScsiPath[], options: ScsiWayOptions) {
    this.#paths = paths;
    this.#options = options;
  }

  /**
   * Opens all paths to a disk. Paths that have disappeared are skipped, unless none is left.
   */
  static open(names: readonly string[], options: ScsiWayOptions = {}): ScsiWay | DiskFailure {
    const paths: ScsiPath[] = [];
    let gone: DiskFailure | null = null;
    for (const name of names) {
      const path = ScsiPath.open(name, options.openFile);
      if (!isFailure(path)) paths.push(path);
      else if (path.failure === "absent" || path.failure === "io") gone ??= path;
      else {
        for (const each of paths) each.close();
        return path;
      }
    }
    return paths.length === 0 && gone !== null ? gone : new ScsiWay(paths, options);
  }

  command(command: ReservationCommand): DiskFailure | null {
    switch (command.kind) {
      case "register":
        return this.#register(command);
      case "release":
        return this.#release({ action: "release", key: command.key, type: command.type });
      case "reserve":
        return this.#once({ action: "reserve", key: command.key, type: command.type });
      case "clear":
        return this.#once({ action: "clear", key: command.key });
      case "preempt": {
        const { key, victim, type, abort = true } = command;
        const refusal = abort ? this.#whyNoAbort() : null;
        if (refusal !== null) return refusal;
        const action = abort ? "preemptAndAbort" : "preempt";
        return this.#once({ action, key, actionKey: victim, type });
      }
    }
  }

  readReservations(): ReservationState | DiskFailure {
    const look = this.#look();
    return isFailure(look) ? look : look.snapshot.state;
  }

  inspect(): DiskReport | DiskFailure {
    const look = this.#look();
    if (isFailure(look)) return look;
    const { path, snapshot } = look;
    const capabilities = path.capabilities();
    if (isFailure(capabilities)) return capabilities;
    const full = path.ask("fullStatus");
    if (isFailure(full) && full.failure !== "unsupported") return full;
    const registrations = isFailure(full) ? null : decodeFullStatus(full);
    if (!isFailure(full) && registrations === null) return damaged("READ FULL STATUS", full);
    return {
      ...identify(path),
      through: "SG_IO",
      paths: this.#paths.map(({ name }) => name),
      state: snapshot.state,
      capabilities: capabilities?.value ?? null,
      registrations: registrations?.entries ?? null,
      raw: {
        keys: snapshot.keys,
        reservation: snapshot.reservation,
        capabilities: capabilities === null ? null : capabilities.raw,
        fullStatus: isFailure(full) ? null : full,
      },
    };
  }

  /**
   * Tests whether this host is allowed to write to the disk. Sends a COMPARE AND WRITE that uses
   * the same random block as the expected and the new data: it changes nothing, whatever is on the
   * disk, but the target treats it as a write. A target without this command gets a zero-length
   * WRITE. Some targets, such as LIO, accept that without checking the reservation, so only a
   * reservation conflict is conclusive.
   */
  tryWrite(): DiskFailure | null {
    const path = this.#answering();
    if (isFailure(path)) return path;
    const size = readCapacity();
    const told = path.run(size);
    // The Linux target (LIO) refuses even READ CAPACITY to a nexus without read access. Such a
    // nexus has no write access either.
    if (told.end !== "good") return onPath(path, told, size.name);
    const capacity = decodeCapacity(told.data);
    if (capacity === null) return damaged(size.name, told.data);
    const expected = crypto.getRandomValues(new Uint8Array(capacity.blockBytes));
    const compare = compareAndWrite({ block: 0, blocks: 1 }, { expected, fresh: expected });
    const compared = path.run(compare);
    if (compared.end === "good") return null;
    if (compared.end === "sense" && compared.sense.key === SENSE_KEY.miscompare) return null;
    const failure = onPath(path, compared, compare.name);
    if (failure.failure !== "unsupported") return failure;
    const nothing = writeNothing();
    const written = path.run(nothing);
    return written.end === "good" ? null : onPath(path, written, nothing.name);
  }

  close(): void {
    for (const path of this.#paths) path.close();
  }

  /**
   * Clears pending unit attentions on every path, then reads the registrations. If we are
   * registered, paths that have recovered are registered, too, because writes over them would be
   * refused.
   */
  #look(): { readonly path: ScsiPath; readonly snapshot: Snapshot } | DiskFailure {
    this.#refresh();
    const reaches = new Map(this.#paths.map((each) => [each, each.reach()]));
    const path = this.#best((each) => reaches.get(each) ?? "nowhere");
    if (isFailure(path)) return path;
    const snapshot = path.snapshot();
    if (isFailure(snapshot)) return snapshot;
    for (const each of this.#paths) each.looked();
    const key = this.#paths.find((each) => each.key !== null)?.key ?? null;
    if (key === null) return { path, snapshot };
    const bare = this.#paths.filter((each) => each.key !== key && reaches.get(each) === "unit");
    const joined = bare.length === 0 ? snapshot : this.#join(bare, key, { path, snapshot });
    if (isFailure(joined)) return joined;
    if (!joined.state.keys.includes(key)) { for (const each of this.#paths) each.key = null; }
    return { path, snapshot: joined };
  }

  /** Opens new paths, and closes those that are gone. */
  #refresh(): void {
    const names = this.#options.list?.() ?? [];
    const known = this.#paths.map(({ name }) => name);
    if (names.length === 0 || names.join() === known.join()) return;
    const kept = this.#paths.filter(({ name }) => names.includes(name));
    const opened = names.filter((name) => !known.includes(name)).flatMap((name) => {
      const path = ScsiPath.open(name, this.#options.openFile);
      return isFailure(path) ? [] : [path];
    });
    if (kept.length + opened.length === 0) return;
    for (const path of this.#paths) if (!kept.includes(path)) path.close();
    this.#paths = [...kept, ...opened];
  }

  #register(ask: Register): DiskFailure | null {
    const first = this.#answering();
    if (isFailure(first)) return first;
    if (ask.key !== NO_KEY && this.#paths.some(({ ejected }) => ejected)) return EJECTED;
    const flags = flagsOf(ask, first);
    if (isFailure(flags)) return flags;
    this.#flags = flags;
    const failure = ask.old === null ? this.#ignore(ask.key) : this.#replace(ask.old, ask.key);
    if (failure === null) this.#key = ask.key === NO_KEY ? null : ask.key;
    return failure;
  }

  /**
   * Registers `key` over every path, even if another key is registered there. A path that does not
   * work counts as a failure only if no path works, or if the registration is to be removed.
   */
  #ignore(key: string): DiskFailure | null {
    let lost: DiskFailure | null = null;
    let done = 0;
    for (const path of this.#paths) {
      const ask = { action: "registerAndIgnore", key: NO_KEY, actionKey: key } as const;
      const outcome = path.register({ ...ask, ...this.#flags });
      if (outcome.end === "good") done += 1;
      else if (!isLost(outcome)) return onPath(path, outcome, REGISTER);
      else lost ??= onPath(path, outcome, REGISTER);
    }
    return done === 0 || key === NO_KEY ? lost : null;
  }

  /**
   * Replaces the key `old`, which must still be registered over at least one path: this proves that
   * no other node has removed it. The new key is then also registered over any path that had none.
   */
  #replace(old: string, key: string): DiskFailure | null {
    const bare: ScsiPath[] = [];
    let refused: DiskFailure | null = null;
    let lost: DiskFailure | null = null;
    let done = 0;
    for (const path of this.#paths) {
      const ask = { action: "register", actionKey: key, ...this.#flags } as const;
      let outcome = path.register({ ...ask, key: old });
      // Two paths may share one registration. In that case, its key was already replaced over the
      // previous path.
      const shares = outcome.end === "conflict" && done > 0 && key !== old && key !== NO_KEY;
      if (shares) outcome = path.register({ ...ask, key });
      if (outcome.end === "good") done += 1;
      else if (outcome.end === "conflict") {
        bare.push(path);
        refused ??= onPath(path, outcome, REGISTER);
      } else if (isLost(outcome)) lost ??= onPath(path, outcome, REGISTER);
      else return onPath(path, outcome, REGISTER);
    }
    if (done === 0) return refused ?? lost;
    if (key === NO_KEY) return lost;
    if (bare.length === 0) return null;
    // An old key of zero means "only if not registered yet", so do not overwrite an existing key.
    if (old === NO_KEY) return refused;
    const path = this.#paths.find((each) => each.key === key);
    const snapshot = path?.snapshot();
    if (path === undefined || snapshot === undefined || isFailure(snapshot)) return refused;
    const joined = this.#join(bare, key, { path, snapshot });
    if (isFailure(joined)) return joined;
    return joined.state.keys.includes(key) ? null : EJECTED;
  }

  /**
   * Registers `key` over the paths that are not registered yet, when other paths already are. If
   * another node preempted us in the meantime, this would register us again without our noticing.
   * So the new registrations are kept only if PRGENERATION, the disk's counter of registration
   * changes, has increased by exactly the number of our own commands. Otherwise they are removed,
   * and the next read shows whether we were preempted.
   */
  #join(
    bare: readonly ScsiPath[],
    key: string,
    { path, snapshot }: { readonly path: ScsiPath; readonly snapshot: Snapshot },
  ): Snapshot | DiskFailure {
    const counted = () => bare.reduce((sum, { registrations }) => sum + registrations, 0);
    let before: Snapshot = snapshot;
    for (let tries = 0; tries < JOINS_MAX; tries++) {
      if (!before.state.keys.includes(key)) return before;
      const started = counted();
      for (const each of bare) {
        each.register({ action: "registerAndIgnore", key: NO_KEY, actionKey: key, ...this.#flags });
      }
      const after = path.snapshot();
      const rise = isFailure(after) ? 0 : after.state.generation - before.state.generation;
      if (!isFailure(after) && rise >>> 0 === counted() - started) return after;
      for (const each of bare) {
        if (each.key === key) each.register({ action: "register", key, actionKey: NO_KEY });
      }
      const again = path.snapshot();
      if (isFailure(again)) return again;
      before = again;
    }
    return before;
  }

  /**
   * Returns a failure if the target does not abort commands on PREEMPT AND ABORT, or does not
   * report whether it does. The result is cached, because it never changes.
   */
  #whyNoAbort(): DiskFailure | null {
    if (this.#honest === null) {
      const path = this.#answering();
      if (isFailure(path)) return path;
      const told = path.ask("capabilities");
      if (isFailure(told) && told.failure !== "unsupported") return told;
      this.#honest = isFailure(told) || !neverAborts(told);
    }
    return this.#honest ? null : ENDS_NOTHING;
  }

  /**
   * Sends RELEASE over every path. A path that is not registered or does not hold the reservation
   * has nothing to release.
   */
  #release(ask: PrOut): DiskFailure | null {
    const command = persistentReserveOut(ask);
    let failure: DiskFailure | null = null;
    let done = 0;
    for (const path of this.#paths) {
      const outcome = path.run(command);
      if (outcome.end === "good") done += 1;
      else failure ??= onPath(path, outcome, command.name);
    }
    return done === 0 ? failure : null;
  }

  /**
   * Sends a command over one path. Only after a conflict, which means that the command was not
   * executed, is it sent over the next path.
   */
  #once(ask: PrOut): DiskFailure | null {
    const command = persistentReserveOut(ask);
    const ours = this.#paths.filter(({ key }) => key !== null && key === this.#key);
    const others = this.#paths.filter((path) => !ours.includes(path));
    let conflict: DiskFailure | null = null;
    for (const path of [...ours, ...others]) {
      if (path.reach() !== "unit") continue;
      const outcome = path.run(command);
      if (outcome.end === "good") return null;
      const failure = onPath(path, outcome, command.name);
      if (failure.failure !== "conflict") return failure;
      conflict ??= failure;
    }
    if (conflict !== null) return conflict;
    const path = this.#answering();
    if (isFailure(path)) return path;
    const outcome = path.run(command);
    return outcome.end === "good" ? null : onPath(path, outcome, command.name);
  }

  #answering(): ScsiPath | DiskFailure {
    return this.#best((path) => path.reach());
  }

  /**
   * Returns the first path that leads to the disk or, failing that, the first one over which the
   * target responds.
   */
  #best(reachOf: (path: ScsiPath) => Reach): ScsiPath | DiskFailure {
    let spare: ScsiPath | null = null;
    for (const path of this.#paths) {
      const reach = reachOf(path);
      if (reach === "unit") return path;
      if (reach === "target") spare ??= path;
    }
    return spare ??
      { failure: "io", detail: `No working path to the disk (${this.#paths.length} tried)` };
  }
}

const REGISTER = "REGISTER";
const ENDS_NOTHING: DiskFailure = {
  failure: "unsupported",
  detail: "The target accepts PREEMPT AND ABORT, but does not abort the preempted node's commands",
};

/** True if the outcome shows that the path does not lead to the disk at the moment. */
function isLost(outcome: Outcome): boolean {
  return outcome.end === "lost" || isAstray(outcome);
}

const EJECTED: DiskFailure = {
  failure: "conflict",
  detail: "Registrations have been removed since pentad last read them",
};

function onPath(
  path: ScsiPath,
  outcome: Exclude<Outcome, { end: "good" }>,
  name: string,
): DiskFailure {
  const { failure, detail } = failureOf(outcome, name);
  return { failure, detail: `${detail} ("${path.name}")` };
}

/**
 * Translates registration options into SCSI flags; fails if the target does not support one of
 * them.
 */
function flagsOf(ask: Register, path: ScsiPath): Flags | DiskFailure {
  const told = path.capabilities();
  if (isFailure(told)) return told;
  const can = told?.value ?? null;
  if (ask.allTargetPorts && can?.allTargetPorts !== true) {
    return lacks("registrations through all target ports (ATP_C)");
  }
  if (ask.initiatorPorts.length > 0 && can?.initiatorPorts !== true) {
    return lacks("registrations for other initiator ports (SIP_C)");
  }
  if (ask.persist === true && can?.persist !== true) {
    return lacks("registrations that persist through power loss (PTPL_C)");
  }
  const ports: Uint8Array[] = [];
  for (const name of ask.initiatorPorts) {
    const id = iscsiTransportId(name);
    if (id === null) return { failure: "io", detail: `"${name}" is not an iSCSI name` };
    ports.push(id);
  }
  return {
    persist: ask.persist ?? can?.persist ?? false,
    allTargetPorts: ask.allTargetPorts,
    initiatorPorts: ports,
  };
}

function lacks(what: string): DiskFailure {
  return { failure: "unsupported", detail: `The target does not support ${what}` };
}

/** Returns what the disk reports about itself. Missing values are not a failure. */
function identify(path: ScsiPath): Pick<DiskReport, "name" | "model" | "compareBlocks"> {
  const about = decodeInquiry(read(path, inquiry(null)));
  const capacity = capacityOf(path);
  const size = capacity === null ? "" : `, ${capacity.blocks} blocks of ${capacity.blockBytes}`;
  return {
    name: decodeIdentification(pageOf(path, PAGE.identification)),
    model: about === null ? "" : `${about.vendor} ${about.product} ${about.revision}${size}`,
    compareBlocks: decodeCompareBlocks(pageOf(path, PAGE.blockLimits)) ?? 0,
  };
}

function pageOf(path: ScsiPath, page: number): Uint8Array {
  const answer = path.page(page);
  return isFailure(answer) ? new Uint8Array(0) : answer;
}

function capacityOf(path: ScsiPath): Capacity | null {
  return decodeCapacity(read(path, readCapacity()));
}

function read(path: ScsiPath, command: ScsiCommand): Uint8Array {
  const outcome = path.run(command);
  return outcome.end === "good" ? outcome.data : new Uint8Array(0);
}
