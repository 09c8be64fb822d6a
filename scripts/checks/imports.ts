/**
 * Checks which modules import which: the table below is the architecture, and there must be no
 * cycles.
 *
 * `deno run -A scripts/checks/imports.ts [ROOT]`
 *
 * @module
 */

/** What the directory of each core in `mod/` may import. */
const STREAM_MAY = ["base", "streams.ts", "host/ports.ts"];
/**
 * What each directory of `mod/`, or a single file, may import. If a file or a subdirectory has its
 * own entry, the entry of the directory above does not apply to it.
 */
export const MAY_IMPORT: Readonly<Record<string, readonly string[]>> = {
  base: [],
  "streams.ts": ["base"],
  "host/ports.ts": [
    ...["base", "host/address_port.ts", "host/database_port.ts", "host/disk_port.ts"],
    ...["host/fence_port.ts", "host/fuse_port.ts", "host/guest_port.ts"],
    ...["host/process_port.ts", "host/tcp_port.ts"],
    "host/check_port.ts",
    "host/inspection_port.ts",
    "host/pause_port.ts",
    "host/gate_port.ts",
  ],
  "host/address_port.ts": ["base"],
  "host/check_port.ts": ["base"],
  "host/pause_port.ts": ["base"],
  "host/gate_port.ts": ["base"],
  "host/process_port.ts": ["base", "host/pause_port.ts"],
  "host/database_port.ts": ["base"],
  "host/disk_port.ts": ["base"],
  "host/fence_port.ts": ["base", "host/process_port.ts"],
  "host/fuse_port.ts": ["base"],
  "host/guest_port.ts": ["base", "host/tcp_port.ts"],
  "host/inspection_port.ts": ["base"],
  "host/tcp_port.ts": ["base"],
  "host/database_failure.ts": ["base"],
  "host/linux/system/garbage.ts": [],
  "host/linux/net/trust_store.ts": ["host"],
  "host/tail": ["base", "host/ports.ts"],
  heartbeat: STREAM_MAY,
  config: STREAM_MAY,
  ha: STREAM_MAY,
  storage: STREAM_MAY,
  join: STREAM_MAY,
  node: ["base", "streams.ts", "host/ports.ts", "heartbeat", "config", "ha", "storage", "join"],
  runtime: [
    ...["base", "streams.ts", "host/ports.ts", "host/database_failure.ts", "node"],
    ...["heartbeat", "config", "ha", "storage", "join"],
  ],
  capture: ["base", "heartbeat", "config", "ha", "storage", "join"],
  replay: ["base", "node"],
  explain: ["base", "streams.ts", "node"],
  operations: ["base", "streams.ts", "node", "explain", "ha"],
  host: [
    "base",
    "host/ports.ts",
    "host/database_failure.ts",
    "host/process_port.ts",
    "host/address_port.ts",
    "host/guest_port.ts",
    "host/fence_port.ts",
    "host/check_port.ts",
    "host/tail",
    "host/linux/system/garbage.ts",
    "host/linux/net/trust_store.ts",
  ],
  sim: [
    ...["base", "streams.ts", "host/ports.ts", "host/tail", "node", "runtime"],
    ...["heartbeat", "config", "ha", "storage", "join", "operations"],
  ],
  // What only a Proxmox VE host loads.
  proxmox: [
    ...["base", "streams.ts", "host", "host/ports.ts", "node", "runtime", "explain", "operations"],
    ...["config", "ha", "host/tail"],
  ],
  daemon: [
    ...[
      "proxmox",
      "base",
      "streams.ts",
      "host",
      "host/ports.ts",
      "host/database_failure.ts",
      "node",
      "runtime",
      "api",
      "explain",
      "capture",
      "replay",
      "operations",
      "console/state",
    ],
    ...["heartbeat", "config", "ha", "storage", "join"],
  ],
  "daemon_main.ts": ["base", "cli", "daemon", "host"],
  demo: ["explain", "base", "node", "host"],
  console: ["base", "console/browser/deno.json"],
  // A client of the API: it has the types of its documents, and words some of them as the command line does.
  "console/browser": [
    "base",
    "api/node/membership_node.ts",
    "console/server/session_document.ts",
    "node/view.ts",
    "node/votes.ts",
    "explain/briefing/service_states.ts",
    "explain/briefing/wording.ts",
    "explain/group_status.ts",
    "explain/incident_summary.ts",
    "explain/outlook.ts",
    "explain/services/backup_ages.ts",
    "explain/services/evidence.ts",
    "explain/services/folding.ts",
    "explain/services/names.ts",
    "explain/services/under_way.ts",
    "explain/services/waiting.ts",
    "explain/simulation.ts",
  ],
  "console/state": ["base"],
  // A client of the API: it shares only the helpers for HTTP.
  "console/server": [
    "base",
    "console/state",
    "api/http/body.ts",
    "api/http/no_route.ts",
    "api/http/problem_json.ts",
  ],
  api: [
    "console/state",
    ...["base", "streams.ts", "node", "explain", "capture", "ha", "config", "join", "operations"],
    "host/waiting.ts",
    "host/linux/system/garbage.ts",
    "host/linux/net/trust_store.ts",
  ],
  cli: [
    ...["base", "streams.ts", "node", "explain", "capture", "replay", "api", "config", "join"],
    ...["host", "host/ports.ts", "host/database_failure.ts", "sim", "demo", "proxmox"],
    "console",
    "console/server",
    "console/state",
    "daemon/members/successor_check.ts",
    // The tables of resource kinds and of checks, from which options are derived; nothing else of that core.
    "ha/kinds.ts",
    "ha/checks/properties.ts",
    "ha/readiness/obstacle.ts",
    "ha/files/protected_services.ts",
    "host/linux/net/trust_store.ts",
  ],
};

/**
 * True for files of a core that only drivers and the runtime may import, because they need ports.
 */
function isDriver(path: string): boolean {
  return path.endsWith("_driver.ts");
}

function rowOf(path: string): string {
  const [top = "", below] = path.split("/");
  return [path, `${top}/${below}`].find((row) => row in MAY_IMPORT) ?? top;
}

/** One file's imports, all relative to `mod/`. */
export interface Imports {
  readonly file: string;
  readonly imports: readonly string[];
}

/** Returns each violation of the import rules as a sentence. */
export function checkImports(all: readonly Imports[]): string[] {
  const faults: string[] = [];
  for (const { file, imports } of all) {
    const row = rowOf(file);
    const may = MAY_IMPORT[row];
    if (may === undefined) {
      faults.push(`${file}: directory "${row}" has no row in the import table`);
      continue;
    }
    for (const target of imports) {
      const to = rowOf(target);
      const inside = to === row;
      const isAllowed = inside || may.includes(to) || may.includes(target);
      if (!isAllowed) faults.push(`${file}: "${row}" may not import ${target}`);
      if (isDriver(target) && row === "node") faults.push(`${file}: node may not import ${target}`);
      if (inside && isDriver(target) && /(^|\/)core\.ts$/.test(file)) {
        faults.push(`${file}: a core may not import its driver ${target}`);
      }
    }
  }
  return [...faults, ...cycles(all)];
}

/** Returns each import cycle once, as a sentence. Finds the cycles by a depth-first search. */
function cycles(all: readonly Imports[]): string[] {
  const edges = new Map(all.map(({ file, imports }) => [file, imports]));
  const done = new Set<string>();
  const path: string[] = [];
  const found: string[] = [];
  const visit = (file: string): void => {
    const at = path.indexOf(file);
    if (at >= 0) {
      found.push(`cycle: ${[...path.slice(at), file].join(" → ")}`);
      return;
    }
    if (done.has(file)) return;
    path.push(file);
    for (const target of edges.get(file) ?? []) visit(target);
    path.pop();
    done.add(file);
  };
  for (const { file } of all) visit(file);
  return found;
}

/**
 * Returns the relative imports in a source text, resolved against the path of the file below
 * `mod/`.
 */
export function importsOf(file: string, source: string): string[] {
  const found: string[] = [];
  const pattern =
    /^\s*(?:import|export)\b[^;'"]*?\bfrom\s*["'](\.[^"']+)["']|\bimport\(\s*["'](\.[^"']+)["']/gm;
  for (const match of source.matchAll(pattern)) {
    const target = match[1] ?? match[2] ?? "";
    const url = new URL(target, `file:///mod/${file}`);
    if (url.pathname.startsWith("/mod/")) found.push(url.pathname.slice("/mod/".length));
  }
  return found;
}

/** Reads every TypeScript file below `mod/`. */
export function readImports(root: string): Imports[] {
  return listSources(`${root}/mod`).map((path) => {
    const file = path.slice(`${root}/mod/`.length);
    return { file, imports: importsOf(file, Deno.readTextFileSync(path)) };
  });
}

/** Returns the paths of all TypeScript files below a directory, sorted; or of those that match `names`. */
export function listSources(folder: string, names = /\.tsx?$/): string[] {
  const paths: string[] = [];
  for (const entry of Deno.readDirSync(folder)) {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory) paths.push(...listSources(path, names));
    else if (names.test(entry.name)) paths.push(path);
  }
  return paths.sort();
}

if (import.meta.main) {
  const root = Deno.args[0] ?? ".";
  const faults = checkImports(readImports(root));
  for (const fault of faults) console.error(fault);
  if (faults.length > 0) Deno.exit(1);
}
