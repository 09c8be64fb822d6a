/** The kind `vm`: a virtual machine that `qemu-server/VMID.conf` defines. @module */
import type { VmAction } from "../action.ts";
import { findGuestExit } from "../../gate/guest_exits.ts";
import { NETWORK_GATE } from "../property.ts";
import type { ResourceKind } from "../resource_kind.ts";
import { DEFINITION_FOLDERS, VM_TIMEOUTS, vmidFault } from "./vm.ts";
import { VmDriver } from "./vm_driver.ts";
import { disksOfMachine, inspectMachine } from "./readiness.ts";

export const vmKind: ResourceKind<VmAction> = {
  name: "vm",
  position: 5,
  properties: { network_gate: NETWORK_GATE },
  timeouts: VM_TIMEOUTS,
  feature: null,
  read: (name) =>
    vmidFault(name) ?? { kind: "vm", vmid: Number(name), file: null, by: null, remarks: [] },
  identity: ({ vmid }) => [vmid],
  inspect: inspectMachine,
  logSource: () => ({ from: "output" }),
  disks: disksOfMachine,
  freezeTarget: ({ by, vmid }) =>
    by === "qm" ? { by: "unit", unit: `${vmid}.scope` } : { by: "processes" },
  findExit: findGuestExit,
  driver: (ports) => new VmDriver(ports),
  guestFolder: DEFINITION_FOLDERS.vm,
  migratesLive: true,
  hasSlowChecks: true,
};
