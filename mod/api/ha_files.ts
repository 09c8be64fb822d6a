/**
 * The HA files that clients change through the API: `ha/resources.cfg` in the section format of
 * Proxmox VE, and `ha/crm_commands` with one command to the manager per line.
 *
 * @module
 */
import { isResourceId } from "../base/id.ts";
import { ProblemError } from "../base/problem/problem.ts";
import {
  type Definitions,
  fileText,
  idleProperties,
  parseInSlices,
  parseSections,
  printRemaining,
  printSections,
  propertiesOf,
  readResources,
  recordOf,
  resourceFault,
  RESOURCES_FILE,
  RESOURCES_MAX,
  type Section,
  SECTION_PATHS,
  type SectionFile,
  SectionFiles,
  whyKept,
  whyLost,
  withProperties,
  withSection,
} from "../ha/mod.ts";
import { definitionFault } from "../ha/agents/exec_client.ts";
import { inSlices, type Sliced } from "../base/slices.ts";
import { askMeant } from "../base/text/resource_names.ts";
import { splitWords, withChangedWords } from "../base/text/words.ts";
import type { Overview } from "../node/view.ts";
import type { RunningNode } from "./node/running_node.ts";
import type { TextUpdate } from "./transact.ts";
import { inTurns } from "./turns.ts";

export { RESOURCES_FILE };
/** Maximum number of commands that can wait for the HA manager. */
export const COMMANDS_MAX = 1000;

/** A resource: the definition that is in force, and any errors in its section of the file. */
export interface WrittenResource {
  readonly id: string;
  /**
   * The properties in force, in file order. If the definition has never been valid, these are the
   * properties as written in the file.
   */
  readonly properties: ReadonlyMap<string, string>;
  /** The desired state, from the definition in force; null if no definition is in force. */
  readonly wanted: string | null;
  /**
   * Errors in the resource's section, and properties that have no effect; empty if there are none.
   */
  readonly remarks: string;
}

interface Read {
  readonly nodes: string;
  readonly versions: readonly number[];
  readonly files: SectionFiles;
}

const READ = new WeakMap<object, Read>();

/**
 * Returns the HA files for the status document. A status request must always succeed, so this
 * returns null if the files cannot be read, for example while the node is stopping.
 */
export async function haFilesForStatus(
  node: Pick<RunningNode, "contents" | "overview">,
  overview: Overview,
): Promise<SectionFiles | null> {
  // A node that is not running knows neither the members nor the files.
  if (overview.nodes.length === 0) return null;
  try {
    return await haFilesOf(node, overview);
  } catch (error) {
    if (error instanceof ProblemError) return null;
    throw error;
  }
}

/**
 * Returns the HA files and which of their definitions are in force, as the manager reads them. Each
 * version of the files is parsed only once.
 */
export async function haFilesOf(
  node: Pick<RunningNode, "contents" | "overview">,
  { nodes: members } = node.overview(),
): Promise<SectionFiles> {
  const names = members.map(({ name }) => name);
  const nodes = names.join();
  const before = READ.get(node);
  const isSame = (versions: readonly number[]) =>
    before?.nodes === nodes && versions.every((version, at) => version === before.versions[at]);
  const asks = SECTION_PATHS.map((path, at) => ({ path, known: before?.versions[at] ?? 0 }));
  const found = await node.contents(asks);
  const versions = found.map(({ entry }) => entry?.version ?? 0);
  if (before !== undefined && isSame(versions)) return before.files;
  // If the HA files were cached, the first read returned only those that had changed. Mixing new
  // and cached files could give an inconsistent state, so read them all again in one request.
  const contents = before === undefined
    ? found
    : await node.contents(SECTION_PATHS.map((path) => ({ path })));
  const files = new SectionFiles();
  files.setNodes(names);
  for (const [at, { entry, data }] of contents.entries()) {
    files.note(SECTION_PATHS[at] ?? "", data, entry?.version ?? 0);
  }
  await inTurns(files.readInSlices());
  READ.set(node, { nodes, versions: contents.map(({ entry }) => entry?.version ?? 0), files });
  return files;
}

/**
 * Returns the text of the file that records the last valid definitions of `path`; null if nothing
 * has been recorded yet.
 */
export function recordedIn(node: Pick<RunningNode, "read">, path: string): string | null {
  const bytes = node.read(recordOf(path));
  return bytes === null ? null : fileText(bytes).text;
}

function idOf({ type, id }: Pick<Section, "type" | "id">): string {
  return `${type}:${id}`;
}

/**
 * Returns every resource that `ha/resources.cfg` defines, or that is in force although the file
 * does not define it.
 */
export async function writtenResources(
  files: SectionFiles,
): Promise<ReadonlyMap<string, WrittenResource>> {
  const known = WRITTEN.get(files.definitions) ?? inTurns(writtenInSlices(files));
  WRITTEN.set(files.definitions, known);
  return await known;
}

function* writtenInSlices(files: SectionFiles): Sliced<ReadonlyMap<string, WrittenResource>> {
  const { definitions } = files;
  const resources = new Map<string, WrittenResource>();
  const add = (section: Section, remarks: readonly string[]) => {
    const id = idOf(section);
    if (resources.has(id)) return;
    const wanted = isResourceId(id) ? definitions.resources.get(id)?.wanted ?? null : null;
    const properties = propertiesOf(section);
    resources.set(id, { id, properties, wanted, remarks: remarks.join("; ") });
  };
  // Index the errors by section name, which is the first word of each error message.
  const faults = new Map(definitions.faults.map(({ file, line, why }) => {
    return [why.split(" ", 1)[0]?.replace(/:$/, ""), `${file} line ${line}: ${why}`];
  }));
  const { text, lossy } = files.textOf(RESOURCES_FILE);
  const record = definitions.faults.length === 0 ? "" : files.recordIn(RESOURCES_FILE) ?? "";
  const recorded = yield* parseInSlices(record);
  const before = new Map(recorded.sections.map((each) => [idOf(each), each]));
  const { sections } = yield* parseInSlices(text, { lossy, max: RESOURCES_MAX });
  yield* inSlices(sections, (section) => {
    const id = idOf(section);
    const fault = faults.get(id);
    if (fault === undefined) add(section, idleProperties(section));
    else add(definitions.unreadable.has(id) ? section : before.get(id) ?? section, [fault]);
  });
  for (const id of definitions.missing) {
    const section = before.get(id);
    const why = `${RESOURCES_FILE} no longer defines this resource; its last valid definition ` +
      "stays in force because of an error in that file";
    if (section !== undefined) add(section, [why]);
  }
  return resources;
}

const WRITTEN = new WeakMap<Definitions, Promise<ReadonlyMap<string, WrittenResource>>>();

/** Changes to properties; a property that is null or an empty string is removed. */
export type PropertyChange = Readonly<Record<string, string | number | null | undefined>>;

/**
 * Returns the new text of `ha/resources.cfg` after changing one resource. Throws if the file
 * does not define the resource, or if the manager would ignore the changed definition.
 */
export function changeResource(
  text: string,
  id: string,
  { change: given, paramChanges, record }: {
    readonly change: PropertyChange;
    /** Changes to individual agent parameters, as NAME=VALUE words; `NAME=` removes one. */
    readonly paramChanges?: string | undefined;
    readonly record: string | null;
  },
): string {
  const file = parseSections(text);
  if (!file.sections.some((each) => idOf(each) === id)) {
    const held = readResources(text, record);
    if (held.missing.has(id)) throw new ProblemError("ha.bad-file", whyKept(held) ?? "");
  }
  const old = sectionIn(file, id);
  const change = paramChanges === undefined
    ? given
    : { ...given, params: changedParams(old, given, paramChanges) };
  const changed = withProperties(old, textOf(change));
  mustHold(changed, change, resourceFault(old) === null ? null : old.at);
  const sections = file.sections.map((each) => each === old ? changed : each);
  const next = printSections({ ...file, sections });
  mustKeep({ text, next, record });
  return next;
}

/**
 * Returns a resource's agent parameters after applying `changes`, a list of NAME=VALUE words. If
 * the same request also replaces all parameters (`params`), `changes` applies to the new ones.
 */
function changedParams(old: Section, { params }: PropertyChange, changes: string): string {
  const words = splitWords(changes);
  if (words === null) {
    throw new ProblemError("ha.bad-resource", `"${idOf(old)}": unterminated quote in params`);
  }
  const before = params === undefined ? propertiesOf(old).get("params") : params;
  return withChangedWords(String(before ?? ""), words);
}

/**
 * Throws if an edit of the resources file would make a resource disappear from the configuration,
 * other than `removed`, the one that the user is removing.
 */
function mustKeep(
  { text, next, record }: {
    readonly text: string;
    readonly next: string;
    readonly record: string | null;
  },
  removed: string | null = null,
): void {
  const left = () => new Set<string>(readResources(next, record).resources.keys());
  const why = whyLost(readResources(text, record), left, removed);
  if (why !== null) throw new ProblemError("ha.bad-file", why);
}

/** Reads a newly written, valid resource back from the text of `ha/resources.cfg`. */
export function justWritten(text: string, id: string): WrittenResource {
  const section = sectionIn(parseSections(text), id);
  const properties = propertiesOf(section);
  const remarks = idleProperties(section).join("; ");
  return { id, properties, wanted: properties.get("state") ?? "started", remarks };
}

/**
 * Returns the files to write in order to remove a resource; `record` is the manager's saved copy of
 * the last valid resource definitions. Throws if the resources file has an unreadable line that may
 * have defined a resource: as long as such a line exists, the manager keeps every resource that is
 * missing from the file.
 */
export function removeResource(
  text: string,
  id: string,
  record: string | null,
): readonly TextUpdate[] {
  const file = parseSections(text);
  const old = file.sections.find((each) => idOf(each) === id);
  if (old !== undefined && file.hides !== null) {
    const { line, why } = file.hides;
    throw new ProblemError(
      "ha.bad-file",
      `"${RESOURCES_FILE}" line ${line}: ${why}; this line may have defined a resource, so ` +
        "no resource can be removed",
    );
  }
  const next = printRemaining({ ...file, sections: file.sections.filter((each) => each !== old) });
  if (old !== undefined) mustKeep({ text, next, record }, id);
  const { missing } = readResources(old === undefined ? text : next, record);
  if (old === undefined && (file.hides !== null || !missing.has(id))) sectionIn(file, id);
  return [
    ...(old === undefined ? [] : [{ path: RESOURCES_FILE, text: next }]),
    ...(missing.has(id) ? [forgotten(RESOURCES_FILE, record, (each) => idOf(each) === id)] : []),
  ];
}

/**
 * Removes one section from the saved copy of a file's last valid definitions. The manager falls
 * back on that copy when the file has an error, which would otherwise bring back a definition that
 * the user has removed.
 */
export function forgotten(
  path: string,
  record: string | null,
  isIt: (section: Section) => boolean,
): TextUpdate {
  const { head, sections } = parseSections(record ?? "");
  const text = printSections({ head, sections: sections.filter((each) => !isIt(each)) });
  return { path: recordOf(path), text };
}

/**
 * Returns the text of `ha/resources.cfg` with an additional resource; null if this request may be a
 * retry and the file already has an identical definition, which the first attempt may have added.
 */
export function addResource(
  text: string,
  { id, properties, mayBeRetry, record }: {
    readonly id: string;
    readonly properties: PropertyChange;
    /** The manager's saved copy of the last valid resource definitions; null if it has none yet. */
    readonly record: string | null;
    readonly mayBeRetry: boolean;
  },
): string | null {
  const file = parseSections(text.trim() === "" ? "" : text);
  const [type = "", name = ""] = id.split(":");
  const added = withProperties({ type, id: name, lines: [], at: 1 }, textOf(properties));
  mustHold(added, properties, null);
  const old = file.sections.find((each) => idOf(each) === id);
  if (old !== undefined) {
    const [was, is] = [old, added].map((each) => JSON.stringify([...propertiesOf(each)]));
    if (mayBeRetry && was === is) return null;
    throw new ProblemError("ha.exists", `"${id}" already exists`);
  }
  const next = printSections({ ...file, sections: withSection(file.sections, added) });
  mustKeep({ text, next, record });
  const { excess } = readResources(next, "");
  if (excess === null) return next;
  throw new ProblemError(
    "ha.too-many",
    `the file already has ${file.sections.length} resources, and ${excess}`,
  );
}

/**
 * Properties that determine which programs run. Changing one of them triggers a check that pentad
 * can still stop the resource's processes.
 */
const SAYS_HOW: readonly string[] = ["command", "cleanup", "agent", "params"];

/**
 * Validates a resource's section after a change. Throws if the manager would ignore the section. If
 * the change affects which programs run, also throws if their processes would outlive the resource
 * or restart without pentad. `faulty` is the section's line number if the section was already
 * invalid before the change, otherwise null.
 */
function mustHold(section: Section, change: PropertyChange, faulty: number | null): void {
  const changesHow = Object.keys(change).some((key) => SAYS_HOW.includes(key));
  const text = printSections({ head: [], sections: [section] });
  const [resource] = changesHow ? readResources(text).resources.values() : [];
  const fault = resourceFault(section) ??
    (resource === undefined ? null : definitionFault(resource.action));
  if (fault === null) return;
  const place = faulty === null ? "" : ` (${RESOURCES_FILE}, the section at line ${faulty})`;
  throw new ProblemError("ha.bad-resource", `"${idOf(section)}": ${fault}${place}`);
}

function sectionIn({ sections, hides }: SectionFile, id: string): Section {
  const found = sections.find((each) => idOf(each) === id);
  if (found !== undefined) return found;
  if (hides === null) {
    const meant = askMeant(id, sections.map(idOf));
    throw new ProblemError("ha.no-such-resource", `there is no resource named "${id}"${meant}`);
  }
  const { line, why } = hides;
  throw new ProblemError("ha.bad-file", `"${RESOURCES_FILE}" line ${line}: ${why}`);
}

function textOf(change: PropertyChange): Record<string, string | null> {
  const known = Object.entries(change).filter(([, value]) => value !== undefined);
  return Object.fromEntries(known.map(([key, value]) => {
    return [key, value === null || value === "" ? null : String(value)];
  }));
}

/** Adds a command for the manager, which carries it out when it reads the file. */
export function addCommand(text: string, command: string): string {
  const lines = text.split("\n").filter((line) => line !== "");
  if (lines.length >= COMMANDS_MAX) {
    throw new ProblemError("api.busy", `${COMMANDS_MAX} commands are waiting for the manager`);
  }
  return [...lines, command].join("\n") + "\n";
}
