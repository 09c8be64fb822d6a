/** `pentad disk grow`: enlarges a replicated disk. @module */
import { ProblemError } from "../../base/problem/problem.ts";
import { formatBytes, parseSize } from "../../base/size.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { changeDisk, storedDisk, untilDisk } from "./change.ts";

/** Enlarges a disk to SIZE, or by +SIZE. Volumes that pentad created grow with it. */
export async function growDisk(cli: Cli, name: string, text: string): Promise<void> {
  const { disk } = await storedDisk(cli, name);
  const { disks = [] } = await cli.client.get<StatusDocument>("/v1/status");
  const known = disks.find((each) => each.name === name)?.size_bytes ?? disk.size;
  const asked = parseSize(text.replace(/^\+/, ""));
  if (asked === null) {
    throw new ProblemError("cli.usage", `"${text}" is not a valid size (examples: 200G, +50G)`);
  }
  if (known === null) {
    const why = `run this on ${disk.nodes.join(" or ")}: this node does not know the disk's size`;
    throw new ProblemError("cli.usage", why);
  }
  const size = text.startsWith("+") ? known + asked : asked;
  if (size < known) {
    const why = `the disk is ${formatBytes(known)} and cannot be shrunk`;
    throw new ProblemError("cli.usage", why);
  }
  await changeDisk(cli, name, (before) => ({ ...before, size }), `growing to ${formatBytes(size)}`);
  await untilDisk(
    cli,
    name,
    (_, status) => status === undefined || (status.size_bytes ?? size) >= size,
  );
  cli.print.note(
    `now enlarge the file system on it, for example with resize2fs /dev/drbd${disk.minor}`,
  );
}
