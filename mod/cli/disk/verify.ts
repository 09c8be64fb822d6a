/** `pentad disk verify`: compares the two copies of a replicated disk. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import { formatBytes } from "../../base/size.ts";
import type { Cli } from "../cli.ts";
import { changeDisk, storedDisk, untilDisk } from "./change.ts";

/** Requests a block-by-block comparison of the two copies, and reports any differences. */
export async function verifyDisk(cli: Cli, name: string): Promise<void> {
  const asked = Date.now();
  await changeDisk(cli, name, (disk) => {
    if (disk.current.length === 2) {
      return { ...disk, comparison: { asked, ended: null, differed: 0 } };
    }
    const why =
      `only the copy on ${disk.current.join()} is current, so the copies are bound to differ`;
    throw new ProblemError("storage.copy-unready", why);
  }, "comparison requested");
  cli.print.note("the node that uses the disk is comparing all blocks; the disk remains usable");
  await untilDisk(cli, name, ({ comparison }) => (comparison?.ended ?? null) !== null);
  const { comparison } = (await storedDisk(cli, name)).disk;
  if (comparison === null || comparison.ended === null) {
    throw new ProblemError("node.timeout", "another comparison has started in the meantime");
  }
  const { differed } = comparison;
  cli.print.line(
    differed === 0
      ? "the two copies are identical"
      : `${formatBytes(differed)} differed and will be copied again from the node that uses ` +
        `the disk`,
  );
}
