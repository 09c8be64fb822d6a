/** The requests with which a simulated daemon changes the record of a disk or a database. @module */
import { toHex } from "../../../../mod/base/codec/bytes.ts";
import { requestId } from "../../../../mod/base/id.ts";
import type { Prng } from "../../../../mod/base/prng.ts";
import type { Millis } from "../../../../mod/base/time.ts";
import { timingOf } from "../../../../mod/base/timing.ts";
import type { NodeRuntime } from "../../../../mod/runtime/mod.ts";
import type { MajorityRequests } from "../../../../mod/storage/mod.ts";
import type { Fact, Tag } from "../../../../mod/streams.ts";
import { wholeFile } from "../../../../mod/sim/admin.ts";
import type { SimNode } from "../../../../mod/sim/cluster.ts";
import type { World } from "../../../../mod/sim/world.ts";
import type { Incarnation } from "../../../../mod/sim/host/incarnation.ts";
import type { RecordWrite } from "../../../../mod/storage/sole_owner/record_store.ts";

/** One incarnation of a node's daemon. */
export interface DaemonParts {
  readonly world: World;
  readonly node: SimNode;
  readonly runtime: NodeRuntime;
  readonly incarnation: Incarnation;
  readonly prng: Prng;
  readonly say: (text: string) => void;
}

/**
 * Resumes a suspended procedure with the result of the cluster request that it was waiting for. The
 * result is null if the request timed out or no majority was available.
 */
export type Resume = (result: boolean | null) => void;

export class RecordRequests implements MajorityRequests {
  readonly #kind: string;
  readonly #parts: DaemonParts;
  /** Callbacks for the cluster requests that are awaiting a response, keyed by request tag. */
  readonly #waiting = new Map<Tag, Resume>();
  #tags = 0;

  /** `kind` keeps the tags of a node's disks apart from those of its databases. */
  constructor(kind: "disk" | "database", parts: DaemonParts) {
    this.#kind = kind;
    this.#parts = parts;
  }

  onFact(fact: Fact): void {
    if (fact.fact === "config.barrier") this.#resume(fact.tag, fact.ok ? true : null);
    if (fact.fact !== "config.outcome") return;
    const { outcome } = fact;
    const isUnknown = !outcome.ok && outcome.problem.code !== "config.version-mismatch";
    this.#resume(fact.tag, isUnknown ? null : outcome.ok);
  }

  barrier(resume: Resume): void {
    this.#parts.runtime.request({ request: "config.barrier", tag: this.#wait(resume) });
  }

  change({ path, version, bytes, reason }: RecordWrite, resume: Resume): void {
    const { runtime, prng, node } = this.#parts;
    const { config } = runtime.node;
    const tag = this.#wait(resume);
    const transaction = {
      request: requestId(toHex(prng.bytes(8))),
      base: config.view().applied,
      expect: [{ path, version }],
      operations: wholeFile(config, path, bytes),
      author: `root@${node.name}`,
      reason,
      time: 0,
    };
    runtime.request({ request: "config.propose", tag, transaction });
  }

  defer(run: () => void): void {
    this.after(0, run);
  }

  /**
   * Defers `run` to a later simulation event, because the node must not receive a request while it
   * is still handling another input.
   */
  after(delayMs: Millis, run: () => void): void {
    const { world, incarnation } = this.#parts;
    world.after(delayMs, () => incarnation.deliver(run));
  }

  /** Waits for the response to a request, and times out as `NodeRequests` does. */
  #wait(resume: Resume): Tag {
    const { world, runtime } = this.#parts;
    const tag = `${this.#kind}-records:${++this.#tags}`;
    this.#waiting.set(tag, resume);
    const limitMs = 2 * timingOf(runtime.spec.profile).proposeMs;
    world.after(limitMs, () => this.#resume(tag, null));
    return tag;
  }

  #resume(tag: Tag, result: boolean | null): void {
    const resume = this.#waiting.get(tag);
    this.#waiting.delete(tag);
    if (resume !== undefined) this.after(0, () => resume(result));
  }
}
