/**
 * Cuts the power of the host that runs a task, once in each task of `protect` and `unprotect` that works
 * on files. A cut of the source needs no real DRBD, so only the twin has those.
 *
 * @module
 */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { UNIT_DIRECTORY } from "../../../../mod/base/server/source/parking.ts";
import { until } from "../../../../scripts/lab/shell.ts";
import { BEGIN_SECONDS, isWhole } from "../../forming.ts";
import { type BootedSite, NODE_NAMES, type NodeName } from "../site.ts";
import { Ledger } from "./ledger.ts";
import type { Source } from "./source.ts";
import { deleteVolumes, log } from "./steps.ts";

const COMMANDS = {
  protect: {
    input: { service: "server:office", source: "root@office" },
    tasks: [
      "preparing office",
      "copying the files",
      "trying the copy",
      "copying what has changed",
      "parking office",
      "copying the last changes",
      "comparing its units and ports",
    ],
    serving: { done: "server", undone: "source" },
  },
  unprotect: {
    input: { service: "office" },
    tasks: [
      "copying the files back",
      "copying back what has changed",
      "copying the last changes back",
      "unparking office",
    ],
    serving: { done: "source", undone: "server" },
  },
} as const;

/** A server has the units of its network in a directory of pentad's own. A source keeps nothing. */
const FIND_LEFTOVERS = {
  server: `find /etc -name '*pentad*' ! -path '${UNIT_DIRECTORY}/*'`,
  source: "find /etc -name '*pentad*'",
} as const;

/** A task is cut at a random time in this range. Its worker needs the first seconds to start. */
const CUT_AFTER_MS = { min: 3000, max: 7000 };
const LOOK_MS = 700;

interface Operation {
  readonly status: string;
  readonly progress: string;
  readonly node: NodeName;
  readonly problem?: { readonly why: string } | null;
}

/** A cut may take a command back. The other side must then serve, and a repetition must succeed. */
export async function cutEachTask(site: BootedSite, office: Source): Promise<void> {
  await using ledger = await Ledger.start(site.lab, office.address);

  for (const [verb, { input, tasks, serving }] of Object.entries(COMMANDS)) {
    const uncut = new Set<string>(tasks);
    for (let isDone = false; !isDone;) {
      const { size } = uncut;
      await site.nodes.nodeA.until("it is whole", isWhole, BEGIN_SECONDS);
      const { id } = await site.nodes.nodeA.ask("POST", `/v1/${verb}`, input, BEGIN_SECONDS);
      const { status, problem } = await followOperation(site, id, uncut);
      log(`${verb} is ${status}${problem ? `: ${problem.why}` : ""}`);

      isDone = status === "done";
      assert.ok(isDone || (status === "undone" && uncut.size < size), "only a cut takes it back");
      const side = isDone ? serving.done : serving.undone;
      await office.expectServing(side);
      log(await ledger.check());
      assert.equal(await office.run(FIND_LEFTOVERS[side]), "");
      if (side === "server") await site.heal();
      else if (verb === "unprotect") await deleteVolumes(site, office.name);
    }
    assert.deepEqual([...uncut], [], "every task has been cut");
  }
}

/** Cuts the `uncut` tasks as they come up, and returns the operation once it has ended. */
async function followOperation(
  site: BootedSite,
  id: string,
  uncut: Set<string>,
): Promise<Operation> {
  for (let previous = "";;) {
    const operation = await awaitChange(site, id, previous);
    const { status, progress, node } = operation;
    if (hasEnded(operation)) return operation;
    previous = progress;
    log(`  ${node}: ${progress}`);
    if (status !== "running" || !uncut.delete(nameTask(progress))) continue;

    const { min, max } = CUT_AFTER_MS;
    const afterMs = Math.round(min + Math.random() * (max - min));
    await delay(afterMs);
    log(`${node} loses power, ${afterMs} ms after "${progress}"`);
    await site.cutPower(node);
    await site.boot(node);
  }
}

async function awaitChange(site: BootedSite, id: string, progress: string): Promise<Operation> {
  let found: Operation | null = null;
  await until(`the operation gets past "${progress}"`, 2 * BEGIN_SECONDS, async () => {
    assert.deepEqual(site.listResets(), [], "no host is reset");
    await delay(LOOK_MS);
    for (const node of NODE_NAMES) {
      found = await site.nodes[node].ask("GET", `/v1/operations/${id}`).catch(() => null);
      if (found !== null) return hasEnded(found) || nameTask(found.progress) !== nameTask(progress);
    }
    return false;
  });
  return found ?? assert.fail();
}

function hasEnded({ status }: Operation): boolean {
  return ["done", "undone", "failed"].includes(status);
}

function nameTask(progress: string): string {
  return progress.replace(/: .*/s, "").replace("releasing office", "unparking office");
}
