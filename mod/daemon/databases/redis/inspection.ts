/** What a server of Redis depends on besides its data. Pure. @module */
import type { Requirement } from "../../../base/requirements/requirement.ts";
import { isAccount, isLocal, listChanged } from "./changes.ts";
import type { SettingsView } from "./settings.ts";
import { isDurable } from "./state.ts";

export interface Inspected extends SettingsView {
  /** The directory that travels to the other nodes, if any. */
  readonly shared: string | undefined;
  /** The paths of the loaded modules. */
  readonly modules: readonly string[];
  /** The settings and accounts that a follower could not be given. */
  readonly lacking: readonly string[];
  readonly configFault: string | null;
  readonly areAccountsSaved: boolean;
}

export function listRequirements(inspected: Inspected): Requirement[] {
  return [
    ...listFiles(inspected),
    ...listUnsaved(inspected),
    ...listFileFaults(inspected),
    ...checkDurability(inspected),
  ];
}

/** `protect` has made the server durable. One that was added by hand may be a mere cache. */
function checkDurability({ live, shared }: Inspected): Requirement[] {
  return !shared || isDurable(live) ? [] : [{
    kind: "advice",
    key: "durability",
    what: "if all nodes lose power, it starts again only after pentad database use",
    remedy: "run CONFIG SET appendonly yes, CONFIG SET appendfsync always and CONFIG REWRITE",
  }];
}

/** Nodes that do not share their configuration may keep their files in different places. */
function listFiles({ config, live, modules, shared }: Inspected): Requirement[] {
  if (!shared) return [];
  const uses = new Map([
    ...config.files.slice(1).map((path) => [path, "the configuration"] as const),
    ...modules.map((path) => [path, "a module"] as const),
    ...[...live].filter(([name]) => /^(tls-.*-(file|dir)|dir)$/.test(name))
      .map(([name, path]) =>
        [name === "dir" ? config.settings.get(name) ?? "" : path, `the setting ${name}`] as const
      ),
  ]);
  return [...uses].filter(([path]) => path.startsWith("/"))
    .sort().map(([path, usedBy]) => ({ kind: "file", path, usedBy }));
}

function listUnsaved(
  { config, live, changes, modules, lacking, shared }: Inspected,
): Requirement[] {
  const remedy = shared ? "run CONFIG REWRITE" : "add it to the configuration of each node";
  const local = listChanged(changes, "command")
    .filter((name) => isLocal(name) && live.get(name) !== config.settings.get(name));
  const written = config.directives.filter(({ name }) => name === "loadmodule").map(({ words }) =>
    words[0]
  );
  return [
    ...local.map((name): Requirement => ({
      kind: /^(bind|port|tls-.*)$/.test(name) ? "unreplicated" : "advice",
      key: `setting:${name}`,
      what: `CONFIG SET has changed ${name} on the writer only`,
      remedy,
    })),
    ...lacking.map((name): Requirement => ({
      kind: "unreplicated",
      key: isAccount(name) ? name.replace(" ", ":") : `setting:${name}`,
      what: `a follower cannot be given the writer's ${name}`,
      remedy: "give all nodes the same limits and versions of Redis and pentad, or undo the change",
    })),
    ...modules.filter((path) => !written.includes(path)).map((path): Requirement => ({
      kind: "unreplicated",
      key: `module:${path}`,
      what: `the module ${path} is loaded on the writer only`,
      remedy,
    })),
  ];
}

function listFileFaults(
  { config, shared, configFault, areAccountsSaved }: Inspected,
): Requirement[] {
  const { aclFile, files: [main] } = config;
  const found: Requirement[] = [];
  if (configFault !== null) {
    const what = `the server would not start again: ${configFault}`;
    found.push({ kind: "advice", key: "config", what, remedy: `correct ${main}` });
  }
  if (shared && aclFile !== null && !aclFile.startsWith(`${shared}/`)) {
    const what = `the accounts are saved in ${aclFile}, which stays on one host`;
    found.push({ kind: "unreplicated", key: "aclfile", what, remedy: `move it into ${shared}` });
  }
  if (!areAccountsSaved && configFault === null) {
    const what = `pentad cannot save its accounts in ${aclFile ?? main}`;
    found.push({
      kind: "advice",
      key: "accounts",
      what,
      remedy: "let the server's user write to it",
    });
  }
  return found;
}
