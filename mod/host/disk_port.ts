/**
 * The interface to shared disks: blocks and persistent reservations. See `ports.ts`.
 *
 * @module
 */

/** Opens shared disks. Each call calls `done` exactly once. */
export interface DiskPort {
  open(path: string, done: (result: Disk | DiskFailure) => void, how?: OpenHow): void;
}

/** Options for opening a disk. */
export interface OpenHow {
  /**
   * Applies only to a witness that is not a disk. True if the witness currently has no vote, in
   * which case it is accepted whatever it contains. If false, a witness that was restored from an
   * older copy is rejected, because another node may have won its vote since that copy was made.
   */
  readonly acceptsRollback: boolean;
}

/**
 * Why a disk call failed. `hung`: no answer in time, but the call may still take effect later.
 * `differs`: COMPARE AND WRITE found other data, and wrote nothing; or a witness is an older copy.
 */
export interface DiskFailure {
  readonly failure: "conflict" | "io" | "hung" | "absent" | "unsupported" | "denied" | "differs";
  readonly detail: string;
}

/**
 * The reservation types of SPC-4 that are not obsolete. 1: Write Exclusive; 3: Exclusive Access. 5
 * and 6: their Registrants Only variants. 7 and 8: their All Registrants variants, in which every
 * registrant holds the reservation.
 */
export type ReservationType = 1 | 3 | 5 | 6 | 7 | 8;

/** The registered keys and the holder of the reservation. Keys are 16 hex digits. */
export interface ReservationState {
  readonly generation: number;
  /**
   * One entry per I_T nexus (path to the disk), so a key appears once for each path that registered
   * it.
   */
  readonly keys: readonly string[];
  /**
   * The key that holds the reservation, all zeros with types 7 and 8; null if there is no
   * reservation.
   */
  readonly holder: string | null;
  readonly type: ReservationType | null;
}

/** A reservation command. Keys are 16 hex digits; a key of all zeros means "no key". */
export type ReservationCommand =
  /**
   * REGISTER, if the existing key is `old`; if `old` is null, REGISTER AND IGNORE EXISTING KEY. A
   * new `key` of zero removes the registration.
   */
  | ({ readonly kind: "register"; readonly old: string | null } & RegisterRequest)
  | { readonly kind: "reserve"; readonly key: string; readonly type: ReservationType }
  | { readonly kind: "release"; readonly key: string; readonly type: ReservationType }
  | { readonly kind: "clear"; readonly key: string }
  | ({ readonly kind: "preempt" } & PreemptRequest);

/**
 * Registration options. If the target does not support one of them, the command fails as
 * `unsupported`.
 */
export interface RegisterRequest {
  readonly key: string;
  /**
   * APTPL: true keeps the registration if the target loses power; null does so only if the target
   * supports that.
   */
  readonly persist: boolean | null;
  /** ALL_TG_PT: register on every port of the target. */
  readonly allTargetPorts: boolean;
  /** SPEC_I_PT: register these initiator ports as well, given by their iSCSI names. */
  readonly initiatorPorts: readonly string[];
}

/** A request to remove the registration `victim`. */
export interface PreemptRequest {
  readonly key: string;
  readonly victim: string;
  /** The type of the new reservation, if the victim holds the current one. */
  readonly type: ReservationType;
  /**
   * True (the default) sends PREEMPT AND ABORT: after success, the target executes no more commands
   * from the victim. A target that does not support this command returns `unsupported`. False sends
   * a plain PREEMPT, so any writes from the victim that the target has already queued may still
   * reach the disk.
   */
  readonly abort?: boolean;
}

/** The reservation features of a target. */
export interface ReservationCapabilities {
  /** ATP_C: the target supports {@link RegisterRequest.allTargetPorts}. */
  readonly allTargetPorts: boolean;
  /** SIP_C: the target supports {@link RegisterRequest.initiatorPorts}. */
  readonly initiatorPorts: boolean;
  /** PTPL_C: the target can keep registrations through a power loss. */
  readonly persist: boolean;
  /** PTPL_A: the target keeps the current registrations through a power loss. */
  readonly persistActive: boolean;
  /** The supported reservation types; null if the target does not report them. */
  readonly types: readonly ReservationType[] | null;
}

/** One registration, with the port that created it. */
export interface Registration {
  readonly key: string;
  readonly allTargetPorts: boolean;
  /** The type of the reservation if this registration holds it; otherwise null. */
  readonly holds: ReservationType | null;
  /** The target port, given as its RELATIVE TARGET PORT IDENTIFIER. */
  readonly targetPort: number;
  /** The initiator port, for display; for example `iqn.2026-01.x:h1,i,0x00023d000001`. */
  readonly initiatorPort: string;
}

/** Everything that a disk reports about itself and its reservations. */
export interface DiskReport {
  /**
   * Name of the logical unit, the same on every host, for example `naa.6001405…`; null if it has
   * none.
   */
  readonly name: string | null;
  /** Vendor, product and revision, for example `LIO-ORG FILEIO 4.0`. */
  readonly model: string;
  /** The interface that is used for reservations. */
  readonly through: "SG_IO" | "NVMe" | "pr.h" | "file";
  /** The device of each path to the disk; the target sees each path as a separate I_T nexus. */
  readonly paths: readonly string[];
  readonly state: ReservationState;
  /** The reservation features of the target; null if it does not report them. */
  readonly capabilities: ReservationCapabilities | null;
  /** The response to READ FULL STATUS; null if the target does not support the command. */
  readonly registrations: readonly Registration[] | null;
  /** MAXIMUM COMPARE AND WRITE LENGTH in blocks; 0 if the disk does not support the command. */
  readonly compareBlocks: number;
  /** The target's raw responses; null for any query that it did not answer. */
  readonly raw: {
    readonly keys: Uint8Array | null;
    readonly reservation: Uint8Array | null;
    readonly capabilities: Uint8Array | null;
    readonly fullStatus: Uint8Array | null;
  };
}

/** An open shared disk. */
export interface Disk {
  /**
   * What stores the reservations: `scsi`, `nvme`, `file` (a simulated disk), or `witness` (a
   * server, folder or bucket that only provides the third vote).
   */
  readonly kind: "scsi" | "nvme" | "file" | "witness";
  readonly sizeBytes: number;
  /** How often to poll a witness when no tie-break is pending. */
  readonly idleMs?: number;
  /** Reads from the disk. `offset` and `length` must be multiples of 4096. */
  read(offset: number, length: number, done: (result: Uint8Array | DiskFailure) => void): void;
  write(offset: number, bytes: Uint8Array, done: (failure: DiskFailure | null) => void): void;
  /**
   * COMPARE AND WRITE (SBC-4): replaces `expect` with `bytes` in a single command. Both have the
   * same length. The method is absent, or fails with `unsupported`, if the disk does not support
   * the command.
   */
  compareAndWrite?(
    ask: { readonly offset: number; readonly expect: Uint8Array; readonly bytes: Uint8Array },
    done: (failure: DiskFailure | null) => void,
  ): void;
  /**
   * Makes the kernel flush any writes from this host that are still queued, so that they cannot
   * reach the disk after this call. If this host is not registered, the target rejects them. Fails
   * if an earlier helper process for disk I/O is still waiting for a write or a command to
   * complete. The method is absent if the kernel never queues writes for this disk.
   */
  drain?(done: (failure: DiskFailure | null) => void): void;
  /** Sends REGISTER AND IGNORE EXISTING KEY, with APTPL if the target supports it. */
  register(key: string, done: (failure: DiskFailure | null) => void): void;
  /**
   * Sends REGISTER to replace this host's key `old` with `key`; the two may be the same. Fails with
   * a conflict if this host's own nexus is not registered, even if others are. On success the key
   * is registered on all paths of this host.
   */
  replace(
    ask: { readonly old: string; readonly key: string },
    done: (failure: DiskFailure | null) => void,
  ): void;
  /**
   * Removes the registration by sending REGISTER with our key as the existing key and zero as the
   * new key.
   */
  unregister(key: string, done: (failure: DiskFailure | null) => void): void;
  reserve(key: string, type: ReservationType, done: (failure: DiskFailure | null) => void): void;
  preempt(ask: PreemptRequest, done: (failure: DiskFailure | null) => void): void;
  readReservations(done: (result: ReservationState | DiskFailure) => void): void;
  /**
   * Sends an arbitrary reservation command on behalf of an administrator; the cluster itself uses
   * the specific calls, such as {@link register}.
   */
  command(command: ReservationCommand, done: (failure: DiskFailure | null) => void): void;
  /**
   * Requests everything that the disk can report. Does not fail if the target supports only some of
   * the queries.
   */
  inspect(done: (result: DiskReport | DiskFailure) => void): void;
  /**
   * Checks whether the disk would accept a write from this host now, without writing. A `conflict`
   * result is definitive. Success is less reliable: it assumes that the target checks a write that
   * changes nothing just as it checks a real one.
   */
  tryWrite(done: (failure: DiskFailure | null) => void): void;
  close(): void;
}
