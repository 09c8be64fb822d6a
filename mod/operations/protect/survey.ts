/** Looks at one host before anything changes: what it has, and what it lacks. Pure. @module */
import { findDataset, ZVOLS } from "../../base/cluster/disk_place.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { shellWord } from "../../base/text/shell_word.ts";
import { ask, type Asking } from "../calls.ts";
import { placeOf } from "../disks/new_disk.ts";
import { inspectDirectory } from "./directories.ts";
import type { Lack } from "./host_calls.ts";
import { checkNeeds, type Needs, reportAbsent } from "./needs.ts";
import { judgeUsers, listUsers } from "./other_users.ts";
import {
  findPlace,
  type HostFacts,
  listCopied,
  needsNewVolume,
  pickRouting,
  type Plan,
  sizeOfDevice,
  type UnitFacts,
} from "./plan.ts";
import { handsAddressOver } from "./server/plan.ts";
import { isGuestServer } from "./server/plan_types.ts";
import { askDataWorker, lookForLines } from "./task.ts";

/** The programs that a host with a copy of the disk needs, each with its package in Debian. */
const TOOLS: Readonly<Record<string, string>> = {
  "drbdadm": "drbd-utils",
  "fuser": "psmisc",
  "mkfs.ext4": "e2fsprogs",
  "rsync": "rsync",
};

const MISSING = `for program; do command -v "$program" > /dev/null || echo "$program"; done`;

const UNITS = String.raw`for unit; do
  state=$(systemctl show --property=LoadState,UnitFileState,ActiveState -- "$unit")
  printf '%s ' "$unit" $state; echo
done`;

/** Inspects the host of `node`, which must be the node that takes the step. */
export function* survey(
  plan: Plan,
  node: string,
  needs: Needs,
): Asking<{ readonly facts: HostFacts; readonly lacks: readonly Lack[] }> {
  const units = yield* unitsOf(plan.service.units);
  if (node !== plan.source && node !== plan.standby) {
    return { facts: { units, directories: [], volume: null }, lacks: [] };
  }
  const tools = plan.disk === null ? [] : yield* lookForLines(MISSING, ...Object.keys(TOOLS));
  const { lacks: unmet = [], settings = [] } = node === plan.standby
    ? yield* checkNeeds(needs, plan)
    : {};
  const lacks = [
    ...unmet,
    ...yield* reportAbsent(tools.flatMap((program) => TOOLS[program] ?? [])),
  ];
  const directories: string[] = [];
  for (const directory of node === plan.source ? listCopied(plan) : plan.service.directories) {
    const found = yield* inspectDirectory(directory);
    // An earlier mount leaves an empty directory on the standby, which is not worth keeping.
    if (found.exists && (node === plan.source || !found.isEmpty)) directories.push(directory.path);
    lacks.push(...found.lacks);
  }
  // The recipe has looked at the source. The standby's configuration stays where it is.
  if (node === plan.standby) {
    const data = plan.service.directories.filter(({ role }) => role === "data").map(({ path }) =>
      path
    );
    lacks.push(
      ...judgeUsers(yield* listUsers(data, { units: plan.service.units }), "protect").lacks,
    );
  }
  if (plan.before !== undefined || isGuestServer(plan)) {
    return { facts: { units, directories, settings, volume: null }, lacks };
  }
  if (plan.inPlace !== undefined && node === plan.standby) {
    const request = { volume: plan.inPlace, device: plan.request.standby_device ?? null };
    lacks.push(...yield* askDataWorker("check-volume-standby", request));
  }
  const volume = needsNewVolume(plan, node) ? yield* volumeOf(plan, node) : null;
  if (volume !== null && typeof volume !== "string") lacks.push(volume);
  const obstacle = plan.address === null || handsAddressOver(plan)
    ? null
    : yield* ask("checkAddress", {
      name: plan.service.name,
      node,
      properties: { address: plan.address, ...pickRouting(plan.request) },
    });
  if (obstacle !== null) lacks.push(obstacle);
  return {
    facts: { units, directories, settings, volume: typeof volume === "string" ? volume : null },
    lacks,
  };
}

export function* unitsOf(names: readonly string[]): Asking<readonly UnitFacts[]> {
  if (names.length === 0) return [];
  const lines = (yield* lookForLines(UNITS, ...names)).map((line) => line.split(" "));
  return lines.filter((words) => words.includes("LoadState=loaded")).map((
    [name = "", ...rest],
  ) => ({
    name,
    isEnabled: rest.includes("UnitFileState=enabled"),
    isActive: !rest.includes("ActiveState=inactive") && !rest.includes("ActiveState=failed"),
  }));
}

/** Returns the path of the volume that this host would create, or why it cannot. */
function* volumeOf(plan: Plan, node: string): Asking<string | Lack | null> {
  const { disk, service: { name } } = plan;
  if (disk === null) return null;
  try {
    return yield* ask("planVolume", {
      name,
      from: placeOf(findPlace(plan, node), true),
      size: sizeOfDevice(disk),
    });
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error;
    const what = error.problem.why.replace(/^\S+: /, "");
    if (what.includes(" is in use, ")) return { what, remedy: "choose another --name" };
    const [, found, path] = /^("(.+)" exists.*): delete it first$/.exec(what) ?? [];
    if (found === undefined || path === undefined) {
      return { what, remedy: "make room, or choose another --size or --place" };
    }
    return {
      what: found,
      remedy: `choose another --name; or, if you have its data elsewhere, run ${
        deleteCommand(path)
      }`,
    };
  }
}

/** The command with which a user deletes a volume. */
export function deleteCommand(volume: string): string {
  if (findDataset(volume) !== null) {
    return `zfs destroy -r ${shellWord(volume.slice(ZVOLS.length))}`;
  }
  return `${volume.startsWith("/dev/") ? "lvremove" : "rm"} ${shellWord(volume)}`;
}
