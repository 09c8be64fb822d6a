/** The kind `disk`: a replicated disk, which runs on the node that may write to it. @module */
import { isDiskName } from "../../../base/cluster/replicated_disk.ts";
import type { DiskAction } from "../action.ts";
import type { ResourceKind } from "../resource_kind.ts";
import { DiskDriver } from "./disk_driver.ts";
import { DISK_TIMEOUTS } from "./drbd.ts";

export const diskKind: ResourceKind<DiskAction> = {
  name: "disk",
  position: 6,
  properties: {},
  timeouts: DISK_TIMEOUTS,
  feature: "replicated-disks",
  read: (name) =>
    isDiskName(name) ? { kind: "disk", disk: name } : `"${name}" is not a valid disk name`,
  identity: ({ disk }) => [disk],
  provides: () => ["/dev"],
  disks: ({ disk }) => [disk],
  freezeTarget: () => ({ by: "nothing" }),
  driver: (ports) => new DiskDriver(ports.process),
  preparesMove: true,
  preparesStop: () => true,
  hasOwnCommand: true,
};
