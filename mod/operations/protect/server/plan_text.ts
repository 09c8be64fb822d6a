/** Says what `protect` and `unprotect` are about to do with a whole server. Pure. @module */
import { formatBytes } from "../../../base/size.ts";
import { counted } from "../../../base/text/counted.ts";
import { firstOf } from "../../../base/text/first_of.ts";
import { listLinkLines } from "../link.ts";
import { isWaived } from "../plan.ts";
import { findServerAddress, nameSource, planBoot, type ServerPlan } from "./plan.ts";

const NAMED_MAX = 30;

/** Returns the plan of `protect`, as sentences. */
export function describeProtect(plan: ServerPlan): string[] {
  const { source: host, standby, hosts, disk, service } = plan;
  const { fileSystems, workload } = service.details;
  const source = nameSource(plan);
  const { mac } = planBoot(plan);
  const { files = 0, bytes = 0, size = 0 } = disk ?? {};
  const places = [host, standby].flatMap((node) =>
    hosts[node]?.volume ? [`${hosts[node].volume} on ${node}`] : []
  );
  const list = (names: readonly string[]) => firstOf(names, NAMED_MAX) || "none";

  return [
    `${source} becomes the container server:${service.name}: ${host} runs it, and ${standby} takes over`,
    `${counted(files, "file")} (${formatBytes(bytes)}) in ${list(fileSystems)} are copied to ` +
    `a new replicated disk of ${formatBytes(size)}: ${places.join(", ")}`,
    ...listLinkLines(plan),
    isWaived("trial", plan.request)
      ? "accepted: the copy is not tried before the pause"
      : `while ${source} still serves, the copy is tried on ${standby}, without a network`,
    `these units must run: ${list(workload.units)}`,
    `these ports must be open: ${list(workload.ports)}`,
    `${source} is then parked: even after a reboot, it runs no service or job, and has no address`,
    `clients reach the server at ${findServerAddress(plan)}, with the MAC ${mac}`,
    "it uses the kernel of its host, where its root has no privileges",
    `if a unit or port is missing then, ${source} gets the present files back, and serves again`,
  ];
}

/** Returns the plan of `unprotect`, as sentences. */
export function describeUnprotect(plan: ServerPlan): string[] {
  const { name, resource } = plan.service;
  const source = nameSource(plan);
  const address = findServerAddress(plan);

  return [
    `the present files of server:${name} replace those of ${source}, which must be switched on`,
    `${resource} is removed, and ${source} runs its services and jobs again`,
    `${source} takes the address ${address} back`,
    "the disk is no longer replicated; both hosts keep their volumes",
  ];
}
