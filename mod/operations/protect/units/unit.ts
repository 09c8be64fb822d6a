/** The recipe for any systemd service. Pure. @module */
import { readUnitName } from "../../../ha/agents/systemd/unit_name.ts";
import { groupId } from "../../../ha/mod.ts";
import type { Asking } from "../../calls.ts";
import { enterBoot, leaveBoot, leaveBootElsewhere } from "../boot.ts";
import { isWithin, resolveDirectories } from "../directories.ts";
import { addressOf, type Member } from "../group/members.ts";
import { protectAsGroup } from "../group/protect.ts";
import { unprotectGroup } from "../group/unprotect.ts";
import type { Directory, Plan, ProtectRequest, Service } from "../plan.ts";
import { mustPass } from "../preflight.ts";
import { cannotProtect, nameFor, recipe } from "../recipe.ts";
import { lookForLines } from "../task.ts";
import { preflightUnit } from "./preflight.ts";
import {
  type Checksums,
  checksumsOf,
  differingFiles,
  existingDirectories,
  filesOf,
  linkedElsewhere,
  linkTargets,
  listed,
  mustRun,
  packagesOf,
  type Shown,
  showUnit,
} from "./unit_facts.ts";

interface Details {
  /** What the service needs besides its packages and directories; the standby must have the same. */
  readonly files: Checksums;
  /** Directories that links lead to, but that stay on the source. */
  readonly linked: readonly string[];
}

/** Without these, a standby could not be reached, or could not take over. */
const HOST_OWN = /^(pentad(-witness)?|sshd?|dbus|networking|NetworkManager|systemd-.*)\.service$/;
const BOOT_TARGET = /^(default|graphical|multi-user)\.target$/;
const ENABLED =
  `for unit; do [ "$(systemctl is-enabled -- "$unit")" != enabled ] || echo "$unit"; done`;

export const UNIT_RECIPE = recipe<Details>({
  name: "unit",
  recognizes: (service) => !service.includes("/"),
  inspect,
  *inspectHost({ service, source, hosts }, { status }) {
    const node = status.node?.name ?? "";
    const isInstalled = hosts[node]?.units.some(({ name }) => name === service.units[0]);
    const isOwnUnit = Object.keys(service.details.files).some((path) => path.endsWith(".service"));
    // A missing package is reported already, and may bring these files.
    if (node === source || (!isInstalled && !isOwnUnit)) return [];
    const lacks = yield* differingFiles(service.details.files, source);
    if (isInstalled || lacks.length > 0) return lacks;
    const remedy = `link or unmask it as on ${source}, and run systemctl daemon-reload`;
    return [{ what: `systemd cannot load ${service.units[0]}`, remedy }];
  },
  describe: ({ service }) => [
    ...service.directories.some(({ role }) => role === "data")
      ? []
      : ["no data moves with it: whatever it writes stays on one host (see --data)"],
    ...service.details.linked.map((path) =>
      `a link leads to ${path}, which does not move with it (see --data)`
    ),
  ],
  protect: (plan) =>
    protectAsGroup(plan, {
      prepare: leaveBootElsewhere(plan),
      preflight: () => preflightUnit(plan, "protect"),
      stop: [leaveBoot(plan, plan.source)],
      members: membersOf(plan),
    }),
  inspectWayBack: (plan) => preflightUnit(plan, "unprotect"),
  unprotect: (plan) =>
    unprotectGroup(plan, {
      members: membersOf(plan),
      preflight: () => preflightUnit(plan, "unprotect"),
      start: [enterBoot(plan)],
    }),
});

/** The address comes first, because the service may listen on it. */
function membersOf(plan: Plan): readonly Member[] {
  const { name, units: [unit] } = plan.service;
  return [...addressOf(plan), { id: `systemd:${name}`, properties: { unit } }];
}

function* inspect(request: ProtectRequest): Asking<Service<Details>> {
  const given = unitOf(request.service);
  const shown = yield* showUnit(given);
  const [unit = given] = shown("Id");
  yield* mustBeFree(unit, shown);
  const own = filesOf(shown);
  const stem = unit.replace(/\.service$/, "");
  // Before any search for links, which would read through all of `--data /`.
  const directories = yield* resolveDirectories(yield* directoriesOf(request, stem, shown));
  yield* mustKeepDefinition(shown, directories);
  const configuration = directories.filter(({ role }) => role === "configuration");
  const needed = [...own, ...yield* linkTargets(configuration.map(({ path }) => path))]
    .filter((file) => !directories.some(({ path }) => isWithin(file, path)));
  const packages = yield* packagesOf(needed);
  const files = yield* checksumsOf(
    needed.filter((path) => !packages.has(path) || isWithin(path, "/etc")),
  );
  const name = nameFor(request, stem);
  const isAlone = directories.length === 0 && request.address === undefined;
  const service = {
    name,
    resource: isAlone ? `systemd:${name}` : groupId(name),
    units: [unit, ...listed(shown, "TriggeredBy")],
    packages: [...new Set(packages.values())].toSorted(),
    users: shown("DynamicUser").includes("yes") ? [] : shown("User"),
    directories,
    details: { files, linked: yield* linkedElsewhere(directories.map(({ path }) => path)) },
  };
  const preflight = yield* preflightUnit({ service, address: null }, "protect");
  return { ...service, notes: mustPass(preflight, "protect") };
}

/** systemd reads a unit's files while the service's directories are not mounted. */
function* mustKeepDefinition(shown: Shown, directories: readonly Directory[]): Asking<void> {
  const files = [...shown("FragmentPath"), ...listed(shown, "DropInPaths")];
  const moving = (yield* lookForLines('for file; do realpath -m -- "$file"; done', ...files))
    .find((file) => directories.some(({ path }) => isWithin(file, path)));
  if (moving === undefined) return;
  throw cannotProtect(
    `${moving} would move with the service, but each host needs it; replace its link in ` +
      "/etc/systemd/system with a copy, and run systemctl daemon-reload",
  );
}

function unitOf(service: string): string {
  if (service.includes("/")) {
    throw cannotProtect(`"${service}" is neither a unit nor a file that pentad can protect`);
  }
  const read = readUnitName(service);
  if (typeof read === "string") throw cannotProtect(read);
  if (read.unit.endsWith(".service")) return read.unit;
  throw cannotProtect(`${read.unit} is not a service; add it with pentad ha add systemd:NAME`);
}

/** Throws unless the unit runs, and pentad can become the only one to start it. */
function* mustBeFree(unit: string, shown: Shown): Asking<void> {
  if (HOST_OWN.test(unit)) throw cannotProtect(`each host needs its own ${unit}`);
  mustRun(unit, shown);
  if (shown("DynamicUser").includes("yes") && shown("StateDirectory").length > 0) {
    throw cannotProtect(`${unit} keeps data as a dynamic user; give it a fixed one with User=`);
  }
  const [state = ""] = shown("UnitFileState");
  const isInitScript = shown("SourcePath").some((path) => isWithin(path, "/etc/init.d"));
  const isWanted = listed(shown, "WantedBy").some((name) => BOOT_TARGET.test(name));
  if (state === "enabled-runtime" || (state === "generated" && isWanted && !isInitScript)) {
    const remedy = state === "generated"
      ? `remove WantedBy= from ${
        shown("SourcePath")[0] ?? "its source"
      }, and run systemctl daemon-reload`
      : `run systemctl disable --runtime ${unit}`;
    throw cannotProtect(`${unit} is ${state}, so systemd would keep starting it; ${remedy}`);
  }
  const starters = ["RequiredBy", "BoundBy", "UpheldBy", "WantedBy"]
    .flatMap((property) => listed(shown, property)).filter((name) => name.endsWith(".service"));
  const [starter] = starters.length === 0 ? [] : yield* lookForLines(ENABLED, ...starters);
  if (starter === undefined) return;
  throw cannotProtect(`${starter} starts ${unit} at boot; run systemctl disable ${starter}`);
}

/** What the user has named, what the unit declares, and the directory in /etc with its name. */
function* directoriesOf(
  { data, config }: ProtectRequest,
  stem: string,
  shown: Shown,
): Asking<readonly Directory[]> {
  const declared = (property: string, folder: string) =>
    listed(shown, property).map((name) => `${folder}/${name.split(":")[0]}`);
  const state = yield* existingDirectories(declared("StateDirectory", "/var/lib"));
  const usual = yield* existingDirectories([
    `/etc/${stem}`,
    ...declared("ConfigurationDirectory", "/etc"),
  ]);
  return [
    ...[...usual, ...config].map((path) => ({ path, role: "configuration" } as const)),
    ...[...data, ...state].map((path) => ({ path, role: "data" } as const)),
  ];
}
