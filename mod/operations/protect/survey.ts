/** Looks at one host before anything changes: what it has, and what it lacks. Pure. @module */
import { ANYWHERE } from "../../base/cluster/disk_place.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { shellWord } from "../../base/text/shell_word.ts";
import { ask, type Asking } from "../calls.ts";
import { placeOf } from "../disks/new_disk.ts";
import { inspectDirectory } from "./directories.ts";
import type { Lack } from "./host_calls.ts";
import { judgeUsers, listUsers } from "./other_users.ts";
import { type HostFacts, type Plan, type UnitFacts } from "./plan.ts";
import { lookForLines } from "./task.ts";

/** What the standby must have in common with the source. */
export interface Needs {
  /** By package. */
  readonly versions: Readonly<Record<string, string>>;
  readonly accounts: readonly Account[];
}

interface Account {
  readonly kind: string;
  readonly name: string;
  readonly id: string;
}

const ACCOUNTS_MAX = 200;
/** The programs that a host with a copy of the disk needs, each with its package in Debian. */
const TOOLS: Readonly<Record<string, string>> = {
  "drbdadm": "drbd-utils",
  "/usr/lib/ocf/resource.d/heartbeat/Filesystem": "resource-agents",
  "fuser": "psmisc",
  "mkfs.ext4": "e2fsprogs",
  "rsync": "rsync",
};

const MISSING = `for program; do command -v "$program" > /dev/null || echo "$program"; done`;

const UNITS = String.raw`for unit; do
  state=$(systemctl show --property=LoadState,UnitFileState,ActiveState -- "$unit")
  printf '%s ' "$unit" $state; echo
done`;

const VERSIONS = `[ $# -gt 0 ] || exit 0
dpkg-query --show --showformat '\${db:Status-Status} \${Package} \${Version}\\n' -- "$@" |
  sed -n 's/^installed //p'`;

/** Takes words such as `user 33` and `user www-data`, and prints `user www-data 33` for each. */
const ACCOUNTS = `for account; do
  kind=\${account%% *} table=group
  [ "$kind" = group ] || table=passwd
  getent "$table" -- "\${account#* }" | awk -F: -v kind="$kind" '{ print kind, $1, $3 }'
done`;

/** Runs on the source. `owners` are words such as `user 33`. */
export function* needsOf({ service }: Plan, owners: readonly string[]): Asking<Needs> {
  const users = service.users.flatMap((name) => [`user ${name}`, `group ${name}`]);
  const accounts = yield* accountsOf([...users, ...owners].slice(0, ACCOUNTS_MAX));
  return { versions: yield* versionsOf(service.packages), accounts };
}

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
  // Accounts come first, because a package would create them with IDs of its own choice.
  const lacks = node === plan.standby ? [...yield* accountLacks(needs)] : [];
  lacks.push(...yield* packageLacks(plan, needs));
  const directories: string[] = [];
  for (const directory of plan.service.directories) {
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
  const volume = yield* volumeOf(plan);
  if (volume !== null && typeof volume !== "string") lacks.push(volume);
  const obstacle = plan.address === null ? null : yield* ask("checkAddress", plan.address);
  if (obstacle !== null) lacks.push(obstacle);
  return {
    facts: { units, directories, volume: typeof volume === "string" ? volume : null },
    lacks,
  };
}

function* unitsOf(names: readonly string[]): Asking<readonly UnitFacts[]> {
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

function* versionsOf(packages: readonly string[]): Asking<Needs["versions"]> {
  if (packages.length === 0) return {};
  const lines = yield* lookForLines(VERSIONS, ...packages);
  return Object.fromEntries(lines.map((line) => line.split(" ")));
}

function* packageLacks({ disk, service }: Plan, { versions }: Needs): Asking<readonly Lack[]> {
  const own = yield* versionsOf(service.packages);
  const tools = disk === null ? [] : yield* lookForLines(MISSING, ...Object.keys(TOOLS));
  const missing = [
    ...service.packages.filter((name) => !Object.hasOwn(own, name)),
    ...tools.map((program) => TOOLS[program]),
  ];
  const lacks = Object.entries(own).flatMap(([name, version]) => {
    const wanted = versions[name] ?? version;
    return wanted === version ? [] : [{
      what: `${name} has the version ${version} instead of ${wanted}`,
      remedy: `run apt-get install ${shellWord(`${name}=${wanted}`)}, or upgrade it on both hosts`,
    }];
  });
  if (missing.length === 0) return lacks;
  const what = `${missing.join(", ")} ${missing.length === 1 ? "is" : "are"} not installed`;
  return [{ what, remedy: `run apt-get install ${missing.join(" ")}` }, ...lacks];
}

function* accountsOf(words: readonly string[]): Asking<readonly Account[]> {
  if (words.length === 0) return [];
  return [...new Set(yield* lookForLines(ACCOUNTS, ...words))].map((line) => {
    const [kind = "", name = "", id = ""] = line.split(" ");
    return { kind, name, id };
  });
}

/** Files on the disk belong to numbers, so each number must mean the same account on both hosts. */
function* accountLacks({ accounts }: Needs): Asking<readonly Lack[]> {
  const own = yield* accountsOf(
    accounts.flatMap(({ kind, name, id }) => [`${kind} ${name}`, `${kind} ${id}`]),
  );
  // Groups come first, because useradd would otherwise create one with an ID of its own choice.
  return accounts.toSorted((a, b) => a.kind.localeCompare(b.kind)).flatMap((wanted) => {
    const { kind, name, id } = wanted;
    const named = own.find((each) => each.kind === kind && each.name === name);
    if (named?.id === id) return [];
    const holder = own.find((each) => each.kind === kind && each.id === id);
    const option = kind === "user" ? "--uid" : "--gid";
    const first = holder === undefined
      ? ""
      : `free that ID with ${kind}mod ${option} NUMBER ${shellWord(holder.name)}, then `;
    const hasGroup = accounts.some((each) => each.kind === "group" && each.name === name);
    const group = kind === "user" && hasGroup ? ` --gid ${shellWord(name)}` : "";
    const command = named === undefined ? `${kind}add${group}` : `${kind}mod`;
    return [{
      what: named === undefined
        ? `the ${kind} ${name} (ID ${id}) is missing`
        : `the ${kind} ${name} has the ID ${named.id} instead of ${id}`,
      remedy: `${first}run ${command} ${option} ${id} ${shellWord(name)}`,
    }];
  });
}

/** Returns the path of the volume that this host would create, or why it cannot. */
function* volumeOf({ disk, request, service: { name } }: Plan): Asking<string | Lack | null> {
  if (disk === null) return null;
  try {
    return yield* ask("planVolume", {
      name,
      from: placeOf(request.place ?? ANYWHERE, true),
      size: disk.size,
    });
  } catch (error) {
    if (!(error instanceof ProblemError)) throw error;
    const what = error.problem.why.replace(/^\S+: /, "");
    const [, found, path] = /^("(.+)" exists.*): delete it first$/.exec(what) ?? [];
    if (found === undefined || path === undefined) {
      return { what, remedy: "make room, or choose another --size or --place" };
    }
    return { what: found, remedy: `run ${deleteCommand(path)}, or choose another --name` };
  }
}

/** The command with which a user deletes a volume. */
export function deleteCommand(volume: string): string {
  return `${volume.startsWith("/dev/") ? "lvremove" : "rm"} ${shellWord(volume)}`;
}
