/** Reads a compose project from the output of `compose config`, as JSON. Pure. @module */
import {
  type Fields,
  fieldsOf,
  listOf,
  type Mount,
  readLong,
  readShort,
  readTmpfs,
  textOf,
} from "../../../ha/agents/container/mounts.ts";
import { parseJson } from "../../../base/codec/json.ts";

/** The compose programs. `compose` is Docker Compose 2 and later. */
export type Program = "compose" | "docker-compose-1" | "podman-compose";

/** Where a project is, and who has read it. */
export interface Origin {
  readonly name: string;
  readonly folder: string;
  readonly program: Program;
  /** What `~` stands for. */
  readonly home: string;
}

export interface Project extends Origin {
  /** The whole output, with each `$` standing for itself. */
  readonly document: Fields;
  readonly services: readonly ComposeService[];
}

export interface ComposeService {
  readonly name: string;
  readonly fields: Fields;
  readonly image: string;
  readonly restart: "no" | "on-failure" | "always";
  readonly replicas: number;
  /** The entries of `volumes`, in order. The source of a bind mount is absolute. */
  readonly volumes: readonly ServiceMount[];
  /** What it gets in other ways: a tmpfs, and the files of secrets, configs and `env_file`. */
  readonly others: readonly ServiceMount[];
}

export interface ServiceMount extends Mount {
  readonly isReadOnly: boolean;
}

/** Returns the project with all services in the output; null if the output is not a project. */
export function readComposeProject(output: string, origin: Origin): Project | null {
  const printed = parseJson(output.slice(Math.max(0, output.search(/^\{/m))));
  // Docker's programs print a file that they could read again.
  const document = fieldsOf(
    origin.program === "podman-compose"
      ? printed
      : mapTexts(printed, (text) => text.replaceAll("$$", "$")),
  );
  if (document.services === undefined) return null;
  const services = Object.entries(fieldsOf(document.services))
    .map(([name, fields]) => readService(name, fieldsOf(fields), { ...origin, document }));
  return { ...origin, document, services };
}

function readService(
  name: string,
  fields: Fields,
  project: Omit<Project, "services">,
): ComposeService {
  const deploy = fieldsOf(fields.deploy);
  const separator = project.program === "compose" ? "-" : "_";
  const files = [
    ...["secrets", "configs"].flatMap((section) =>
      listOf(fields[section]).map((each) => {
        const key = textOf(each) || textOf(fieldsOf(each).source);
        const { file } = fieldsOf(fieldsOf(project.document[section])[key]);
        return { source: textOf(file), target: `${section}:${key}` };
      })
    ),
    ...listOf(fields.env_file).map((each) => ({
      source: textOf(each) || textOf(fieldsOf(each).path),
      target: "env_file",
    })),
  ];
  return {
    name,
    fields,
    image: textOf(fields.image) || `${project.name}${separator}${name}`,
    restart: restartOf(textOf(fields.restart), deploy.restart_policy),
    replicas: Number(deploy.replicas ?? fields.scale ?? 1),
    volumes: listOf(fields.volumes).map((each) => readVolume(each, project)),
    others: [
      ...listOf(fields.tmpfs).map((each) => ({ ...readTmpfs(textOf(each)), isReadOnly: false })),
      ...files.filter(({ source }) => source !== "").map(({ source, target }) => {
        return { type: "file", source: absolute(source, project), target, isReadOnly: true };
      }),
    ],
  };
}

function readVolume(entry: unknown, origin: Origin): ServiceMount {
  const isShort = typeof entry === "string";
  const mount = isShort ? readShort(entry) : readLong(fieldsOf(entry));
  const isReadOnly = isShort
    ? optionsOf(entry).split(",").includes("ro")
    : [true, "true"].includes(fieldsOf(entry).read_only as string);
  const source = mount.type === "bind" ? absolute(mount.source, origin) : mount.source;
  return { ...mount, source, isReadOnly };
}

/** Returns the options of `[SOURCE:]TARGET[:OPTIONS]`. */
export function optionsOf(entry: string): string {
  const [, ...rest] = entry.split(":");
  const last = rest.at(-1) ?? "";
  return last.startsWith("/") ? "" : last;
}

function restartOf(restart: string, policy: unknown): ComposeService["restart"] {
  const wish = policy ? textOf(fieldsOf(policy).condition) || "any" : restart;
  if (wish.startsWith("on-failure")) return "on-failure";
  return ["always", "unless-stopped", "any"].includes(wish) ? "always" : "no";
}

/** Returns a path of the compose file from the root, without `.` and `..`. */
export function absolute(path: string, { folder, home }: Pick<Origin, "folder" | "home">): string {
  const expanded = path.replace(/^~(?=\/|$)/, () => home);
  const names: string[] = [];
  for (const name of (expanded.startsWith("/") ? expanded : `${folder}/${expanded}`).split("/")) {
    if (name === "..") names.pop();
    else if (name !== "" && name !== ".") names.push(name);
  }
  return `/${names.join("/")}`;
}

/** True if a service starts only when one of its profiles is enabled. */
export function hasProfile({ fields }: ComposeService): boolean {
  return listOf(fields.profiles).length > 0;
}

/** Keeps the named services, and those that they cannot start without. */
export function withServices(project: Project, names: readonly string[]): Project {
  const kept = new Set(names);
  for (const name of kept) {
    const needs = project.services.find((each) => each.name === name)?.fields.depends_on;
    const required = Array.isArray(needs)
      ? needs.map(textOf)
      : Object.keys(fieldsOf(needs)).filter((key) =>
        fieldsOf(fieldsOf(needs)[key]).required !== false
      );
    for (const each of required) kept.add(each);
  }
  const services = project.services.filter(({ name, replicas }) => kept.has(name) && replicas > 0);
  return { ...project, services };
}

/** Gives each external volume without a name of its own that of any other volume of the project. */
export function withPrefixedVolumes(project: Project): Project {
  const volumes = Object.entries(fieldsOf(project.document.volumes)).map(([key, volume]) => {
    const fields = fieldsOf(volume);
    return [key, fields.external ? { name: `${project.name}_${key}`, ...fields } : volume];
  });
  return { ...project, document: { ...project.document, volumes: Object.fromEntries(volumes) } };
}

/** Returns a service's variables, whether the file has them as a list or as a map. */
export function variablesOf(value: unknown): Fields {
  if (!Array.isArray(value)) return fieldsOf(value);
  return Object.fromEntries(value.map((each) => {
    const [name = "", text = null] = textOf(each).split(/=(.*)/s);
    return [name, text];
  }));
}

/** Applies `change` to each text in a JSON value. */
export function mapTexts(value: unknown, change: (text: string) => string): unknown {
  if (typeof value === "string") return change(value);
  if (Array.isArray(value)) return value.map((each) => mapTexts(each, change));
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, each]) => [key, mapTexts(each, change)]),
  );
}
