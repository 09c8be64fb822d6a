/**
 * Decides which nodes' file locks the leader releases. Each node holds its locks in a *lock
 * session*. A lock session is over if its node is DOWN, had an armed watchdog, and a majority has
 * heard nothing from it for `deadMs + fenceWaitMs`. By then the host has been reset or runs no
 * resources: the HA core proves a node's death by waiting in the same way. On a host that was
 * not reset, other programs keep running, but their open files have lost the lock and fail. A
 * session is also over if an administrator has confirmed the node's death. All other locks stay
 * until the node is back with a new session, or is no longer a member.
 *
 * A node may have disarmed its watchdog after its last report, because of `pentad ha disarm`, so
 * the replicated tree is checked as well: it contains that command before any node acts on it, and
 * it records which nodes may still be running without a lease.
 *
 * @module
 */
import { decodeText } from "../../../base/codec/bytes.ts";
import { hasShortWatchdog, PADDING_FILE, parsePadding, waitMsOf } from "../../../base/padding.ts";
import type { NodeId } from "../../../base/id.ts";
import type { Timing } from "../../../base/timing.ts";
import type { StoredRow } from "../../../host/ports.ts";
import type { MemberHealth } from "../../../streams.ts";
import { DISARM_FILE, isDisarmed, STATUS_FILE } from "../../state/protected_files.ts";
import type { LockTable } from "../../state/lock_table.ts";
import type { TreeReader } from "../../state/tree.ts";

/** Identifies a dead node, and the session in which it took the file locks to be released. */
export interface DeadIncarnation {
  readonly node: number;
  readonly incarnation: string;
}

/**
 * The per-node fields in the HA manager's status file that matter for releasing locks, by node ID.
 */
type Decided = Readonly<
  Record<string, { readonly unguarded?: unknown; readonly confirmed?: unknown } | undefined>
>;

/** Finds the dead nodes whose file locks must be released. */
export class LockDeaths {
  readonly #health = new Map<NodeId, MemberHealth>();
  /**
   * For each dead node: the session whose file locks this leader has already proposed to release,
   * and the Raft term of that proposal.
   */
  readonly #proposed = new Map<number, { readonly incarnation: string; readonly term: number }>();
  /**
   * The manager's status file, parsed once per version, because it is large and is consulted on
   * every event.
   */
  #read: { readonly row: StoredRow; readonly decided: Decided | null } | null = null;

  /** Records a member's health, as the heartbeat core reports it. */
  note(health: MemberHealth): void {
    this.#health.set(health.node, health);
  }

  /**
   * Returns the dead nodes whose file locks must be released now, except where the release has
   * already been proposed in this Raft term.
   */
  due(
    { table, tree }: { readonly table: LockTable; readonly tree: TreeReader },
    timing: Timing,
    term: number,
  ): readonly DeadIncarnation[] {
    const dead: DeadIncarnation[] = [];
    for (const [node, health] of this.#health) {
      if (health.state !== "down" || table.count(node) === 0) continue;
      const known = table.incarnation(node);
      if (known === undefined || known.gone) continue;
      const before = this.#proposed.get(node);
      if (before?.incarnation === known.incarnation && before.term === term) continue;
      const guarded = wasReset(health, timing, tree) && this.#hasLease(tree, node);
      if (guarded || this.#isVouchedFor(tree, health, timing)) {
        dead.push({ node, incarnation: known.incarnation });
      }
    }
    return dead;
  }

  /**
   * Records that the release of a dead node's file locks was proposed in the Raft term `term`.
   */
  proposed({ node, incarnation }: DeadIncarnation, term: number): void {
    this.#proposed.set(node, { incarnation, term });
  }

  /**
   * True if, according to the manager's status file, `node` runs resources only while it holds a
   * lease. False if that file cannot be parsed.
   */
  #hasLease(tree: TreeReader, node: NodeId): boolean {
    if (isDisarmed(tree)) return false;
    const decided = this.#decided(tree);
    if (decided === null) return false;
    const entry = decided[String(node)];
    return entry === undefined ? tree.find(DISARM_FILE) === null : entry.unguarded !== true;
  }

  /**
   * True if an administrator has run `pentad node confirm-dead` for the node and its lease has
   * expired. The manager drops the confirmation if the node is heard from again.
   */
  #isVouchedFor(tree: TreeReader, { node, silentMs }: MemberHealth, timing: Timing): boolean {
    if (silentMs < timing.leaseMs + timing.slackMs) return false;
    return this.#decided(tree)?.[String(node)]?.confirmed === true;
  }

  /** The node entries in the manager's status file; null if the file cannot be parsed. */
  #decided(tree: TreeReader): Decided | null {
    const row = tree.find(STATUS_FILE);
    if (row === null) return {};
    if (this.#read?.row !== row) this.#read = { row, decided: decidedIn(row) };
    return this.#read.decided;
  }
}

/**
 * True if the node had an armed watchdog, and has been silent for so long that it must have been
 * reset or have killed its resources.
 */
function wasReset(health: MemberHealth, timing: Timing, tree: TreeReader): boolean {
  const { silentMs, vitals } = health;
  const isUnpadded = hasShortWatchdog(health) &&
    parsePadding(tree.find(PADDING_FILE)?.data ?? null) === "off";
  return vitals?.armed === true && silentMs >= waitMsOf(timing, isUnpadded);
}

function decidedIn({ data }: StoredRow): Decided | null {
  try {
    const { nodes } = JSON.parse(decodeText(data) ?? "") as { readonly nodes?: Decided };
    return nodes ?? {};
  } catch {
    return null;
  }
}
