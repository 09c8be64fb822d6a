/** `pentad disk show`: everything about one disk. @module */
import type { DiskComparison } from "../../base/cluster/replicated_disk.ts";
import type { StatusDocument } from "../../node/view.ts";
import { currentText, workText } from "../../explain/mod.ts";
import { formatBytes } from "../../base/size.ts";
import type { Cli } from "../cli.ts";
import { localDate } from "../output/status.ts";
import { storedDisk } from "./change.ts";

export async function showDisk(cli: Cli, name: string): Promise<void> {
  const { disk } = await storedDisk(cli, name);
  const { disks = [] } = await cli.client.get<StatusDocument>("/v1/status");
  const status = disks.find((each) => each.name === name);
  if (cli.print.format === "json") {
    return cli.print.json({ schema: "pentad.disk/1", disk: { name, ...disk }, status });
  }
  const { nodes, devices, current, at, faults, comparison, rejected } = disk;
  const size = status?.size_bytes ?? disk.size;
  const work = status === undefined ? "" : workText(status);
  cli.print.line(
    `device      /dev/drbd${disk.minor}${size === null ? "" : `, ${formatBytes(size)}`}`,
  );
  cli.print.line(`current     ${currentText(disk)}, since ${localDate(at)}`);
  if (work !== "") cli.print.line(`now         ${work}`);
  for (const node of nodes) {
    const state = faults[node] ??
      (rejected.includes(node)
        ? "quarantined: its newer writes were abandoned"
        : current.includes(node)
        ? "current"
        : `old, as of ${localDate(at)}`);
    cli.print.line(`copy        ${node}:${devices[node]}   ${state}`);
  }
  cli.print.line(`compared    ${comparedText(comparison)}`);
}

function comparedText(comparison: DiskComparison | null): string {
  if (comparison === null) return "never; runs one night a week if the disk is in use";
  const { asked, ended, differed } = comparison;
  if (ended === null) return `since ${localDate(asked)}, while the disk is in use`;
  return `${localDate(ended)}: ${differed === 0 ? "equal" : `${formatBytes(differed)} differed`}`;
}
