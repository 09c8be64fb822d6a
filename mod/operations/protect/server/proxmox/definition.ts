/**
 * Reads and writes the definition of a server's container. Unless it has the right to serve, it has a
 * lock that no takeover removes, and no network. Pure.
 *
 * @module
 */
import { ProblemError } from "../../../../base/problem/problem.ts";
import { findSetting, isUnused, listDrives } from "../../../../base/proxmox/drives.ts";
import { GUEST_LIMITS } from "../../../../base/server/limits.ts";
import { parseVmid } from "../../../../base/volumes/labels.ts";
import { STORAGE_ID } from "../../../../base/volumes/volume.ts";
import { definitionPath } from "../../../../ha/agents/vm/vm.ts";
import { fileText } from "../../../../ha/mod.ts";
import { resourceIn } from "../../../files/definitions.ts";
import type { Ground } from "../../../operation.ts";
import { listVolumes } from "../../../volumes/stored.ts";
import { planBoot } from "../plan.ts";
import type { GuestServerPlan } from "../plan_types.ts";

const FIRST_VMID = 100;
const GUEST_KINDS = ["vm", "ct"] as const;
const MIB = 1024 ** 2;
/** Proxmox VE shows these lines as the container's notes, and keeps them as they are. */
const COPYING = "#pentad is copying a server into this container. Do not unlock it.\n";
const KEPT = "#pentad keeps this copy of a server for the next attempt to protect it.\n";
const RETURNED = "#This server runs on its own machine again. This container has its old files.\n";

export interface Definition {
  readonly node: string;
  readonly path: string;
  readonly text: string;
}

/** Returns the definition with the plan's VMID, on whichever node it is. */
export function findDefinition(
  plan: GuestServerPlan,
  { files, status }: Ground,
): Definition | null {
  for (const { name: node } of status.nodes) {
    const path = definitionPath(node, plan.service.details.guest.vmid, "ct");
    const bytes = files.read(path);
    if (bytes !== null) return { node, path, text: fileText(bytes).text };
  }
  return null;
}

/** Returns the first VMID from `lowest` on that no guest, resource or replicated volume has. */
export function findFreeVmid(cluster: Ground, lowest = readLowestVmid(cluster)): number {
  const { files, status } = cluster;
  const volumes = listVolumes(files).map(({ volume }) => parseVmid(volume.name));

  for (let vmid = lowest;; vmid++) {
    const paths = status.nodes.flatMap(({ name }) =>
      GUEST_KINDS.map((kind) => definitionPath(name, vmid, kind))
    );
    // A transaction has a limited number of preconditions, so only the result becomes one.
    if (volumes.includes(vmid) || paths.some((path) => files.peek(path))) continue;
    if (GUEST_KINDS.some((kind) => resourceIn(cluster, `${kind}:${vmid}`) !== null)) continue;
    if (paths.every((path) => files.read(path) === null)) return vmid;
  }
}

/** Returns the definition during the copy. With the type `unmanaged`, Proxmox VE edits no file inside. */
export function renderLocked(plan: GuestServerPlan): string {
  const { storage, volume, hostname, memoryMib, devices } = plan.service.details.guest;
  const { privileged } = plan.request;
  const features = [
    "nesting=1",
    ...privileged ? ["mount=nfs;nfs4;cifs"] : [],
    ...!privileged && plan.service.details.workload.containers ? ["keyctl=1"] : [],
    ...devices.includes("/dev/fuse") ? ["fuse=1"] : [],
  ];
  const sizeMib = measureRoot(plan) / MIB;
  const size = sizeMib % 1024 === 0 ? `${sizeMib / 1024}G` : `${sizeMib}M`;

  const settings = {
    arch: "amd64",
    cmode: "console",
    ...devices.includes("/dev/net/tun") && { dev0: "/dev/net/tun,mode=0666" },
    features: features.join(),
    hostname,
    lock: "create",
    memory: memoryMib,
    ostype: "unmanaged",
    rootfs: `${storage}:${volume},size=${size}`,
    swap: 512,
    tty: 0,
    ...!privileged && { unprivileged: 1 },
    ...GUEST_LIMITS,
  };
  return COPYING + Object.entries(settings).map(([key, value]) => `${key}: ${value}\n`).join("");
}

/** Returns the definition with which the container serves. */
export function renderServing(plan: GuestServerPlan): string {
  const { innerInterface, mac } = planBoot(plan);
  const net =
    `name=${innerInterface},${plan.service.details.guest.bridge},hwaddr=${mac.toUpperCase()}`;
  return renderLocked(plan).replace(COPYING, "").replace(
    /^lock: .*/m,
    () => `net0: ${net},type=veth`,
  );
}

/** Returns a definition with which neither a start nor a rollback can take the source's address. */
export function renderReturned({ text }: Definition): string {
  const isolated = text.replace(/^(net\d+|onboot|lxc\.net\.[\w.]+)\s*[:=].*\n?/gm, "");
  return `${RETURNED}lock: disk\n${isolated}`;
}

/** Returns the definition of a container that has never served, and is kept for the next attempt. */
export function renderKept(plan: GuestServerPlan): string {
  return renderLocked(plan).replace(COPYING, KEPT).replace(/^lock: .*/m, "lock: disk");
}

/** Returns the size of the root volume in bytes, rounded up to a MiB. */
export function measureRoot({ disk }: GuestServerPlan): number {
  return MIB * Math.ceil((disk?.size ?? 0) / MIB);
}

/** True for a container that `protect` has created, and that has never served. */
export function isUnfinished(definition: Definition | null): boolean {
  return definition?.text.startsWith(COPYING) === true;
}

/** Throws if somebody has unlocked the container during the copy, or has asked HA to start it. */
export function mustBeUntouched(plan: GuestServerPlan, cluster: Ground): void {
  const { resource } = plan.service;
  const definition = findDefinition(plan, cluster);
  const isLocked = isUnfinished(definition) &&
    findSetting(definition?.text ?? "", "lock") === "create";
  const defined = resourceIn(cluster, resource);
  if (isLocked && (defined === null || defined.get("state") === "stopped")) return;
  throw new ProblemError(
    "ha.task-failed",
    `somebody has unlocked or started ${resource} during the copy`,
  );
}

/** Throws unless the way back can stop the container, and would copy all of its files. */
export function mustBeReturnable(plan: GuestServerPlan, cluster: Ground): void {
  const { resource: id } = plan.service;
  const refusal = (why: string) => new ProblemError("ha.cannot-unprotect", `${id} ${why}`);
  const text = findDefinition(plan, cluster)?.text;
  if (text === undefined) throw refusal("has been destroyed");

  const drives = listDrives(text).filter((each) => each.snapshot === null && !isUnused(each));
  const other = drives.find(({ key }) => key !== "rootfs");
  if (other !== undefined) {
    throw refusal(
      `has ${other.key}, which would stay behind; move its files to the root, and detach it`,
    );
  }
  if (drives.some(({ value }) => /\bidmap=/.test(value))) {
    throw refusal("has the option idmap on its root, so files would get other owners; remove it");
  }

  const defined = resourceIn(cluster, id);
  const isManaged = defined !== null && defined.get("state") !== "ignored";
  if (isManaged && drives.every(({ storage }) => STORAGE_ID.test(storage))) return;
  throw refusal(`must be in HA and on replicated storage; run pentad protect ${id} first`);
}

function readLowestVmid({ files }: Ground): number {
  const { text } = fileText(files.read("datacenter.cfg") ?? new Uint8Array());
  return Math.max(FIRST_VMID, Number(/^next-id:.*\blower=(\d{1,8})\b/m.exec(text)?.[1] ?? 0));
}
