/** `pentad disk show`: everything about one disk. @module */
import {
  type DiskComparison,
  type ReplicatedDisk,
  withShownCopies,
} from "../../base/cluster/replicated_disk.ts";
import type { StatusDocument } from "../../node/view.ts";
import { currentText, FLAW_TEXTS, workText } from "../../explain/mod.ts";
import { formatBytes } from "../../base/size.ts";
import type { Cli } from "../cli.ts";
import { localDate } from "../output/status.ts";
import { storedDisk } from "./disks.ts";
import { resolveDisk } from "../../base/volumes/labels.ts";

export async function showDisk(cli: Cli, given: string): Promise<void> {
  const { disks = [] } = await cli.client.get<StatusDocument>("/v1/status");
  const name = resolveDisk(disks, given);
  const stored = await storedDisk(cli, name);
  const status = disks.find((each) => each.name === name);
  const disk = withShownCopies(stored, status);
  if (cli.print.format === "json") {
    return cli.print.json({ schema: "pentad.disk/1", disk: { name, ...disk }, status });
  }
  const { nodes, devices, at, faults, comparison } = disk;
  const size = status?.size_bytes ?? disk.size;
  const work = status === undefined ? "" : workText(status);
  cli.print.line(
    `device      /dev/drbd${disk.minor}${size === null ? "" : `, ${formatBytes(size)}`}`,
  );
  if (status?.volume !== undefined) cli.print.line(`volume      ${status.volume}`);
  cli.print.line(`current     ${currentText(disk)}, since ${localDate(at)}`);
  if (disk.sole !== undefined) cli.print.line(`sole owner  ${disk.sole.node}`);
  if (work !== "") cli.print.line(`now         ${work}`);
  for (const node of nodes) {
    const state = faults[node] ?? stateText(disk, node);
    cli.print.line(`copy        ${node}:${devices[node]}   ${state}`);
  }
  cli.print.line(`compared    ${comparedText(comparison)}`);
}

function stateText(
  { rejected, disputed, flaws, current, at }: ReplicatedDisk,
  node: string,
): string {
  const flaw = flaws[node];
  if (disputed.includes(node)) return "quarantined: it differs from the copy in use";
  if (rejected.includes(node)) return "quarantined: its newer writes were abandoned";
  if (flaw !== undefined) return FLAW_TEXTS[flaw];
  if (current.includes(node)) return "current";
  const isCompared = current.length > 0 || Object.keys(flaws).length > 0;
  return isCompared ? `old, as of ${localDate(at)}` : "not compared with the other copy yet";
}

function comparedText(comparison: DiskComparison | null): string {
  if (comparison === null) return "never; runs one night a week if the disk is in use";
  const { asked, ended, differed } = comparison;
  if (ended === null) return `since ${localDate(asked)}, while the disk is in use`;
  return `${localDate(ended)}: ${differed === 0 ? "equal" : `${formatBytes(differed)} differed`}`;
}
