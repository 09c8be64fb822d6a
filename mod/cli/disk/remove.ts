/** `pentad disk remove`: removes a replicated disk from the cluster. @module */
import { isToBeMade } from "../../base/cluster/disk_place.ts";
import { diskPath, parseDisk } from "../../base/cluster/replicated_disk.ts";
import { encodeText } from "../../base/codec/bytes.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Cli } from "../cli.ts";
import { readTreeFile } from "../client/tree_file.ts";
import { refuseResource, removeRecord, removeRule } from "./resource.ts";

export async function removeDisk(cli: Cli, name: string): Promise<void> {
  const { text, version } = await readTreeFile(cli, diskPath(name));
  if (version === 0) throw new ProblemError("storage.no-disk", `there is no disk "${name}"`);
  await refuseResource(cli, name);
  await removeRecord(cli, name, { path: diskPath(name), version });
  await removeRule(cli, name);
  const disk = parseDisk(encodeText(text));
  for (const [node, place] of Object.entries(disk?.devices ?? {})) {
    if (isToBeMade(place)) continue;
    cli.print.note(`the data remains in ${place} on ${node} until you delete it`);
  }
}
