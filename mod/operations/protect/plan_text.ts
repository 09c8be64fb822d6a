/** Says what `protect` and `unprotect` are about to do. Pure. @module */
import * as z from "zod";
import { encodeText, toHex } from "../../base/codec/bytes.ts";
import { sha256 } from "../../base/codec/seal.ts";
import { holdsLogins } from "../../base/requirements/places.ts";
import { formatBytes } from "../../base/size.ts";
import { counted } from "../../base/text/counted.ts";
import { listLinkLines } from "./link.ts";
import {
  isConverting,
  isGrowing,
  isRestarting,
  isServer,
  listCopied,
  originalOf,
  pickRouting,
  type Plan,
} from "./plan.ts";
import { nameSource } from "./server/plan.ts";
import { describeRelease } from "../jobs/release.ts";
import { isCopiedServer, isCreatedServer } from "./server/plan_types.ts";

/** For the manager's rounds and the commits between the stop and the start. */
const BASE_PAUSE_S = 3;
/** A whole server also has its source parked, and its system booted. */
const SERVER_PAUSE_S = 10;
/** A volume that stays in place also changes hands, and DRBD is set up or taken down. */
const IN_PLACE_PAUSE_S = 7;
/** A copy by rsync looks at every file several times. */
const FILES_PER_S = 15_000;
/** A changed file is copied whole, at about half of what a gigabit link carries. */
export const BYTES_PER_S = 50e6;
const NO_LOGIN = "; its SSH keys then work only on the active host, unlike with --config";

export function outcomeSchema() {
  return z.strictObject({
    name: z.string(),
    resource: z.string().meta({ description: "The resource or group that stands for the service" }),
    node: z.string().meta({ description: "The node that runs the service" }),
    source: z.string().optional().meta({ description: "The machine that a server is copied from" }),
    standby: z.string().nullable(),
    plan: z.array(z.string()).readonly().meta({ description: "What happens, as sentences" }),
    plan_id: z.string().meta({ description: "The same for two plans that do the same" }),
    template: z.boolean().optional().meta({
      description: "True for a template of Proxmox VE, which does not become a resource",
    }),
    pause_s: z.number().meta({
      description: "The expected pause, without the service's own stop and start",
    }),
  });
}

export type Outcome = z.infer<ReturnType<typeof outcomeSchema>>;

export function outcomeOf(plan: Plan, lines: readonly string[], standby: string | null): Outcome {
  const { service, source, address } = plan;
  const serviceS = plan.inPlace && !plan.before ? IN_PLACE_PAUSE_S : BASE_PAUSE_S;
  const fixedS = isServer(plan.request) ? SERVER_PAUSE_S : serviceS;
  const pauseS = fixedS + plan.service.directories.length +
    Math.round(estimateCopyS(plan));
  const subject = isServer(plan.request) ? "server" : "service";
  const pause = `the ${subject} pauses for about ${pauseS} s, plus the time that it needs to ` +
    "stop and start";
  const hasPause = isConverting(plan) || (isRestarting(plan) && !isCreatedServer(plan));
  const essence = [
    service.resource,
    service.units,
    service.directories,
    address,
    source,
    standby,
    ...Object.values(pickRouting(plan.request)),
    ...plan.request.source === undefined ? [] : [plan.request.source],
    ...plan.request.privileged ? ["privileged"] : [],
    ...plan.request.keep_mac ? ["keep-mac"] : [],
    ...isCreatedServer(plan) ? [service.details] : [],
    ...plan.disk?.deviceBytes ? ["snapshots"] : [],
    ...plan.inPlace ? [plan.inPlace.device, plan.request.standby_device] : [],
  ];
  return {
    name: service.name,
    resource: service.resource,
    node: source,
    ...isCopiedServer(plan) && { source: nameSource(plan) },
    standby,
    plan: [...lines, ...service.notes ?? [], ...hasPause ? [pause] : []],
    plan_id: hashPlan([...essence, ...listLinkLines(plan)]),
    pause_s: hasPause ? pauseS : 0,
  };
}

/** A whole server is copied by rsync, as is a service on an older node. */
function estimateCopyS({ request, disk }: Plan): number {
  const { files = 0, busyBytes = 0, copyMs } = disk ?? {};
  if (copyMs !== undefined && !isServer(request)) return copyMs / 1000;
  return files / FILES_PER_S + busyBytes / BYTES_PER_S;
}

export function hashPlan(essence: unknown): string {
  return toHex(sha256(encodeText(JSON.stringify(essence)))).slice(0, 16);
}

/** `own` are the lines of the recipe. */
export function protectLines(plan: Plan, own: readonly string[]): string[] {
  const { service, source, standby, address, hosts, before } = plan;
  const [withUnits, running] = [false, true].map((mustRun) =>
    Object.keys(hosts).filter((node) =>
      hosts[node]?.units.some(({ isActive }) => !mustRun || (isActive && node !== source))
    ).join(" and ")
  );
  const { interface: link, provider } = plan.request;
  const reach = address === null
    ? "no address moves with it, so clients must find the active host themselves (see --address)"
    : `clients reach it at ${address}` + (link ? ` on ${link}` : "") +
      (provider ? ", which the provider is told to route to the active host" : "");
  return [
    before === undefined
      ? `${service.name} becomes ${service.resource}: ${source} runs it, and ${standby} takes over`
      : `${service.resource} is changed on ${source}, where it runs`,
    ...diskLines(plan),
    ...describeStandbyData(plan),
    ...own,
    ...listLinkLines(plan),
    ...(hosts[standby]?.settings ?? []).map((path) =>
      `${standby} gets a copy of ${path}, and keeps its own, if any, as ${originalOf(path)}`
    ),
    ...(withUnits ? [`systemd no longer starts ${service.units.join(", ")} on ${withUnits}`] : []),
    ...(running ? [`it also runs on ${running} now, and is stopped there`] : []),
    ...(before === undefined ? [reach] : []),
  ];
}

/** A service that is protected already may have written to a new directory on either host. */
function describeStandbyData({ before, service, hosts, source, standby }: Plan): string[] {
  if (before === undefined) return [];
  return service.directories
    .filter(({ path, role }) => role === "data" && hosts[standby]?.directories.includes(path))
    .map(({ path }) =>
      `${standby} has files of its own in ${path}, but only those of ${source} are copied; if the ` +
      `data is on ${standby}, first move the service there`
    );
}

function diskLines(plan: Plan): string[] {
  const { disk, hosts, source, standby } = plan;
  if (disk === null) return [];
  const places = [source, standby].flatMap((node) =>
    hosts[node]?.volume ? [`${hosts[node].volume} on ${node}`] : []
  );
  const target = plan.before === undefined
    ? `a new replicated disk of ${formatBytes(disk.size)}: ${places.join(", ")}`
    : "its replicated disk";
  const files = `${counted(disk.files, "file")} (${formatBytes(disk.bytes)})`;
  const copy = `${files} ${disk.files === 1 ? "is" : "are"} copied to ${target}`;
  return [
    ...isGrowing(plan) ? [`its disk and the file system grow to ${formatBytes(disk.size)}`] : [],
    ...describeOwnVolume(plan) ?? (plan.service.directories.length === 0 ? [] : [copy]),
    ...listCopied(plan).map(({ path, role }) => {
      const having = [source, standby].filter((node) => hosts[node]?.directories.includes(path));
      return role === "data"
        ? `${path} comes from that disk; the present one is kept as ${originalOf(path)} on ` +
          having.join(" and ") + (holdsLogins(path) ? NO_LOGIN : "")
        : `${path} comes from that disk, which covers each host's own while the service runs there`;
    }),
  ];
}

/** Returns null unless the plan turns a volume into the disk. */
function describeOwnVolume(
  { inPlace, before, request, hosts, source, standby }: Plan,
): string[] | null {
  if (inPlace === undefined || before !== undefined) return null;
  const { path, device, bytes } = inPlace;
  const copy = request.standby_device ?? hosts[standby]?.volume ?? "a new volume";
  const hasOwn = hosts[standby]?.directories.includes(path);
  return [
    `${path} is protected where it lies: ${device} (${
      formatBytes(bytes)
    }) becomes the replicated ` +
    `disk, and ${source} no longer mounts it at boot` + (holdsLogins(path) ? NO_LOGIN : ""),
    `after the pause, the disk is copied to ${copy} on ${standby}`,
    ...hasOwn ? [`${standby} keeps its present ${path} as ${originalOf(path)}`] : [],
  ];
}

export function unprotectLines(plan: Plan): string[] {
  const { service, source, address, disk, inPlace } = plan;
  const paths = listCopied(plan).map(({ path }) => path).join(", ");
  return [
    `${service.resource} is removed; ${source} keeps the service, and starts it at boot`,
    ...(inPlace ? [`${source} mounts ${inPlace.device} at ${inPlace.path}, also at boot`] : []),
    ...(paths === "" ? [] : [`${source} gets the present content of ${paths}`]),
    ...(disk === null ? [] : ["the disk is no longer replicated; both hosts keep their volumes"]),
    ...(plan.request.jobs ?? []).map((job) => describeRelease(job, source)),
    ...(address === null ? [] : [`the address ${address} goes away`]),
  ];
}
