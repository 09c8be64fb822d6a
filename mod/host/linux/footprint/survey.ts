/** Takes the footprint of a service that runs on this host, and turns it into requirements. @module */
import { judgeHostName } from "../../../base/requirements/classify.ts";
import { needFirewall, needPackage } from "../../../base/requirements/compare.ts";
import type { Outline, Survey } from "../../../base/requirements/inspector_calls.ts";
import { NOTHING_OBSERVED, type Observed } from "../../../base/requirements/record.ts";
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { listInstances, type Shown } from "../../../base/requirements/unit_properties.ts";
import { SkipWatch } from "../packages/skip_watch.ts";
import { findSkippedUpdates } from "../packages/skipped_updates.ts";
import { findAccountNeeds, needPeople } from "./accounts.ts";
import {
  hasOwnRoot,
  isIsolable,
  judgeCode,
  judgeDisk,
  judgeObservation,
  judgeObserver,
  judgeReloads,
  measureDisk,
} from "./condition.ts";
import { needPreparations } from "./values/permissions.ts";
import { needHostSettings } from "./values/host_settings.ts";
import { describeHere, type Tools } from "./host_view.ts";
import type { Observer } from "./observer.ts";
import { findOwnPackages } from "./own_packages.ts";
import { surveyPaths } from "./path_survey.ts";
import { type Sample, sampleProcesses } from "./sample.ts";
import { surveyPorts } from "./server_sockets.ts";
import { findProviders, listEndpoints, listListeners, reportProvider } from "./sockets.ts";
import { listPids, locateControlGroup, measureAgeMs, nameUnit, showUnits } from "./units.ts";

/** These serve each person's files: FTP, SSH, Telnet, finger, POP, IMAP, SMB and AFP. */
const PERSONAL_PORT = /^tcp\/.*:(21|22|23|79|110|143|445|548|990|993|995)$/;
/** At least one inspection falls into this time after a start. */
const YOUNG_MS = 60_000;

export interface Scene extends Tools {
  readonly outline: Outline;
  readonly earlier: Observed;
  /** A text says why there is none; null before the service is protected. */
  readonly observer: Observer | string | null;
}

type Footprint = Omit<Survey, "disk">;

export async function surveyService(given: Scene): Promise<Survey> {
  const recorded = await showUnits(given.outline.units);
  // A wrapper may have got further instances since it was protected.
  const newer = recorded.flatMap(listInstances).filter((name) =>
    !given.outline.units.includes(name)
  );
  const units = [...recorded, ...await showUnits(newer)];
  const outline = { ...given.outline, units: [...given.outline.units, ...newer] };
  const scene = { ...given, outline };
  const footprint: Footprint = units.length > 0
    ? await takeFootprint(units, scene, newer)
    : { requirements: [], observed: NOTHING_OBSERVED, candidates: [], isolable: [] };
  const disk = measureDisk(outline);
  const needs = [
    ...outline.needs,
    ...footprint.requirements,
    ...needFirewall(footprint.requirements, outline.address),
    ...judgeDisk(disk, outline),
    ...disk === null ? [] : await reportSkippedUpdates(units, scene),
  ];
  const requirements = await describeHere(needs, units, scene);
  return { ...footprint, requirements, disk };
}

/** Each service's last search, by its name. */
const skipWatches = new Map<string, SkipWatch>();

/** A move and a repair both start the units again, which makes another search due. */
function reportSkippedUpdates(
  units: readonly Shown[],
  { outline, packages }: Scene,
): Promise<readonly Requirement[]> {
  const watch = skipWatches.get(outline.name) ?? new SkipWatch();
  skipWatches.set(outline.name, watch);

  const directories = outline.directories.map(({ path }) => path);
  const state = [...directories, ...units.flatMap((unit) => unit("InvocationID"))].join();
  return watch.report(
    state,
    () => findSkippedUpdates({ directories, root: outline.root }, packages),
  );
}

async function takeFootprint(
  units: readonly Shown[],
  scene: Scene,
  newer: readonly string[],
): Promise<Footprint> {
  const { outline, observer, packages } = scene;
  const visible = units.filter((unit) => !hasOwnRoot(unit));
  const pids = visible.map(locateControlGroup).flatMap(listPids);
  const sample = sampleProcesses(pids);
  const own = await findOwnPackages(units, packages);
  const hasRestarted = units.some((unit) => measureAgeMs(unit) < YOUNG_MS);
  const judgePorts = await surveyPorts(units, outline, { isPlan: observer === null, hasRestarted });
  const hasPersonalPort = judgePorts([]).some((need) =>
    need.kind === "port" && PERSONAL_PORT.test(need.name)
  );

  const active = typeof observer === "string" ? null : observer;
  const evidence = {
    ...scene,
    observer: active,
    units,
    pids,
    sample,
    own,
    hasRestarted,
    hasPersonalPort,
  };
  const { paths, hasLogins, ...files } = await surveyPaths(evidence);
  const servesPeople = hasLogins || own.deliversMail || hasPersonalPort;
  const sockets = await inspectSockets(
    sample,
    paths.endpoints,
    hasRestarted ? { ...scene, earlier: NOTHING_OBSERVED } : scene,
  );
  const isolable = visible.filter((unit) => isIsolable(unit, sample)).map(nameUnit);
  return {
    requirements: [
      ...[...own.names ?? [], ...own.programs].map((name) => needPackage(name)),
      ...units.map((unit) => ({ kind: "unit", name: nameUnit(unit), dropIns: "" } as const)),
      ...files.needs,
      ...sockets.needs,
      ...judgePorts(paths.scanned),
      ...needHostSettings(units, paths.scanned, sample),
      ...needPreparations({ ...evidence, ...files, paths }),
      ...judgeReloads(units),
      ...observer === null ? [] : judgeCode(sample),
      ...judgeHostName(sample.files.keys(), Deno.hostname().replace(/\..*/, ""), outline),
      ...findAccountNeeds(outline, sample),
      ...servesPeople ? needPeople({ withPasswords: hasLogins }) : [],
      ...judgeObservation(units, { name: outline.name, observer, isolable, newer }),
      ...active === null ? [] : judgeObserver(active, units),
    ],
    observed: { read: files.read, written: files.written, endpoints: sockets.endpoints },
    candidates: files.candidates,
    isolable,
  };
}

async function inspectSockets(
  { sockets }: Sample,
  named: ReadonlySet<string>,
  { outline, earlier }: Scene,
): Promise<{ readonly needs: readonly Requirement[]; readonly endpoints: readonly string[] }> {
  const others = (await listListeners()).filter(({ inode }) => !sockets.has(inode));
  const seen = [...new Set([...earlier.endpoints, ...await listEndpoints(sockets)])];
  const providers = await findProviders([...seen, ...named], others, outline);
  return {
    needs: [...providers.values()].map((unit) => reportProvider(unit, outline)),
    endpoints: seen.filter((each) => providers.has(each)).sort(),
  };
}
