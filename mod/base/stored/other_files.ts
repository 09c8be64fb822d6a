/** What pentad stores outside /etc/pve and the state directory. @module */
import type { StoredFile } from "./stored_file.ts";

export const OTHER_FILES = {
  // These outlast a restart of the daemon, so the next version reads them.
  processes: {
    path: "/run/pentad/resources.json",
    holds: "the processes of the running resources",
    since: "0.1.0",
    reader: "host/linux/process/session.ts#readRecords",
    version: 1,
  },
  cleanups: {
    path: "/run/pentad/held/*",
    holds: "what a resource holds, and how to release it",
    since: "0.1.0",
    reader: "host/linux/process/cleanup_records.ts#HeldList",
    version: 1,
  },
  pauses: {
    path: "/run/pentad/pause*.json",
    holds: "the plan and the record of a pause",
    since: "0.4.0",
    reader: "host/linux/pause/pause_files.ts#readPause",
    version: 1,
  },
  gates: {
    path: "/run/pentad/gates/*",
    holds: "the network gate of a server or a guest",
    since: "0.5.0",
    reader: "host/linux/gate/port.ts#openGates",
    olderVersion: "removes the host's gates, and ignores network_gate",
  },

  // Other hosts read these, perhaps years later.
  witnessVolumes: {
    path: "/var/lib/pentad-witness/*.json",
    holds: "a cluster's volume on a witness server",
    since: "0.1.0+1da4955c",
    reader: "host/witness/serve/volume_files.ts#parseRecord",
    version: 1,
  },
  sharedDisk: {
    path: "a witness's disk or volume",
    holds: "the votes and the leases",
    since: "0.1.0",
    reader: "storage/layout/block.ts#openBlock",
    version: 1,
    reportedAs: "disk",
    isShared: true,
  },
  pool: {
    path: "a disk with snapshots",
    holds: "the label and the catalog of its pool",
    since: "0.5.0",
    reader: "host/linux/pool/header.ts#readContents",
    version: 1,
    olderVersion: "is refused, because it could not mount the disk",
  },
  sourceRecord: {
    path: "record.json of a whole server",
    holds: "its source, for unprotect",
    since: "0.4.0",
    reader: "base/server/source/record_format.ts#parseSourceRecord",
    version: 1,
  },
  sourceFacts: {
    path: "facts.json.gz of a whole server",
    holds: "what ran on its source",
    since: "0.5.0",
    reader: "base/server/facts/reading.ts#parseReading",
    version: 1,
    olderVersion: "ignores it",
  },
  backupDefinition: {
    path: "definition.json in a backup",
    holds: "the service's definition, for a restore on new hosts",
    since: "0.5.0",
    reader: "base/recovery/definition.ts#parseDefinition",
    version: 1,
    olderVersion: "cannot restore a backup",
  },
} as const satisfies Record<string, StoredFile>;
