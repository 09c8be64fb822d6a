/**
 * Scenario commands for programs that use the mounted configuration tree, and for renewing the
 * cluster key.
 *
 * @module
 */
import { encodeText, toHex } from "../../../../mod/base/codec/bytes.ts";
import { requestId } from "../../../../mod/base/id.ts";
import {
  KEY_FILE,
  keyId,
  noteAfter,
  offerOf,
  printNote,
  readNote,
  waitingFor,
} from "../../../../mod/join/mod.ts";
import type { Operation } from "../../../../mod/streams.ts";
import type { SimCluster, SimNode } from "../../../../mod/sim/cluster.ts";
import type { OpenFile, SimProgram } from "../fuse/program.ts";
import type { Outcome } from "../fuse/walk.ts";
import { programOn } from "../runs/lockers.ts";

/** The cluster key to which {@link renewKey} changes; the first key comes from the seed. */
const NEXT_KEY = new Uint8Array(32).fill(0x5a);
const NONCE = new Uint8Array(12).fill(3);

/** Logs the outcome of a program's file operation. */
type Say = (node: SimNode, what: string) => void;

interface Held {
  readonly program: SimProgram;
  readonly file: OpenFile;
}

export class Programs {
  readonly #say: Say;
  readonly #held = new Map<string, Held>();
  #pids = 100;

  constructor(say: Say) {
    this.#say = say;
  }

  /**
   * Starts a file operation in a simulated program. `make` creates a directory, `unlock` sets a
   * directory's modification time to 0, `save` writes and closes a file, `hold` writes a file but
   * keeps it open, and `drop` sends RELEASE for that file without FLUSH, as after a write through a
   * memory mapping. Returns null if the operation has started, or else the reason why it could not.
   */
  begin(verb: string, node: SimNode, [path = "", ...words]: readonly string[]): string | null {
    const program = programOn(node, ++this.#pids);
    if (program === null) {
      return `nothing is mounted on ${node.name}; the scenario must begin with "cluster … mounted"`;
    }
    const told = <T>(outcome: Outcome<T>) =>
      this.#say(node, `program ${verb} ${path}: ${outcome.ok ? "done" : outcome.errno}`);
    const bytes = encodeText(words.join(" "));
    const key = `${node.name} ${path}`;
    switch (verb) {
      case "make":
        return program.mkdir(path, told), null;
      case "unlock":
        return program.setattr(path, { mtime: 0 }, told), null;
      case "save":
        return program.writeFile(path, bytes, told), null;
      case "hold":
        program.open(path, { write: true, create: true }, (opened) => {
          if (!opened.ok) return told(opened);
          this.#held.set(key, { program, file: opened.value });
          program.write(opened.value, 0, bytes, told);
        });
        return null;
      default: {
        const held = this.#held.get(key);
        if (held === undefined) return `${key} is not held`;
        return held.program.drop(held.file), null;
      }
    }
  }
}

/**
 * Advances the rotation of the cluster key: starts it with a new key, or begins its next stage once
 * all nodes have completed the current one. Returns why that is not possible yet, or null.
 */
export function renewKey({ nodes }: SimCluster): string | null {
  const runtime = nodes.find(({ runtime }) => runtime?.board.position?.writable === true)?.runtime;
  if (!runtime) return "no node can write";
  const { config, join } = runtime.node;
  const before = readNote(config.read(KEY_FILE));
  const waits = before === null
    ? []
    : waitingFor(before, runtime.spec, (path) => config.read(path));
  if (waits.length > 0) return `${waits.join(", ")} have not completed the current stage yet`;
  const begins = before === null || (before.stage === "done" && before.id !== keyId(NEXT_KEY));
  const note = begins ? offerOf(NEXT_KEY, join.keys.clusterKey, NONCE) : noteAfter(before);
  const version = config.stat(KEY_FILE)?.version ?? 0;
  const operations: Operation[] = [
    ...(config.stat("priv") === null ? [{ op: "mkdir", path: "priv" } as const] : []),
    version === 0 ? { op: "create", path: KEY_FILE } : { op: "truncate", path: KEY_FILE, size: 0 },
    { op: "write", path: KEY_FILE, offset: 0, data: printNote(note) },
  ];
  const request = requestId(toHex(encodeText(note.stage)).padStart(16, "0").slice(-16));
  const transaction = {
    ...{ request, base: config.applied, expect: [{ path: KEY_FILE, version }], operations },
    ...{ author: "root", reason: "", time: 0 },
  };
  runtime.request({ request: "config.propose", tag: "key", transaction });
  return null;
}
