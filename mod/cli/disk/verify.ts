/** `pentad disk verify`. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import { formatBytes } from "../../base/size.ts";
import type { Cli } from "../cli.ts";
import { changeDisk, storedDisk, untilDisk } from "./change.ts";

/** Has both copies compared block by block, and reports what differed. */
export async function verifyDisk(cli: Cli, name: string): Promise<void> {
  const asked = Date.now();
  await changeDisk(cli, name, (disk) => {
    if (disk.current.length === 2) {
      return { ...disk, comparison: { asked, ended: null, differed: 0 } };
    }
    const why = `only the copy of ${disk.current.join()} is current, so they differ anyway`;
    throw new ProblemError("storage.copy-unready", why);
  }, "a comparison is asked for");
  cli.print.note("the node that uses the disk compares all blocks, while it is in use");
  await untilDisk(cli, name, ({ comparison }) => (comparison?.ended ?? null) !== null);
  const { comparison } = (await storedDisk(cli, name)).disk;
  if (comparison === null || comparison.ended === null) {
    throw new ProblemError("node.timeout", "another comparison has begun meanwhile");
  }
  const { differed } = comparison;
  cli.print.line(
    differed === 0
      ? "both copies are equal"
      : `${formatBytes(differed)} differed, and are copied again from the node that uses the disk`,
  );
}
