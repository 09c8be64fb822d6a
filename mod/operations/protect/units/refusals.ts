/** The units that pentad cannot take over. Pure. @module */
import { isWithin } from "../../../base/requirements/places.ts";
import { listed, type Shown } from "../../../base/requirements/unit_properties.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { readUnitName } from "../../../ha/agents/systemd/unit_name.ts";
import type { Asking } from "../../calls.ts";
import type { Cluster } from "../../operation.ts";
import { recommendServer } from "../advice.ts";
import { type Directory, isWaived, type Plan, type ProtectRequest } from "../plan.ts";
import { cannotProtect } from "../recipe.ts";
import { lookForLines } from "../task.ts";
import { mustRun } from "./unit_facts.ts";

/** Without these, a standby could not be reached, or could not take over. */
export const HOST_OWN =
  /^(pentad(-witness)?|sshd?|dbus|networking|NetworkManager|systemd-.*)\.service$/;
const BOOT_TARGET = /^(default|graphical|multi-user)\.target$/;
const RUNS_CONTAINER = /\/(podman|docker) (\S+ )*?run /;
const VOLUME = / (?:-v|--volume)[ =]([\w/][^\s:]*)(\S*)/g;
const ENABLED =
  `for unit; do [ "$(systemctl is-enabled -- "$unit")" != enabled ] || echo "$unit"; done`;

/** systemd reads a unit's files while the service's directories are not mounted. */
export function* mustKeepDefinition(shown: Shown, directories: readonly Directory[]): Asking<void> {
  const files = [...shown("FragmentPath"), ...listed(shown, "DropInPaths")];
  const moving = (yield* lookForLines('for file; do realpath -m -- "$file"; done', ...files))
    .find((file) => directories.some(({ path }) => isWithin(file, path)));
  if (moving === undefined) return;
  throw cannotProtect(
    `${moving} would move with the service, but each host needs it; replace its link in ` +
      "/etc/systemd/system with a copy, and run systemctl daemon-reload",
  );
}

/** A container has a mount namespace of its own, so nobody would notice that its data stays behind. */
export function mustCoverVolumes(
  shown: Shown,
  directories: readonly Directory[],
  request: ProtectRequest,
): void {
  const command = shown("ExecStart").find((each) => RUNS_CONTAINER.test(each)) ?? "";
  for (const [, source = "", rest = ""] of command.matchAll(VOLUME)) {
    const isPath = source.startsWith("/") && rest !== "";
    const key = isPath ? source : `volume:${source}`;
    const isCovered = directories.some(({ path }) =>
      isPath ? isWithin(source, path) : `${path}/`.includes(`/volumes/${source}/`)
    );
    const isData = !/[:,]ro(,|$)/.test(rest) && !/^\/(dev|proc|sys|(var\/)?run)(\/|$)/.test(key);
    if (isCovered || !isData || isWaived(key, request)) continue;
    const way = isPath
      ? `add --data ${shellWord(source)}`
      : "mount a directory instead, and name it with --data";
    throw cannotProtect(
      `the container of ${shown("Id")[0]} can write to ${key}, which would not move; ` +
        `${way}, or accept that with --waive ${shellWord(key)}`,
    );
  }
}

export function unitOf(service: string): string {
  if (service.includes("/")) {
    throw cannotProtect(`"${service}" is neither a unit nor a file that pentad can protect`);
  }
  const read = readUnitName(service);
  if (typeof read === "string") throw cannotProtect(read);
  if (read.unit.endsWith(".service")) return read.unit;
  throw cannotProtect(
    `${read.unit} is not a service; add it with pentad ha add systemd:${read.unit}`,
  );
}

/** Throws if each host needs this unit. A whole server has one of its own, unless it is pentad's. */
export function mustBeMovable(
  unit: string,
  { request, before }: { readonly request: ProtectRequest; readonly before: Plan | null },
  cluster: Cluster,
): void {
  if (!HOST_OWN.test(unit)) return;
  const why = `each host needs its own ${unit}`;
  if (unit.startsWith("pentad")) throw cannotProtect(why);

  const plan = { request, source: cluster.status.node?.name ?? "", ...before && { before } };
  throw cannotProtect(`${why}; ${recommendServer(plan, cluster)}`);
}

/** Throws unless the unit runs, and pentad can become the only one to start it and the `own` ones. */
export function* mustBeFree(shown: Shown, own: readonly string[]): Asking<void> {
  const [unit = ""] = shown("Id");
  mustRun(unit, shown);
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
    .flatMap((property) => listed(shown, property)).filter((name) =>
      name.endsWith(".service") && !own.includes(name)
    );
  const [starter] = starters.length === 0 ? [] : yield* lookForLines(ENABLED, ...starters);
  if (starter === undefined) return;
  throw cannotProtect(
    `${starter} starts ${unit} at boot; name that unit too, or run systemctl disable ${starter}`,
  );
}
