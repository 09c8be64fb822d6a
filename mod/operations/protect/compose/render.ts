/**
 * Writes the compose file that pentad runs. It is a whole file rather than an override, because the
 * compose programs merge files differently, and because a takeover must not depend on an edit that
 * is half done. Pure.
 *
 * @module
 */
import { LABELS } from "../../../ha/agents/container/engine.ts";
import { type Fields, fieldsOf, listOf, textOf } from "../../../ha/agents/container/mounts.ts";
import type { Facts } from "./facts.ts";
import { type Accounted, factOf } from "./mounts.ts";
import { isPremade, type ProjectPlan, tagOf } from "./plan.ts";
import {
  absolute,
  type ComposeService,
  mapTexts,
  optionsOf,
  type Project,
  variablesOf,
} from "./project.ts";

/** What has been resolved already. `_deps` is a note of podman-compose. */
const RESOLVED = [
  "build",
  "develop",
  "profiles",
  "extends",
  "_deps",
  "platform",
  "pull_refresh_after",
];

interface Rendering {
  readonly project: Project;
  readonly facts: Facts;
  readonly plan: ProjectPlan;
}

/** Returns the file as JSON, which all compose programs read as YAML. It may hold secrets. */
export function renderProject(rendering: Rendering): string {
  const { project, plan } = rendering;
  const { version, networks, secrets, configs, models, volumes: declared } = project.document;
  const volumes = plan.mounts.filter(({ volume }) => volume !== null).map((mount) => [
    mount.key,
    mount.place === "volume" || isPremade(mount, project)
      ? { external: true, name: mount.volume }
      : fieldsOf(declared)[mount.key],
  ]);
  const document = {
    version,
    services: Object.fromEntries(
      project.services.map((each) => [each.name, renderService(each, rendering)]),
    ),
    volumes: Object.fromEntries(volumes),
    networks: networks ?? undefined,
    secrets: withFiles(secrets, rendering),
    configs: withFiles(configs, rendering),
    models,
  };
  const text = JSON.stringify(
    mapTexts(document, (each) => each.replaceAll("$", () => "$$")),
    null,
    1,
  );
  // JSON allows these characters as they are, but YAML does not.
  return text.replace(/[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g, (each) => {
    return `\\u${each.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}

function renderService(service: ComposeService, rendering: Rendering): Fields {
  const { project, facts, plan } = rendering;
  const { name, fields, restart } = service;
  const image = facts.images.get(name);
  const count = project.services.reduce((sum, { replicas }) => sum + replicas, 0);
  const mounts = plan.mounts.filter((each) => each.service === name);
  const entries = listOf(fields.volumes);
  return {
    ...without(fields, RESOLVED),
    image: image && tagOf(service, image, project),
    pull_policy: "never",
    restart: "no",
    deploy: fields.deploy ? without(fieldsOf(fields.deploy), ["restart_policy"]) : undefined,
    labels: {
      ...variablesOf(fields.labels),
      [LABELS.restart]: restart,
      [LABELS.count]: String(count),
    },
    // By this variable the keeper finds the processes, even if the engine does not respond.
    environment: { ...variablesOf(fields.environment), PENTAD_RESOURCE: null },
    volumes: mounts.filter((mount, at) => at < entries.length || mount.isAnonymous)
      .map((mount, at) => renderMount(entries[at] ?? { type: "volume" }, mount)),
    depends_on: dependenciesOf(fields.depends_on, project),
    env_file: fields.env_file
      ? listOf(fields.env_file).map((each) =>
        typeof each === "string"
          ? located(each, rendering)
          : { ...fieldsOf(each), path: located(textOf(fieldsOf(each).path), rendering) }
      )
      : undefined,
    security_opt: fields.security_opt
      ? listOf(fields.security_opt).map((each) =>
        textOf(each).replace(
          /(?<=^seccomp[=:])(?!(unconfined|builtin)$).+/,
          (path) => located(path, rendering),
        )
      )
      : undefined,
  };
}

function renderMount(entry: unknown, { volume, key, path, target }: Accounted): unknown {
  const source = volume === null ? path : key;
  if (source === null) return entry;
  if (typeof entry !== "string") return { ...fieldsOf(entry), source, target };
  return [source, target, optionsOf(entry)].filter((part) => part !== "").join(":");
}

/** Leaves out optional dependencies on services that do not run. */
function dependenciesOf(needs: unknown, { services }: Project): unknown {
  if (needs === undefined || needs === null) return undefined;
  const runs = (name: unknown) => services.some((each) => each.name === name);
  return Array.isArray(needs)
    ? needs.filter(runs)
    : Object.fromEntries(Object.entries(fieldsOf(needs)).filter(([name]) => runs(name)));
}

function withFiles(section: unknown, rendering: Rendering): Fields | undefined {
  if (!section) return undefined;
  return Object.fromEntries(
    Object.entries(fieldsOf(section)).map(([key, each]) => {
      const file = textOf(fieldsOf(each).file);
      return [key, file === "" ? each : { ...fieldsOf(each), file: located(file, rendering) }];
    }),
  );
}

/** The rendered file is in another directory, so its paths must be absolute. */
function located(path: string, { project, facts, plan }: Rendering): string {
  const full = absolute(path, project);
  return plan.layout.hostFiles.includes(full) ? full : factOf(full, facts).real;
}

function without(fields: Fields, keys: readonly string[]): Fields {
  return Object.fromEntries(Object.entries(fields).filter(([key]) => !keys.includes(key)));
}
