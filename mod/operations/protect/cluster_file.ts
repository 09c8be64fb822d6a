/**
 * The section `services` of a cluster file. An entry is a call of `protect`, which copies data and
 * restarts the service, so it cannot be a part of the file's one transaction. `apply` only finds the
 * calls that are due, and its client makes them first. Pure.
 *
 * @module
 */
import { adviseFollowing, classifySource } from "../../base/jobs/source.ts";
import { parseSize } from "../../base/size.ts";
import { kindOf } from "../../ha/kinds.ts";
import type { Complaints } from "../cluster_file/complaints.ts";
import { type Entries, type Entry, entryOf, keyOf, listAt } from "../cluster_file/entries.ts";
import type { GivenFile } from "../cluster_file/given.ts";
import type { Plan as Comparison } from "../cluster_file/plan.ts";
import type { Draft } from "../draft.ts";
import { resourceIn } from "../files/definitions.ts";
import { applySettings, pickSettings } from "../snapshots/settings.ts";
import { hasPath, hasUnit, readSize } from "./change.ts";
import { checkAddress } from "./first_look.ts";
import { partsOfService } from "./group/members.ts";
import { readRecovery } from "./group/recovery.ts";
import { listLivePlans, readRequirements } from "./outline.ts";
import { type Plan, readUnitLayout } from "./plan.ts";
import { listGuestServers } from "./record.ts";
import { isPrivileged } from "./server/plan.ts";

const UNITS = [["G", 1024 ** 3], ["M", 1024 ** 2]] as const;
/** Stands in for a service's address while the other properties of its resource are checked. */
const ANY_ADDRESS = "192.0.2.1";

export function listServiceEntries(files: Draft): Entries {
  return new Map(
    listLivePlans(files).map((plan) => [plan.service.name, describeService(plan, files)]),
  );
}

/** It names what was found later too, which a new cluster would not have seen yet. */
function describeService(plan: Plan, files: Draft): Entry {
  const { recipe, request, service, address, disk } = plan;
  const defined = address === null ? null : resourceIn({ files }, `ip:${service.name}`);
  const listPaths = (role: string) =>
    service.directories.filter((each) => each.role === role).map(({ path }) => path);
  const [unit, bytes] = UNITS.find(([, each]) => (disk?.size ?? 0) % each === 0) ?? ["", 1];
  return entryOf({
    service: request.service === service.name ? undefined : request.service,
    source: request.source,
    create: request.create,
    release: request.release,
    privileged: isPrivileged(service.name, { files }) || undefined,
    with: readUnitLayout(plan).members.filter((each) => each !== service.units[0]).reverse(),
    address: address ?? undefined,
    interface: defined?.get("interface"),
    provider: defined?.get("provider"),
    check: defined?.get("check"),
    data: recipe === "unit" ? listPaths("data") : request.data,
    config: recipe === "unit" ? listPaths("configuration") : request.config,
    jobs: request.jobs,
    waive: readRequirements(files, service.resource).waived,
    disk: request.disk,
    // A size would ask a new cluster to copy the volume.
    size: disk === null || plan.inPlace ? undefined : `${disk.size / bytes}${unit}`,
    snapshots: request.snapshots === false && !disk?.deviceBytes ? false : undefined,
    ...pickSettings(request),
    recover_on: disk !== null && readRecovery(plan, { files }) === "storage"
      ? "storage"
      : undefined,
    place: request.place,
    standby: request.standby,
    standby_device: request.standby_device,
  });
}

/** Like `protect`, an entry never takes anything away. */
export function planServices(file: GivenFile, comparison: Comparison): void {
  const { cluster: { files, isDryRun }, complaints } = comparison;
  for (const [name, given] of file.services) {
    const item = { section: "services", name } as const;
    const plan = listLivePlans(files).find(({ service }) => service.name === name);
    if (plan === undefined && listGuestServers(files, name).length > 0) continue;
    const before = plan && describeService(plan, files);
    for (const key of plan ? listParts(plan, files) : []) comparison.implied.add(key);
    const wanted = entryOf(comparison.reveal(item, Object(given), before));
    checkEntry(name, entryOf({ address: before?.address, ...wanted }), complaints);
    const dissenter = plan &&
      findDissenter(file, partsOfService({ files }, plan.service.resource), wanted);
    if (dissenter !== undefined) {
      const why =
        `${dissenter} is listed with another recover_on; make them agree, or leave one out`;
      complaints.add([item.section, name], why);
    }
    comparison.record(item, before, plan && before ? extend(plan, before, wanted) : wanted);
    if (isDryRun || !comparison.isRecorded(item)) continue;
    const why =
      "it is not protected with these options yet; first pass them to pentad protect, on the host that runs it";
    complaints.addRisk([item.section, name], why);
  }
}

/** Complains about what `protect` would refuse on any host, so that a dry run shows it, and no call is made. */
function checkEntry(name: string, entry: Entry, complaints: Complaints): void {
  const at = (key: string) => ["services", name, key];
  const { address, size } = entry;
  if (size !== undefined) complaints.check(at("size"), () => readSize({ size: `${size}` }));
  if (address !== undefined) complaints.check(at("address"), () => checkAddress(`${address}`));

  for (const key of ["interface", "provider", "check"].filter((each) => entry[each])) {
    const action = kindOf(`ip:${name}`)?.read(ANY_ADDRESS, new Map([[key, `${entry[key]}`]]));
    if (address === undefined) complaints.add(at(key), `"${key}" needs an address`);
    else if (typeof action === "string") complaints.add(at(key), action);
  }

  for (const job of listAt(entry, "jobs").filter((each) => classifySource(each) === null)) {
    complaints.add(at("jobs"), `"${job}" cannot follow a service; ${adviseFollowing(job, name)}`);
  }
}

/** Such an entry would take back what the call has set, at every `apply`. */
function findDissenter(
  { resources }: GivenFile,
  members: readonly string[],
  { recover_on: wanted }: Entry,
): string | undefined {
  if (wanted === undefined) return undefined;
  return members.find((id) =>
    resources.has(id) && (Object(resources.get(id)).recover_on ?? "death") !== wanted
  );
}

function listParts({ service: { name, resource }, disk }: Plan, files: Draft): readonly string[] {
  if (resource.startsWith("ocf:")) return [keyOf({ section: "databases", name })];
  return [
    ...disk === null ? [] : [keyOf({ section: "disks", name })],
    keyOf({ section: "groups", name }),
    ...partsOfService({ files }, resource).map((id) => keyOf({ section: "resources", name: id })),
  ];
}

function extend(plan: Plan, before: Entry, wanted: Entry): Entry {
  const { request, disk, address } = plan;
  const isMoving = (path: string) => hasPath(plan, path);
  const unite = (
    key: string,
    isKnown: (item: string) => boolean,
  ) => [...listAt(before, key), ...listAt(wanted, key).filter((each) => !isKnown(each))];
  const isLarger = wanted.size !== undefined &&
    (parseSize(`${wanted.size}`) ?? Infinity) > (disk?.size ?? Infinity);
  const isSameAddress = [undefined, request.address, address].some((each) =>
    each === wanted.address
  );
  const isNewWish = wanted.snapshots === false || (wanted.snapshots === true && !disk?.deviceBytes);
  return entryOf({
    ...before,
    with: unite("with", (unit) => hasUnit(plan, unit)),
    data: unite("data", isMoving),
    config: unite("config", isMoving),
    jobs: unite("jobs", (source) => listAt(before, "jobs").includes(source)),
    waive: unite("waive", (key) => listAt(before, "waive").includes(key)),
    recover_on: (wanted.recover_on ?? before.recover_on) === "storage" ? "storage" : undefined,
    ...(isLarger && { size: wanted.size }),
    ...isNewWish && { snapshots: wanted.snapshots },
    ...pickSettings(applySettings(plan, wanted).request),
    interface: wanted.interface ?? before.interface,
    provider: wanted.provider ?? before.provider,
    check: wanted.check ?? before.check,
    create: wanted.create || before.create,
    privileged: wanted.privileged || before.privileged,
    ...(!isSameAddress && { address: wanted.address }),
  });
}
