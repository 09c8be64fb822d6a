/**
 * Makes one tree equal to another, in passes that may be repeated. A pass walks the source once, and
 * writes only what differs. `copy/DESIGN.md` says why it may trust the rest.
 *
 * @module
 */
import type { CopyPass } from "../../../base/shell/data_verbs.ts";
import { HERE } from "../../ffi/abi.ts";
import type { PathHandle } from "../fs/resolver.ts";
import { isSameOffset, readClockOffset } from "./copy/clock_offset.ts";
import { Descriptor } from "./copy/descriptor.ts";
import { identifySession, removeStamp, returnStamp, takeStamp } from "./copy/stamp.ts";
import { TreeUpdate } from "./copy/update.ts";
import { type WalkedDirectory, walkTree } from "./copy/walk.ts";
import { findFilesWithWriters, type ListedFile } from "./copy/writers.ts";
import { CopySandbox, SOURCE, TARGET } from "./copy_sandbox.ts";
import { run } from "./programs.ts";
import { mustBeMounted } from "./volumes.ts";

export { removeStamp };

const ATTEMPTS_MAX = 3;
/** Some file systems store times in steps of this length. */
const TIME_STEP_S = 2;
/** After a pass that has copied for longer, the service has probably changed much again. */
const SHORT_COPY_MS = 5000;

export interface TreeCopy {
  readonly from: PathHandle;
  readonly to: PathHandle;
  /** A file in a directory that only root can write to, which describes the copy between passes. */
  readonly stamp: string;
  readonly pass: CopyPass;
}

/**
 * Makes a pass, and resolves when the copy is durable. A live pass is repeated if it has lost a
 * directory, has taken long, or has seen the clock being set, which would leave work to the pause.
 */
export async function copyTree(copy: TreeCopy): Promise<void> {
  const { from, to, pass } = copy;
  await Promise.all([mustBeMounted(from.path), mustBeMounted(to.path)]);
  await using sandbox = await CopySandbox.open(from, to);

  let formerMs = Infinity;
  for (let attempt = 1; attempt <= (pass === "live" ? ATTEMPTS_MAX : 1); attempt++) {
    const { hasLostDirectory, wasClockSet, copyMs } = await makePass(copy, sandbox);
    const isCatchingUp = copyMs > SHORT_COPY_MS && copyMs < formerMs / 2;
    if (!hasLostDirectory && !wasClockSet && !isCatchingUp) return;
    formerMs = copyMs;
  }
}

async function makePass({ from, to, stamp, pass }: TreeCopy, sandbox: CopySandbox) {
  using source = Descriptor.openTop(sandbox.reach(SOURCE), from.path);
  using target = Descriptor.openTop(sandbox.reach(TARGET), to.path);
  // Some file systems change a file's times only when they write its mapped pages.
  await flush(from);
  const scope = { pass, session: identifySession(from.path), clock: readClockOffset() };
  const walked = walkTree({ source, target }, await takeStamp(stamp, scope));
  const unsettled = findUnsettled(source, walked, pass);
  // A mapping through overlayfs is no writer there. This makes its pages report their next change.
  if (pass === "live") await flush(from);

  const began = performance.now();
  const update = new TreeUpdate({ source, target }, walked, pass);
  for (const directory of walked) update.copyDirectory(directory);
  await flush(to);

  for (const { status } of unsettled) status.distrust();
  returnStamp(stamp, scope, update.records);
  return {
    hasLostDirectory: update.hasLostDirectory,
    wasClockSet: !isSameOffset(scope.clock, readClockOffset()),
    copyMs: performance.now() - began,
  };
}

/**
 * Returns the files that a pass is about to read, and that may change again under the same status.
 * The last pass vouches for none of them, because asking the kernel would lengthen the pause.
 */
function findUnsettled(
  source: Descriptor,
  walked: readonly WalkedDirectory[],
  pass: CopyPass,
): readonly ListedFile[] {
  const files = walked.flatMap(({ path, changes }) =>
    (changes ?? []).map(({ name, status }) => ({ path, name, status }))
  );
  if (pass === "last") return files;

  // A file that has only just changed may do so again within the same step of the clock.
  const settledBefore = Math.floor(Date.now() / 1000) - TIME_STEP_S;
  const isRecent = ({ status }: ListedFile) => status.long("ctime") >= settledBefore;
  const older = files.filter((file) => !isRecent(file) && file.status.type === HERE.S_IFREG);
  return files.filter(isRecent).concat(findFilesWithWriters(source, older));
}

async function flush(tree: PathHandle): Promise<void> {
  await run("sync", "-f", "--", tree.pinned);
}
