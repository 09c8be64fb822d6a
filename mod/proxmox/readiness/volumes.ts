/**
 * Whether a node has a guest's volumes. The texts name storages, not guests, so that hundreds of
 * guests share a few notes in the readiness frame.
 *
 * @module
 */
import { STORAGE_TYPE } from "../../base/volumes/volume.ts";
import { PLUGIN_FILE } from "../../base/proxmox/storages.ts";
import { DISK_LINKS } from "../../ha/agents/vm/disk_links.ts";
import { factsAt, isProvided, needFile, needProgram } from "../../ha/readiness/files.ts";
import type { GuestCheck } from "./guest_check.ts";
import type { Volume } from "./guest_needs.ts";
import { fileOf, jobFor, type Storage } from "./pve_settings.ts";

export function needVolume(check: GuestCheck, volume: Volume): void {
  if (volume.source.startsWith(`${DISK_LINKS}/`)) return needDisk(check, volume);
  if (volume.source.startsWith("/")) return needPath(check, volume);
  const colon = volume.source.indexOf(":");
  const [id, name] = [volume.source.slice(0, colon), volume.source.slice(colon + 1)];
  const storage = check.settings.storages.get(id);
  if (storage === undefined || colon < 0) {
    const what = `the storage of "${volume.source}" is not defined`;
    return check.lacks({ cause: "data-missing", what, remedy: "add it with pvesm add" });
  }
  if (!isEnabled(check, storage)) return;
  if (check.subject.action.kind === "vm") needContentType(check, volume, storage);
  if (storage.type === STORAGE_TYPE) return needReplicated(check, volume, storage);
  // A resource that starts earlier may mount a disk that moves with the guest.
  if (storage.path !== null && isProvided(check, storage.path)) return;
  const isAtHand = storage.isShared || volume.isShared || check.owner === check.node;
  if (volume.role === "generated") return needActive(check, storage);
  if (volume.role === "data" && !isAtHand) return needReplica(check, { volume, storage, name });
  needContent(check, { volume, storage, name });
  if (volume.role === "iso" && !isAtHand) localDisc(check, `storage "${id}"`);
}

interface Stored {
  readonly volume: Volume;
  readonly storage: Storage;
  readonly name: string;
}

function isEnabled(check: GuestCheck, { id, type, isDisabled, nodes }: Storage): boolean {
  if (!isDisabled && (nodes === null || nodes.includes(check.node))) return true;
  const option = isDisabled ? "--disable 0" : `--nodes ${[...nodes ?? [], check.node].join()}`;
  const what = `the storage "${id}" is not enabled`;
  const remedy = type === STORAGE_TYPE && !isDisabled
    ? `nothing: only ${nodes?.join(" and ")} have its volumes`
    : `run pvesm set ${id} ${option}`;
  check.lacks({ cause: "data-missing", what, remedy });
  return false;
}

/** A machine keeps running when its kind of content is withdrawn, but starts nowhere. */
function needContentType(check: GuestCheck, { role, source }: Volume, storage: Storage): void {
  const { id, content } = storage;
  const type = source.startsWith(`${id}:iso/`) ? "iso" : role === "data" ? "images" : null;
  if (type === null || content === null || content.includes(type)) return;
  const all = [...content.filter((each) => each !== "none"), type].join();
  check.lacks({
    cause: "definition",
    what: `the storage "${id}" does not allow the content type ${type}`,
    remedy: `run pvesm set ${id} --content ${all}`,
  });
}

function needActive(check: GuestCheck, { id, path }: Storage): void {
  const isActive = check.isActive(id);
  if (isActive === false) return unavailable(check, id);
  if (isActive === null && (path === null || factsAt(check, path)?.state === "missing")) {
    check.doubts(`has no word from pvestatd on whether the storage "${id}" is available`);
  }
}

/** Not binding, because a start activates the storage once more. */
function unavailable(check: GuestCheck, id: string): void {
  const what = `the storage "${id}" is not available`;
  check.lacks({ cause: "storage-unavailable", what, remedy: `see pvesm status --storage ${id}` });
}

function needContent(check: GuestCheck, { volume, storage, name }: Stored): void {
  const file = fileOf(storage, name);
  if (file === null) return needActive(check, storage);
  const isActive = check.isActive(storage.id);
  if (isActive === false) return unavailable(check, storage.id);
  const what = `${volume.source} is missing`;
  const remedy = volume.role !== "data"
    ? `copy it to ${file}`
    : storage.isShared
    ? `check that ${storage.path} is mounted, and shows the same files on all nodes`
    : `restore ${file}, or remove the volume from the guest`;
  const isPresent = needFile(check, file, {
    cause: isActive ? "data-missing" : "volume-missing",
    what,
    remedy,
  });
  if (isPresent && volume.role === "script") needProgram(check, file, { path: "" });
}

/** The record of a `pentad disk` says which nodes have it, and its link appears only at a start. */
function needDisk(check: GuestCheck, { key, source, isShared }: Volume): void {
  const name = source.slice(`${DISK_LINKS}/`.length);
  if (!check.hasDisk(name)) {
    const what = `there is no disk ${name}`;
    check.lacks({ cause: "data-missing", what, remedy: "see the disks with pentad disk list" });
  } else if (!isShared && check.owner !== check.node) {
    const what = `Proxmox VE takes ${source} for local, so no migration can put the guest`;
    check.lacks({ cause: "definition", what, remedy: `add shared=1 to ${key}` });
  }
}

/** Whether this node's copy is current follows from the disk's record, as for any resource. */
function needReplicated(check: GuestCheck, { source, role }: Volume, storage: Storage): void {
  const { id, isShared } = storage;
  if (role !== "generated" && !check.hasDisk(check.volumes[source] ?? "")) {
    const remedy = `see the volumes with pvesm list ${id}`;
    check.lacks({ cause: "data-missing", what: `${source} is missing`, remedy });
  }
  if (!isShared && check.owner !== check.node) {
    const what =
      `Proxmox VE takes the storage "${id}" for local, so no migration can put the guest`;
    check.lacks({ cause: "definition", what, remedy: `run pvesm set ${id} --shared 1` });
  }
  const hasPlugin = needFile(check, PLUGIN_FILE, {
    cause: "storage-unavailable",
    what: "pentad's storage plugin is missing",
    remedy: "run systemctl restart pentad",
  });
  if (hasPlugin && check.isActive(id) === false) unavailable(check, id);
}

function needPath(check: GuestCheck, { key, source, role, isShared }: Volume): void {
  if (isProvided(check, source)) return;
  const isAtHand = isShared || check.owner === check.node;
  if (role === "data" && !isAtHand) {
    return check.lacks({
      cause: "data-missing",
      what: `the data in ${source} is not known to be the same`,
      remedy: `if all nodes see the same data there, add shared=1 to ${key}; ` +
        "otherwise move it to a shared storage",
    });
  }
  const what = `${source} is missing`;
  needFile(check, source, { cause: "volume-missing", what, remedy: "attach or mount its storage" });
  if (role === "iso" && !isAtHand) localDisc(check, source);
}

/** A takeover would work, but Proxmox VE refuses every migration, and so any maintenance. */
function localDisc(check: GuestCheck, place: string): void {
  check.lacks({
    cause: "local-disc",
    what: `its CD is local (${place}), so no migration can put the guest`,
    remedy: "eject the disc, or put its image on a shared storage",
  });
}

function needReplica(check: GuestCheck, { volume, storage: { id, pool }, name }: Stored): void {
  const job = jobFor(check.settings, check);
  if (pool === null || !volume.mayReplicate || job === undefined) {
    const remedy = pool === null
      ? `run pentad protect ${check.subject.action.kind}:ID`
      : job === undefined
      ? `replicate the guest with pvesr create-local-job VMID-0 ${check.node}, run on its own node`
      : "remove replicate=0 from the guest's volumes";
    const what = `there is no copy of its volumes in the local storage "${id}"`;
    return check.lacks({ cause: "local-volume", what, remedy });
  }
  const replica = check.replica();
  const isActive = check.isActive(id);
  if (isActive === false) unavailable(check, id);
  const isCopied = replica?.storages.includes(id) === true &&
    (isActive === false || !lacksDevice(check, pool, name));
  const jobPath = `/nodes/${check.owner}/replication/${job.id}`;
  const runNow = `run pvesh create ${jobPath}/schedule_now`;
  if (job.isDisabled || replica?.isFailing) {
    return check.lacks({
      cause: isCopied && !replica.isOld ? "replica-stale" : "replica-missing",
      what: `the replication job ${job.id} ${job.isDisabled ? "is disabled" : "fails"}, so there ` +
        "is no current copy",
      remedy: job.isDisabled
        ? `run pvesr enable ${job.id}`
        : `see why with pvesh get ${jobPath}/log, then ${runNow}`,
    });
  }
  if (replica === null) return check.doubts(`has no report on the replication job ${job.id} yet`);
  if (isCopied) return;
  const what = `the replication job ${job.id} has not yet made a copy of ${volume.key}`;
  check.lacks({ cause: "replica-missing", what, remedy: runNow });
}

/** A volume that was added since the last run has no device here, which a container's never has. */
function lacksDevice(check: GuestCheck, pool: string, name: string): boolean {
  const device = /(?:^|\/)(vm-[\w.-]+)$/.exec(name)?.[1];
  return device !== undefined && factsAt(check, `/dev/zvol/${pool}/${device}`)?.state === "missing";
}
