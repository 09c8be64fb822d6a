/** The kind `ct`: a container that Proxmox VE's `lxc/VMID.conf` defines. @module */
import type { CtAction } from "../action.ts";
import { findGuestExit } from "../../gate/guest_exits.ts";
import { NETWORK_GATE } from "../property.ts";
import type { ResourceKind } from "../resource_kind.ts";
import { linkedDisks, listVolumeDisks } from "../vm/disk_links.ts";
import { DEFINITION_FOLDERS, vmidFault } from "../vm/vm.ts";
import { CT_TIMEOUTS, CtDriver } from "./ct_driver.ts";
import { inspectCt } from "./readiness.ts";

export const ctKind: ResourceKind<CtAction> = {
  name: "ct",
  summary: "Proxmox VE container",
  position: 8,
  properties: { network_gate: NETWORK_GATE },
  timeouts: CT_TIMEOUTS,
  feature: "containers",
  read: (name) => vmidFault(name) ?? { kind: "ct", vmid: Number(name), file: null },
  identity: ({ vmid }) => [vmid],
  inspect: inspectCt,
  logSource: () => ({ from: "output" }),
  disks: (action) => [...linkedDisks(action), ...listVolumeDisks(action)],
  findExit: findGuestExit,
  driver: (ports) => new CtDriver(ports.process),
  guestFolder: DEFINITION_FOLDERS.ct,
  hasSlowChecks: true,
};
