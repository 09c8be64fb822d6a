/**
 * Programs that use the mounts of a simulated cluster, and checks of what they read and write. Each
 * *scribe* has a file of its own. From any host, it replaces the file, renames another file onto it
 * or removes it, and it reads the files of other scribes. A reader must always see a whole file. At
 * the end a file must hold what the last successful close(2) left, or what an operation with an
 * unknown outcome may have left. *Lockers* (`lockers.ts`) increment a number in a file while they
 * hold a lock.
 *
 * @module
 */
import { decodeText, encodeText } from "../../../../mod/base/codec/bytes.ts";
import type { Prng } from "../../../../mod/base/prng.ts";
import type { Checks } from "../../../../mod/sim/checks.ts";
import type { SimCluster, SimNode } from "../../../../mod/sim/cluster.ts";
import type { SimProgram } from "./program.ts";
import type { Outcome } from "./walk.ts";
import { Lockers, programOn } from "../runs/lockers.ts";

/** The longest pause between two operations of a program. */
const PAUSE_MS_MAX = 2500;
/** Maximum number of lines in a file. */
const LINES_MAX = 300;
const ABSENT = "";

interface Scribe {
  readonly path: string;
  /**
   * The possible contents of this simulated program's file after its last successful operation;
   * {@link ABSENT} stands for no file.
   */
  possible: Set<string>;
  /**
   * Contents that operations with an unknown outcome may have left in the file; they are allowed
   * until the end of the run.
   */
  readonly doubtful: Set<string>;
  busy: boolean;
  /**
   * True while the file is being written: until it is closed, other programs on the same host may
   * find it empty.
   */
  writing: boolean;
  writes: number;
  /** The earliest time at which this simulated program starts its next file operation. */
  since: number;
}

/** Runs the programs that write and lock files on one cluster's mounts, and checks those files. */
export class Mounts {
  readonly #cluster: SimCluster;
  readonly #checks: Checks;
  readonly #prng: Prng;
  readonly #scribes: readonly Scribe[];
  readonly #lockers: Lockers;
  #resting = false;
  #values = 0;
  #pids = 100;

  constructor(
    cluster: SimCluster,
    checks: Checks,
    { scribes, lockers }: { readonly scribes: number; readonly lockers: number },
  ) {
    this.#cluster = cluster;
    this.#checks = checks;
    this.#prng = cluster.world.prng("mounts");
    this.#scribes = Array.from({ length: scribes }, (_, at) => ({
      ...{ path: `s${at}`, possible: new Set([ABSENT]), doubtful: new Set<string>() },
      ...{ busy: false, writing: false, writes: 0, since: 0 },
    }));
    this.#lockers = new Lockers(cluster, checks, lockers);
  }

  /** How many times the simulated programs have incremented a counter file under a lock. */
  get sections(): number {
    return this.#lockers.sections;
  }

  /** Starts an operation in each idle program whose pause is over. */
  nudge(): void {
    this.#lockers.nudge();
    for (const each of this.#scribes) {
      if (!each.busy && !this.#resting && this.#cluster.world.now >= each.since) this.#begin(each);
    }
  }

  /** Keeps the programs from starting new operations. */
  calm(): void {
    this.#resting = true;
    this.#lockers.calm();
  }

  /** Number of programs whose operation has not been answered yet. */
  open(): number {
    return this.#scribes.filter(({ busy }) => busy).length + this.#lockers.open();
  }

  /** Called after a node was forced to continue alone, without what only the others had. */
  forgive(survivor: SimNode): void {
    this.#lockers.forgive(survivor);
  }

  /** Checks the files on every node at the end of a run. */
  verify(): void {
    this.#lockers.verify();
    for (const node of this.#cluster.nodes) {
      for (const { path, possible, doubtful } of this.#scribes) {
        const bytes = node.runtime?.node.config.read(path) ?? null;
        const text = bytes === null ? ABSENT : decodeText(bytes) ?? "no text";
        if (possible.has(text) || doubtful.has(text)) continue;
        const what = `${node.name}: "${path}" contains ${
          shown(text)
        }, but its content at close was ${[...possible].map(shown)}`;
        this.#checks.fail("data that close() acknowledged is kept", what);
      }
    }
  }

  #begin(each: Scribe): void {
    const program = this.#program();
    if (program === null) return;
    const kind = this.#prng.between(0, 5);
    if (kind < 2) return this.#read(each, program);
    each.busy = true;
    if (kind === 2) {
      return program.unlink(each.path, (end) => this.#end(each, ABSENT, end, "ENOENT"));
    }
    const text = this.#text();
    each.writing = true;
    each.writes++;
    if (kind < 5) {
      return program.writeFile(each.path, encodeText(text), (end) => this.#end(each, text, end));
    }
    const draft = `${each.path}.new`;
    program.writeFile(draft, encodeText(text), (written) => {
      // Do not rename the temporary file after a failed write, because it may still have older
      // content.
      if (!written.ok) return this.#rest(each);
      program.rename(draft, each.path, (end) => this.#end(each, text, end));
    });
  }

  /**
   * Records the result of a program's attempt to give its file the content `text`. `same` is an
   * error code that means that the file was already in the desired state, such as ENOENT for a
   * removal.
   */
  #end(each: Scribe, text: string, end: Outcome<null>, same: string | null = null): void {
    if (end.ok) each.possible = new Set([text]);
    else if (end.errno !== same) {
      each.doubtful.add(text);
      for (const before of each.possible) each.doubtful.add(before);
    }
    this.#rest(each);
  }

  #read(each: Scribe, program: SimProgram): void {
    const owner = this.#prng.pick(this.#scribes) ?? each;
    const { path, writing, writes } = owner;
    each.busy = true;
    program.readFile(path, (read) => {
      this.#rest(each);
      const text = read.ok ? decodeText(read.value) : null;
      if (!read.ok || (text !== null && isWhole(text))) return;
      const isMade = writing || owner.writing || owner.writes !== writes;
      if (read.value.length === 0 && isMade) return;
      this.#checks.fail("a closed file is whole", `"${path}" was read as ${shown(text ?? "?")}`);
    });
  }

  #rest(each: Scribe): void {
    Object.assign(each, { busy: false, writing: false });
    each.since = this.#cluster.world.now + this.#prng.between(1, PAUSE_MS_MAX);
  }

  #program(): SimProgram | null {
    return programOn(this.#prng.pick(this.#cluster.nodes), ++this.#pids);
  }

  #text(): string {
    const lines = this.#prng.between(1, LINES_MAX);
    return `${++this.#values} of ${lines} lines\n`.repeat(lines);
  }
}

/** True if `text` is a complete test file, in which every line states the total number of lines. */
function isWhole(text: string): boolean {
  const first = text.slice(0, text.indexOf("\n") + 1);
  const lines = Number(/ of (\d+) lines\n$/.exec(first)?.[1] ?? 0);
  return lines > 0 && text === first.repeat(lines);
}

function shown(text: string): string {
  return text === ABSENT
    ? "nothing"
    : `${JSON.stringify(text.slice(0, 20))} (${text.length} bytes)`;
}
