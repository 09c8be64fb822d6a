/** The recipe for a compose project. Pure. @module */
import { adviseInstall, type Distribution } from "../../../base/platform/distribution.ts";
import { isWithin } from "../../../base/requirements/places.ts";
import { counted } from "../../../base/text/counted.ts";
import { firstOf } from "../../../base/text/first_of.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { groupId } from "../../../ha/mod.ts";
import type { Asking } from "../../calls.ts";
import type { Cluster } from "../../operation.ts";
import { measureTrees, mustBeMountable, mustFitExt4 } from "../directories.ts";
import { handOverGroup } from "../group/handover.ts";
import { addressOf, type Member } from "../group/members.ts";
import { protectAsGroup } from "../group/protect.ts";
import { unprotectGroup } from "../group/unprotect.ts";
import type { Lack } from "../host_calls.ts";
import { addEncryption, listFiles, type Plan, type ProtectRequest, type Service } from "../plan.ts";
import { mustPass } from "../preflight.ts";
import { cannotProtect, nameFor, recipe } from "../recipe.ts";
import { lookAtDistribution, lookForLines } from "../task.ts";
import { COMPOSE_PLAN, type Details, detailsOf, type Survey, surveyProject } from "./details.ts";
import { COMPOSE_HANDOVER } from "./handover.ts";
import { isMachineFile } from "./host_paths.ts";
import { locate, type Location, lookAtPaths, projectWords } from "./location.ts";
import { factOf } from "./mounts.ts";
import { preflightProject } from "./preflight.ts";
import type { Program } from "./project.ts";
import { LACKS } from "./scripts.ts";
import { programOf } from "./survey.ts";
import { containerOf, protectTasks, storeOf, unprotectTasks } from "./tasks.ts";

const NAMED_MAX = 6;
const PACKAGES = {
  "compose": "docker-compose-v2",
  "docker-compose-1": "docker-compose",
  "podman-compose": "podman-compose",
} as const;

const PROGRAMS: Readonly<Record<Program, string>> = {
  "compose": "Docker Compose 2 or later",
  "docker-compose-1": "docker-compose 1",
  "podman-compose": "podman-compose",
};

export const COMPOSE_RECIPE = recipe(COMPOSE_PLAN, {
  recognizes: (service) => /^\/.*\.ya?ml$/.test(service),
  inspect,
  inspectHost,
  describe,
  protect: (plan) =>
    protectAsGroup(plan, {
      ...protectTasks(plan),
      preflight: () => preflightProject(plan, "protect"),
      members: membersOf(plan),
    }),
  inspectWayBack: (plan) => preflightProject(plan, "unprotect"),
  unprotect: (plan) =>
    unprotectGroup(plan, {
      ...unprotectTasks(plan),
      preflight: () => preflightProject(plan, "unprotect"),
      members: membersOf(plan),
    }),
  handover: handOverGroup(COMPOSE_HANDOVER),
});

/** The address comes first, because a port may be published on it. */
function membersOf(plan: Plan<Details>): readonly Member[] {
  return [...addressOf(plan), containerOf(plan)];
}

function* inspect(request: ProtectRequest, { now }: Cluster): Asking<Service<Details>> {
  if (request.config.length > 0) {
    throw cannotProtect("a compose project takes no --config; name the directory with --data");
  }
  const location = yield* locate(request.service);
  const name = nameFor(request, location.name);
  const wishes = { store: storeOf(name), address: request.address ?? null, data: request.data };
  const survey = yield* surveyProject(location, wishes);
  const { layout } = survey.plan;
  if (layout.directories.length === 0) {
    throw cannotProtect(`${location.folder} is on a file server; put the project on this host`);
  }
  layout.directories.forEach(mustBeMountable);
  const sources = layout.volumes.flatMap(({ source }) => source ?? []);
  const copied = survey.facts.volumes.filter(({ name }) => sources.includes(name));
  const volumes = copied.map(({ mountpoint: path }) => ({ path }));
  const { sums, notes, misfits, encryption } = yield* measureTrees(volumes);
  mustFitExt4(misfits);
  const imageBytes = new Map(layout.images.map(({ id, bytes }) => [id, bytes])).values();
  const remote = survey.plan.mounts.flatMap(({ place, path }) =>
    place === "remote" ? path ?? [] : []
  );
  const service: Service<Details> = {
    name,
    resource: groupId(name),
    units: [],
    packages: [],
    users: [],
    files: filesOutside(location, survey),
    directories: layout.directories.map((path) => ({ path, role: "data", hasForeignOwners: true })),
    extraBytes: sum([sums.bytes, ...imageBytes]),
    extraPaths: volumes.map(({ path }) => path),
    extraFiles: sums.files,
    extraBusyBytes: sums.busyBytes,
    extraCopyMs: sums.copyMs,
    details: {
      ...detailsOf(survey),
      location,
      originals: `${location.name}-${Math.floor(now / 1000)}`,
      files: {},
      remote: Object.fromEntries(
        remote.map((path) => [path, factOf(path, survey.facts).fileSystem]),
      ),
    },
  };
  const preflight = yield* preflightProject({ service, address: wishes.address }, "protect");
  const passed = { ...service, notes: [...mustPass(preflight, "protect"), ...notes] };
  return addEncryption(passed, encryption);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}

function filesOutside({ files, envFiles }: Location, { facts, plan }: Survey): readonly string[] {
  const { directories, hostFiles } = plan.layout;
  return [
    ...[...files, ...envFiles].filter((path) => !directories.some((each) => isWithin(path, each))),
    ...hostFiles.filter((path) => factOf(path, facts).type === "file" && !isMachineFile(path)),
  ];
}

function* inspectHost(plan: Plan<Details>, { status }: Cluster): Asking<readonly Lack[]> {
  const { source, service: { details } } = plan;
  if (status.node?.name === source) return [];
  const { location, layout, remote } = details;
  const files = listFiles(plan.service);
  const external = layout.external.flatMap(({ type, name }) => [type, name]);
  const found = yield* lookForLines(LACKS, ...projectWords(location), ...external);
  const paths = yield* lookAtPaths(layout.hostFiles.filter((path) => !files.includes(path)));
  const distribution = yield* lookAtDistribution();
  return [
    ...found.flatMap((line) => lackIn(line, plan, distribution) ?? []),
    ...[...paths].flatMap(([path, { type, fileSystem }]) => {
      const wanted = remote[path] ?? fileSystem;
      if (type !== "missing" && wanted === fileSystem) return [];
      const what = type === "missing" ? "does not exist" : `is not on ${wanted}`;
      return [{
        what: `${path}, which a container mounts, ${what}`,
        remedy: `set it up as on ${source}`,
      }];
    }),
  ];
}

/** Explains a line that the script `LACKS` has printed. */
function lackIn(
  line: string,
  { source, service: { details } }: Plan<Details>,
  distribution: Distribution,
): Lack | null {
  const { location: { engine, name }, program } = details;
  const [word = "", rest = ""] = line.split(/ (.*)/);
  const compose = PACKAGES[program];
  // Docker's own repository has it under yet another name, and Debian 12 has only version 1.
  const other = program === "compose" ? `, or install ${PROGRAMS[program]} as on ${source}` : "";
  const install = adviseInstall(distribution, [compose]) + other;
  switch (word) {
    case "engine": {
      const packages = [engine === "docker" ? "docker.io" : engine, compose];
      return { what: `${engine} is not installed`, remedy: adviseInstall(distribution, packages) };
    }
    case "daemon":
      return { what: `${engine} does not respond`, remedy: `run systemctl enable --now ${engine}` };
    case "socket":
      return {
        what: "Docker Compose cannot reach podman",
        remedy: "run systemctl enable --now podman.socket",
      };
    case "compose":
      return { what: "no compose program is installed", remedy: install };
    case "version":
      return programOf(rest) === program ? null : {
        what: `it has ${PROGRAMS[programOf(rest)]}, but ${source} has ${PROGRAMS[program]}`,
        remedy: install,
      };
    case "running":
      return {
        what: `a project "${name}" is running there too`,
        remedy: "run compose down for it",
      };
    default:
      return {
        what: `the ${word} "${rest}" does not exist`,
        remedy: `run ${engine} ${word} create ${
          shellWord(rest)
        }, with the options that it has on ${source}`,
      };
  }
}

function describe({ source, service: { details } }: Plan<Details>): readonly string[] {
  const { location: { engine }, layout: { volumes, images, hostFiles }, services, originals } =
    details;
  const names = volumes.map(({ name, anonymous: at }) =>
    at ? `${at.target} of ${at.service}` : name
  );
  const unlisted = images.filter(({ digest }) => digest === null).map(({ name }) => name);
  return [
    ...volumes.length === 0 ? [] : [
      `the disk gets ${counted(volumes.length, "volume")} (${firstOf(names, NAMED_MAX)}); ` +
      `${source} keeps the originals in ${engine}'s volumes.before-pentad/${originals}`,
    ],
    `the images of ${counted(services.length, "service")} are pinned, and saved on the disk`,
    ...unlisted.length === 0 ? [] : [
      `the first takeover loads from there what no registry has: ${firstOf(unlisted, NAMED_MAX)}`,
    ],
    ...hostFiles.length === 0
      ? []
      : [`each host provides its own ${firstOf(hostFiles, NAMED_MAX)}`],
    `the containers are created again, as by compose down and up; pentad restarts them, not ${engine}`,
  ];
}
