/** `pentad disk list`: lists the replicated disks. @module */
import { withShownCopies } from "../../base/cluster/replicated_disk.ts";
import { currentText, workText } from "../../explain/mod.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { Cli } from "../cli.ts";
import { localDate } from "../output/status.ts";
import { allDisks } from "./disks.ts";
import { allScheduled, scheduledRow } from "./scheduled.ts";
import { showDiskName } from "../../base/volumes/labels.ts";

export async function listDisks(cli: Cli): Promise<void> {
  const disks = [...await allDisks(cli)];
  const scheduled = [...await allScheduled(cli)];
  if (cli.print.format === "json") {
    const told = disks.map(([name, disk]) => ({ name, ...disk }));
    const copies = scheduled.map(([name, copy]) => ({ name, ...copy }));
    return cli.print.json({ schema: "pentad.disks/1", disks: told, scheduled: copies });
  }
  const { disks: seen = [] } = await cli.client.get<StatusDocument>("/v1/status");
  const now = new Map(seen.map((disk) => [disk.name, workText(disk)]));
  cli.print.table(
    ["DISK", "DEVICE", "COPIES", "CURRENT", "SINCE", "NOW"],
    [
      ...disks.map(([name, disk]) =>
        disk === null ? [name, "–", "–", "this disk's definition cannot be read", "–", "–"] : [
          showDiskName(seen.find((each) => each.name === name) ?? { name }),
          `/dev/drbd${disk.minor}`,
          disk.nodes.map((node) => `${node}:${disk.devices[node]}`).join(" "),
          currentText(withShownCopies(disk, seen.find((each) => each.name === name))),
          localDate(disk.at),
          now.get(name) || "–",
        ]
      ),
      ...scheduled.map(([name, copy]) => [...scheduledRow(name, copy), "–"]),
    ],
  );
}
