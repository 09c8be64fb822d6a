/**
 * The interfaces between pentad and the outside world. They use callbacks, never promises, because
 * a promise would schedule microtasks outside the simulator's control. `host/linux` and `sim` both
 * implement all of them; `tests/contract` runs the same tests against both.
 *
 * @module
 */
import type { WatchdogProof } from "../base/platform/watchdog_proof.ts";
import type { AddressPort } from "./address_port.ts";
import type { CheckPort } from "./check_port.ts";
import type { DatabasePort } from "./database_port.ts";
import type { DiskPort } from "./disk_port.ts";
import type { FencePort } from "./fence_port.ts";
import type { GatePort } from "./gate_port.ts";
import type { GuestPort } from "./guest_port.ts";
import type { InspectionPort } from "./inspection_port.ts";
import type { ResourceId } from "../base/id.ts";
import type { Instant, Millis } from "../base/time.ts";
import type { ProcessPort } from "./process_port.ts";
import type { TcpPort } from "./tcp_port.ts";
export type {
  AddressPort,
  AddressSpec,
  AddressState,
  ContainerAddress,
  LinkState,
  ProbeResult,
  Renewal,
} from "./address_port.ts";
export type {
  CheckPort,
  Probe,
  ProbeCall,
  ProbeOutcome,
  RunCall,
  StatusRange,
} from "./check_port.ts";
export type {
  CommitOptions,
  DamageKind,
  Database,
  DatabaseBatch,
  DatabaseBeginning,
  DatabaseContent,
  DatabaseDamage,
  DatabaseInstall,
  DatabaseOpened,
  DatabasePort,
  HistoryPage,
  HistoryRecord,
  HistoryRequest,
  LogBase,
  Rescued,
  SealedSpec,
  StoredEntry,
  StoredHistory,
  StoredLocks,
  StoredRecovery,
  StoredRequest,
  StoredRow,
  StoredSpec,
  UndoRow,
  VerifyDone,
} from "./database_port.ts";
export type {
  Disk,
  DiskFailure,
  DiskPort,
  DiskReport,
  OpenHow,
  PreemptRequest,
  Registration,
  ReservationCapabilities,
  ReservationCommand,
  ReservationState,
  ReservationType,
} from "./disk_port.ts";
export type { FenceCall, FencePort, FenceResult } from "./fence_port.ts";
export type {
  FuseFailure,
  FuseHandlers,
  FuseMountOptions,
  FusePort,
  FuseSession,
} from "./fuse_port.ts";
export type { GateCoverage, GateLinks, GatePort, NetworkGate } from "./gate_port.ts";
export type { GuestPort } from "./guest_port.ts";
export type { DeadEnd, FileFacts, InspectionPort, ReachTarget } from "./inspection_port.ts";
export type {
  FreezeTarget,
  PausableService,
  PausePlan,
  PausePort,
  PauseRecord,
} from "./pause_port.ts";
export type {
  AgentPlaces,
  FailureScope,
  Held,
  MountSpec,
  Operation,
  OperationResult,
  ProcessHealth,
  ProcessPort,
  ProcessSpec,
  Stage,
  Undo,
} from "./process_port.ts";
export type { TcpConnection, TcpEvents, TcpListener, TcpPort } from "./tcp_port.ts";

/** The host's clocks and timers. */
export interface ClockPort {
  /** CLOCK_BOOTTIME: monotonic, and keeps running while the host is suspended. */
  now(): Instant;
  /** Seconds since 1970, with fractions; for display only. */
  wallSeconds(): number;
  /**
   * Creates a timer, which calls `fire` at or soon after the instant that was last set. It may wait
   * up to `slackMs` longer, to fire together with another timer.
   */
  timer(fire: () => void, slackMs?: Millis): TimerHandle;
}

/** A timer, which fires once each time it is set. */
export interface TimerHandle {
  /** Sets when the timer fires; `NEVER` disables the timer. */
  set(at: Instant): void;
}

/** Cryptographically secure random bytes, suitable for keys. */
export interface RandomPort {
  bytes(length: number): Uint8Array;
}

/** Sends and receives UDP datagrams. Addresses are `HOST:PORT`. */
export interface UdpPort {
  /** Throws a ProblemError (`heartbeat.bad-address`) if the address cannot be bound. */
  open(local: string, onPacket: (from: string, bytes: Uint8Array) => void): UdpSocket;
}

/** An open UDP socket. */
export interface UdpSocket {
  /** Sends a datagram, which may be lost. Never throws. */
  send(to: string, bytes: Uint8Array): void;
  close(): void;
}

/** Opens the host's watchdog, which also arms it. */
export interface WatchdogPort {
  /** Returns null if the host has no suitable watchdog, with the reason in `why` if it is known. */
  open(timeoutMs: Millis, done: (watchdog: Watchdog | null, why?: string) => void): void;
  /**
   * Like {@link open}, but returns only the watchdog's identity, and leaves it stopped, however
   * late `done` runs. Also stops a countdown that an earlier daemon has left.
   */
  probe(timeoutMs: Millis, done: WatchdogProbed): void;
  /** True if an earlier daemon may have left the watchdog counting down. */
  mayBeRunning(): boolean;
}

/** Receives the result of a probe. */
export type WatchdogProbed = (identity: string | null, why?: string, proof?: WatchdogProof) => void;

/** An armed watchdog. */
export interface Watchdog {
  /** The watchdog's name for display, for example `softdog`, `iTCO_wdt` or `process watchdog`. */
  readonly identity: string;
  /** What the proof of death rests on; a simulated watchdog does not say. */
  readonly proof?: WatchdogProof;
  /** Restarts the countdown. A device uses `timeoutMs` this time, if that is shorter than its own. */
  pet(timeoutMs?: Millis): void;
  /**
   * The last keepalive of this daemon: the watchdog fires after `timeoutMs`, or sooner if the device
   * cannot count that long.
   */
  prolong(timeoutMs: Millis): void;
  /** Disarms the watchdog (magic close), if that is possible. */
  disarm(): void;
}

/**
 * One measurement of the host's CPU load, memory usage and I/O delay. The fields have the same
 * meaning as in `Vitals`.
 */
export interface HostSample {
  readonly load: number;
  readonly memory: number;
  readonly ioDelay: number;
  readonly lowSpace?: boolean;
  /**
   * The host's capacity and usage. This is measured less often than the load, so most samples omit
   * it.
   */
  readonly sizes?: HostSizes;
}

/** What a resource uses: memory in bytes, and processor cores (0.5 is half of one). */
export interface ResourceUsage {
  readonly id: ResourceId;
  readonly memory: number;
  readonly cores: number;
}

/** The host's capacity and its current usage. */
export interface HostSizes {
  /** The host's total memory and number of processors. */
  readonly memory: number;
  readonly cores: number;
  /** Memory that is not available to a new program, in bytes. */
  readonly usedMemory: number;
  readonly resources: readonly ResourceUsage[];
}

export interface LoadPort {
  sample(done: (sample: HostSample) => void): void;
}

/**
 * Small texts that outlive a daemon, but not the boot of its host. A clone and a restored image have
 * none. They lie in memory, so no call waits for a disk.
 */
export interface BootNotes {
  read(name: string): string | null;
  /** Replaces a note as a whole. Returns false if that fails, which leaves the note as it was. */
  write(name: string, text: string): boolean;
  /** Throws if the note remains, because the caller is about to give up what it grants. */
  remove(name: string): void;
}

/** All the interfaces through which a node accesses its host. */
export interface Ports {
  readonly clock: ClockPort;
  readonly random: RandomPort;
  readonly udp: UdpPort;
  readonly tcp: TcpPort;
  readonly database: DatabasePort;
  readonly disk: DiskPort;
  readonly watchdog: WatchdogPort;
  readonly process: ProcessPort;
  readonly address: AddressPort;
  readonly gate?: GatePort | undefined;
  readonly guest: GuestPort;
  readonly inspection: InspectionPort;
  readonly fence: FencePort;
  readonly check: CheckPort;
  readonly load: LoadPort;
  readonly notes: BootNotes;
}
