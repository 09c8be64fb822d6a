/** Whether a running unit is alone with its directories, and would start again. Pure. @module */
import { listInstances, type Shown } from "../../../base/requirements/unit_properties.ts";
import { describeUser } from "../../../base/shell/data_worker.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { ask, type Asking } from "../../calls.ts";
import { judgeUsers, listUsers } from "../other_users.ts";
import type { Plan, Service } from "../plan.ts";
import type { Direction, Preflight } from "../preflight.ts";
import { errorOf, lookForLines } from "../task.ts";
import { findBoundPorts } from "./clients.ts";
import { findConfigTest, runConfigTest } from "./config_tests.ts";
import { showUnit } from "./unit_facts.ts";

const ABSENT = `for path; do [ -e "$path" ] || printf '%s\\n' "$path"; done`;
const VERIFY = `systemd-analyze verify --man=no --generators=yes -- "$1"`;

/** Takes a unit and directories. systemd makes this link at each start. */
const EDITED = `started=/run/systemd/units/invocation:$1; shift
[ ! -L "$started" ] || find "$@" -xdev -type f -newer "$started" -print -quit 2> /dev/null || :`;

export function* preflightUnit(
  { service }: Pick<Plan, "service">,
  direction: Direction,
): Asking<Preflight> {
  const all = yield* showMembers(service);
  const found = [
    yield* checkUsers(
      { ...service, units: [...service.units, ...all.flatMap(listInstances)] },
      (name) => all.flatMap((shown) => shown(name)),
      direction,
    ),
  ];
  found.push(...yield* checkStarts(service, all));
  const lacks = found.flatMap((each) => each.lacks);
  return { lacks, notes: found.flatMap((each) => each.notes) };
}

export function* preflightWayBack(plan: Plan): Asking<Preflight> {
  const { lacks, notes } = yield* preflightUnit(plan, "unprotect");
  return { lacks: [...lacks, ...yield* findBoundPorts(plan)], notes };
}

/** Whether the units of a protected service that run on this host would start again. */
export function* preflightRestart(service: Service): Asking<Preflight[]> {
  return yield* checkStarts(service, yield* showMembers(service));
}

function* showMembers({ layout, units }: Service): Asking<Shown[]> {
  const all: Shown[] = [];
  for (const unit of layout?.members ?? units.slice(0, 1)) all.push(yield* showUnit(unit));
  return all;
}

function isActive(shown: Shown): boolean {
  return shown("ActiveState").includes("active");
}

function listConfigFolders({ directories }: Service): string[] {
  return directories.filter(({ role }) => role === "configuration").map(({ path }) => path);
}

/** A unit that is down has nothing to lose. */
function* checkStarts(service: Service, units: readonly Shown[]): Asking<Preflight[]> {
  const found: Preflight[] = [];
  for (const shown of units.filter(isActive)) {
    found.push(yield* checkStart(shown, listConfigFolders(service)));
  }
  return found;
}

function* checkStart(shown: Shown, folders: readonly string[]): Asking<Preflight> {
  const [unit = ""] = shown("Id");
  const test = findConfigTest(shown);
  const fault = (yield* findUnitFault(unit, shown)) ?? (test && (yield* runConfigTest(test)));
  const settings = test === null ? folders.filter((path) => !path.startsWith("/var/")) : [];
  const edited = settings.length === 0 ? [] : yield* lookForLines(EDITED, unit, ...settings);
  return {
    lacks: fault === null
      ? []
      : [{ what: `${unit} would not start again: ${fault}`, remedy: "correct that" }],
    notes: edited.map((path) =>
      `${path} has changed since ${unit} started, and pentad cannot test it before the restart`
    ),
  };
}

/** A unit's containers are not in its control group. Whether they stop with it shows only afterwards. */
function* checkUsers(
  { units, directories }: Service,
  shown: Shown,
  direction: Direction,
): Asking<Preflight> {
  const users = yield* listUsers(directories.map(({ path }) => path), { units });
  const runsContainers = ["ExecStart", "Requires", "BindsTo"].flatMap(shown).some((value) =>
    /\b(docker|podman)\b/.test(value)
  );
  const own = users.filter(({ isContainer }) => isContainer && runsContainers);
  const { lacks, notes } = judgeUsers(users.filter((user) => !own.includes(user)), direction);
  const more = own.filter(({ usage }) => usage === "mounts").map((user) =>
    `${describeUser(user)}: it must stop with ${units[0]}`
  );
  return { lacks, notes: [...notes, ...more] };
}

function* findUnitFault(unit: string, shown: Shown): Asking<string | null> {
  const refusing = ["RefuseManualStart", "RefuseManualStop"].find((name) =>
    shown(name).includes("yes")
  );
  if (refusing !== undefined) return `it has ${refusing}=yes`;
  if (shown("Transient").includes("yes")) return "it is transient, and has no unit file";
  if (shown("NeedDaemonReload").includes("yes")) {
    const verified = yield* ask("lookAtHost", { script: VERIFY, args: [unit] });
    if (verified.code !== 0) return errorOf(verified);
  }
  if (["RootDirectory", "RootImage"].flatMap(shown).length > 0) return null;
  const capture = (name: string, pattern: RegExp) =>
    shown(name).flatMap((value) => pattern.exec(value)?.[1] ?? []);
  const [absent] = yield* lookForLines(
    ABSENT,
    ...["ExecStartPre", "ExecStart"].flatMap((name) =>
      capture(name, /^\{ path=(\/.+?) ; argv.* ; ignore_errors=no/)
    ),
    ...capture("EnvironmentFiles", /^([^*?[]+) \(ignore_errors=no\)$/),
    ...capture("WorkingDirectory", /^(\/.*)/),
  );
  return absent === undefined ? null : `${shellWord(absent)} is missing`;
}
