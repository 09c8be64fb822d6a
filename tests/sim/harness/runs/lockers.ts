/**
 * Programs on any host that increment a number in a file while they hold its lock (flock(2)). Two
 * of them must never hold the lock at once. The next holder must see everything that was written
 * under the lock before, so the same number must never be saved twice (written, followed by a
 * successful close).
 *
 * A holder whose node has been silent for so long that it counts as dead has lost its lock, whether
 * it knows that or not: its later writes must not be committed over those of the next holder.
 *
 * @module
 */
import { decodeText, encodeText } from "../../../../mod/base/codec/bytes.ts";
import type { Prng } from "../../../../mod/base/prng.ts";
import { timingOf } from "../../../../mod/base/timing.ts";
import type { Checks } from "../../../../mod/sim/checks.ts";
import type { SimCluster, SimNode } from "../../../../mod/sim/cluster.ts";
import { type OpenFile, SimProgram } from "../fuse/program.ts";
import { kernelOf } from "../fuse/mounted_tree.ts";

const FILES = ["k0", "k1"] as const;
/** The longest time that a lock is held. */
const HOLD_MS_MAX = 700;
const PAUSE_MS_MAX = 3000;
const DIGITS = 8;
/**
 * Factor that shortens the time for which a silent node counts as still holding its locks, to allow
 * for clock drift between hosts.
 */
const DRIFT = 0.98;

interface Locker {
  readonly path: string;
  busy: boolean;
  since: number;
}

/**
 * A program that was granted a lock: its node, and the number of the daemon incarnation that
 * granted the lock.
 */
interface Holder {
  readonly node: SimNode;
  readonly incarnation: number;
}

export class Lockers {
  /** How many times a program has incremented the number in a file under a lock. */
  sections = 0;
  readonly #cluster: SimCluster;
  readonly #checks: Checks;
  readonly #prng: Prng;
  readonly #all: readonly Locker[];
  readonly #holders = new Map<string, Set<Holder>>();
  readonly #counted = new Map<string, Set<number>>();
  #resting = false;
  #pids = 1000;

  constructor(cluster: SimCluster, checks: Checks, count: number) {
    this.#cluster = cluster;
    this.#checks = checks;
    this.#prng = cluster.world.prng("lockers");
    this.#all = Array.from({ length: count }, (_, at) => ({
      ...{ path: FILES[at % FILES.length] ?? FILES[0], busy: false, since: 0 },
    }));
  }

  nudge(): void {
    for (const each of this.#all) {
      if (!each.busy && !this.#resting && this.#cluster.world.now >= each.since) this.#begin(each);
    }
  }

  calm(): void {
    this.#resting = true;
  }

  open(): number {
    return this.#all.filter(({ busy }) => busy).length;
  }

  /**
   * Called after a node was forced to continue alone. Numbers that only the lost nodes had may be
   * saved again.
   */
  forgive({ runtime }: SimNode): void {
    for (const [path, numbers] of this.#counted) {
      const kept = numberOf(runtime?.node.config.read(path) ?? new Uint8Array(0));
      for (const number of numbers) if (number > kept) numbers.delete(number);
    }
  }

  /**
   * Checks, at the end of a run, that on every node each counter file contains at least the highest
   * value that a program has saved with a successful close(2).
   */
  verify(): void {
    for (const [path, numbers] of this.#counted) {
      const most = Math.max(0, ...numbers);
      for (const node of this.#cluster.nodes) {
        const number = numberOf(node.runtime?.node.config.read(path) ?? new Uint8Array(0));
        if (number >= most) continue;
        this.#checks.fail(
          "data that close() acknowledged is kept",
          `"${path}" is ${number} < ${most}`,
        );
      }
    }
  }

  #begin(each: Locker): void {
    const node = this.#prng.pick(this.#cluster.nodes);
    const program = programOn(node, ++this.#pids);
    if (node === undefined || program === null) return;
    each.busy = true;
    program.open(each.path, { read: true, write: true, create: true }, (opened) => {
      if (!opened.ok) return this.#rest(each);
      const file = opened.value;
      const incarnation = node.host.lives;
      program.lock(file, { kind: "write", wait: true, flock: true }, (locked) => {
        if (!locked.ok) return program.close(file, () => this.#rest(each));
        this.#section(each, { program, file, holder: { node, incarnation } });
      });
    });
  }

  /**
   * Called when a program has been granted the lock: increments the number in the file, then closes
   * the file.
   */
  #section(
    each: Locker,
    { program, file, holder }: {
      readonly program: SimProgram;
      readonly file: OpenFile;
      readonly holder: Holder;
    },
  ): void {
    const { path } = each;
    const holders = this.#holders.get(path) ?? new Set();
    this.#holders.set(path, holders);
    for (const other of holders) if (this.#believes(other)) this.#fail(path, holder, other);
    holders.add(holder);
    this.#cluster.world.after(this.#prng.between(1, HOLD_MS_MAX), () => {
      program.read(file, 0, DIGITS, (read) => {
        const number = read.ok ? numberOf(read.value) + 1 : null;
        const close = () => {
          holders.delete(holder);
          program.close(file, (closed) => {
            if (closed.ok && number !== null) this.#count(path, number);
            this.#rest(each);
          });
        };
        if (number === null) return close();
        const text = encodeText(String(number).padStart(DIGITS, "0"));
        program.write(file, 0, text, (written) => {
          if (written.ok) return close();
          holders.delete(holder);
          program.close(file, () => this.#rest(each));
        });
      });
    });
  }

  /**
   * True if a program still counts as holding its file lock: the daemon that granted the lock is
   * alive, and other nodes have heard from that daemon recently.
   */
  #believes({ node, incarnation }: Holder): boolean {
    if (!node.host.alive || node.host.lives !== incarnation) return false;
    const { deadMs, fenceWaitMs } = timingOf(this.#cluster.spec.profile);
    const silence = this.#cluster.world.now - this.#checks.lastHeard(node);
    return silence < DRIFT * (deadMs + fenceWaitMs);
  }

  #count(path: string, number: number): void {
    this.sections++;
    const numbers = this.#counted.get(path) ?? new Set();
    this.#counted.set(path, numbers);
    if (numbers.has(number)) {
      this.#checks.fail(
        "the next holder of a lock sees all earlier writes",
        `"${path}": ${number} twice`,
      );
    }
    numbers.add(number);
  }

  #fail(path: string, { node }: Holder, other: Holder): void {
    const what = `"${path}" on ${node.name}, and on ${other.node.name}`;
    this.#checks.fail("a lock has one holder", what);
  }

  #rest(each: Locker): void {
    each.busy = false;
    each.since = this.#cluster.world.now + this.#prng.between(1, PAUSE_MS_MAX);
  }
}

/** A new program on a host's mount; null if nothing is mounted. */
export function programOn(node: SimNode | undefined, pid: number): SimProgram | null {
  const kernel = node?.host.alive === true ? kernelOf(node) : null;
  return kernel && new SimProgram(kernel, { uid: 0, gid: 0, pid });
}

function numberOf(bytes: Uint8Array): number {
  return Number(decodeText(bytes) ?? 0);
}
