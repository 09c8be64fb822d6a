/** The records from which a simulated manager learns that replication fences a resource. @module */
import {
  databasePath,
  DURABLE,
  newDatabase,
  printDatabase,
} from "../../base/cluster/replicated_database.ts";
import { diskPath, FIRST_PORT, printDisk, UNEVENTFUL } from "../../base/cluster/replicated_disk.ts";
import { decodeText } from "../../base/codec/bytes.ts";

/** The minor number of the simulated DRBD device. */
export const MINOR = 200;

/** Returns the path and the text of the record of a disk or a database whose copies are current. */
export function recordOf(
  id: string,
  { nodes, writer }: { readonly nodes: readonly string[]; readonly writer: string | null },
): readonly [string, string] {
  const [kind, name = ""] = id.split(":");
  const each = <T>(value: T) => Object.fromEntries(nodes.map((node) => [node, value]));
  if (kind === "disk") {
    const copies = { nodes, current: nodes, at: 0, devices: each("/dev/vg0/data"), isNew: false };
    const disk = { ...UNEVENTFUL, ...copies, minor: MINOR, port: FIRST_PORT };
    return [diskPath(name), decodeText(printDisk(disk)) ?? ""];
  }
  const database = {
    ...newDatabase(nodes, 0),
    writer,
    current: each(DURABLE),
    checks: each(""),
    instances: each({ proven: "run" }),
  };
  return [databasePath(name), decodeText(printDatabase(database)) ?? ""];
}
