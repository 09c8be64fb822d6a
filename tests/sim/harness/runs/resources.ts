/** The IDs of the resources in a seeded run. @module */
import { type ResourceId, resourceId } from "../../../../mod/base/id.ts";

/**
 * Returns the ID of the simulated resource with index `at`, cycling through four resource types.
 */
export function drawnResource(at: number): ResourceId {
  const names = [`exec:r${at}`, `ip:10.9.0.${at}`, `ocf:r${at}`, `systemd:r${at}`];
  return resourceId(names[at % names.length] ?? "");
}

/** Returns the resource ID of the simulated virtual machine with index `at`. */
export function drawnMachine(at: number): ResourceId {
  return resourceId(`vm:${FIRST_VMID + at}`);
}

const FIRST_VMID = 100;

/**
 * Returns the IDs of all resources in a simulation run, with the virtual machines last. The run's
 * plan refers to them by index.
 */
export function runResources(
  { resources, machines }: { readonly resources: number; readonly machines: number },
): readonly ResourceId[] {
  return [
    ...Array.from({ length: resources }, (_, at) => drawnResource(at)),
    ...Array.from({ length: machines }, (_, at) => drawnMachine(at)),
  ];
}
