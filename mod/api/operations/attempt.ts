/** One attempt at one step of an operation: a view of the cluster, and one transaction. @module */
import { assert } from "../../base/assert.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { RECORD_FOLDERS } from "../../base/tree_paths.ts";
import type { Asking, NodeCall } from "../../operations/calls.ts";
import { Draft } from "../../operations/draft.ts";
import type { Cluster, Ground, Stepping } from "../../operations/operation.ts";
import { readEntries } from "../http/listing.ts";
import type { ChangeRequest, RunningNode } from "../node/running_node.ts";
import { TURN_MS } from "../turns.ts";
import { ACTIONS, QUESTIONS } from "./calls.ts";
import { statusOf } from "./settled_status.ts";

export { statusOf };

const REASON_CHARACTERS_MAX = 200;

type Circumstances = Pick<
  Cluster,
  "waitedMs" | "isOverdue" | "isRepeat" | "isDryRun" | "request" | "pausedJobs"
>;
type Method = (node: RunningNode, ...args: readonly unknown[]) => Promise<unknown>;

/** Returns a draft of the node's tree in which the folders of records can be listed. */
export async function draftOf(node: RunningNode): Promise<Draft> {
  const folders = new Map(
    await Promise.all([...RECORD_FOLDERS.keys()].map(async (folder) => {
      const listing = await node.listing(folder);
      const entries = listing === null ? [] : await readEntries(listing);
      const paths = entries.filter(({ kind }) => kind === "file").map(({ path }) => path);
      return [folder, paths] as const;
    })),
  );
  return new Draft({
    entry: (path) => node.entry(path),
    read: (path) => node.read(path),
    list(folder) {
      const paths = folders.get(folder);
      assert(paths !== undefined, "Only folders of records are listed");
      return paths;
    },
  });
}

export async function groundOf(node: RunningNode): Promise<Ground> {
  const [files, status] = await Promise.all([draftOf(node), statusOf(node)]);
  return { files, status };
}

export class Attempt {
  readonly cluster: Cluster;
  readonly notes: string[] = [];
  /** True once the step has changed something outside its transaction. */
  hasActed = false;
  readonly #node: RunningNode;

  static async start(node: RunningNode, circumstances: Circumstances): Promise<Attempt> {
    return new Attempt(node, { ...circumstances, ...await groundOf(node), now: Date.now() });
  }

  private constructor(node: RunningNode, view: Omit<Cluster, "note" | "localDate">) {
    this.#node = node;
    this.cluster = {
      ...view,
      note: (text) => void this.notes.push(text),
      localDate: (ms) => new Date(ms).toLocaleString("sv-SE"),
    };
  }

  /** Runs a step to its end. A first step may not act, because nothing records it yet. */
  async take<Step extends object>(step: Stepping<Step>, mayAct: boolean): Promise<Step> {
    if (!isAsking(step)) return step;
    let began = performance.now();
    let next = step.next();
    while (next.done !== true) {
      const call = next.value;
      if (call !== undefined) {
        next = await this.#call(call, mayAct).then(
          (answer) => step.next(answer),
          (error) => step.throw(error),
        );
        continue;
      }
      if (performance.now() - began >= TURN_MS) {
        await new Promise((turn) => setTimeout(turn, 0));
        began = performance.now();
      }
      next = step.next();
    }
    return next.value;
  }

  #call({ name, args }: NodeCall, mayAct: boolean): Promise<unknown> {
    const isAction = Object.hasOwn(ACTIONS, name);
    assert(mayAct || !isAction, "An action is recorded before it is taken");
    this.hasActed ||= isAction;
    return ({ ...QUESTIONS, ...ACTIONS }[name] as Method)(this.#node, ...args);
  }
}

/** Runs a check that only asks questions, for a route that is not an operation. */
export async function answerOf<Answer extends object>(
  node: RunningNode,
  check: Asking<Answer>,
): Promise<Answer> {
  const circumstances = { waitedMs: 0, isOverdue: false, isRepeat: false, isDryRun: true };
  return await (await Attempt.start(node, circumstances)).take(check, false);
}

/**
 * Commits a draft, and returns the number of its transaction; null if a file that it read has
 * changed, in which case this node has caught up with that change. Throws any other refusal.
 */
export async function commit(
  node: RunningNode,
  files: Draft,
  signature: Pick<ChangeRequest, "request" | "author" | "reason">,
): Promise<number | null> {
  const reason = signature.reason.replace(/\p{Cc}/gu, " ").slice(0, REASON_CHARACTERS_MAX)
    .toWellFormed();
  const outcome = await node.change({ ...signature, ...files.transaction(), reason });
  if (outcome.ok) return outcome.index;
  const { code, why } = outcome.problem;
  if (code !== "config.version-mismatch") throw new ProblemError(code, why);
  await node.barrier();
  return null;
}

function isAsking<Step extends object>(step: Stepping<Step>): step is Asking<Step> {
  return Symbol.iterator in step;
}
