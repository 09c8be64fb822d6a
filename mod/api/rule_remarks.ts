/**
 * Remarks about entries in the HA files that are valid but may be mistakes: rules that
 * name a node or a resource that does not exist, and resources with nearly the same name.
 *
 * @module
 */
import {
  parseSections,
  RESOURCES_FILE,
  RULES_FILE,
  type RuleWorld,
  type SectionFiles,
  strangersIn,
} from "../ha/mod.ts";
import type { FileFault, Overview } from "../node/view.ts";

/** Maximum number of remarks in one status document. */
const REMARKS_MAX = 16;

/**
 * Returns the data that rules are checked against: the nodes, the resources, and the last valid
 * rules.
 */
export function ruleWorldOf(files: SectionFiles, { nodes }: Pick<Overview, "nodes">): RuleWorld {
  return {
    nodes: nodes.map(({ name }) => name),
    resources: [...files.definitions.resources.keys()],
    record: files.recordIn(RULES_FILE),
  };
}

/**
 * Returns the status document's warnings about likely mistakes in the HA rules. They are computed
 * once for each version of the HA files.
 */
export function ruleRemarksOf(files: SectionFiles, overview: Overview): readonly FileFault[] {
  const known = KNOWN.get(files) ??
    [...remarksIn(files, overview), ...variantsIn(files).slice(0, REMARKS_MAX)];
  KNOWN.set(files, known);
  return known;
}

const KNOWN = new WeakMap<SectionFiles, readonly FileFault[]>();

/** Resources whose names differ only in letter case, and are therefore easily confused. */
function variantsIn(files: SectionFiles): readonly FileFault[] {
  const ids = [...files.definitions.resources.keys()];
  if (new Set(ids.map((id) => id.toLowerCase())).size === ids.length) return [];
  const first = new Map<string, string>();
  const { sections } = parseSections(files.textOf(RESOURCES_FILE).text);
  return sections.flatMap(({ type, id: name, at }) => {
    const id = `${type}:${name}`;
    const other = first.get(id.toLowerCase()) ?? id;
    first.set(id.toLowerCase(), other);
    const why = `"${id}" and "${other}" are separate resources whose names differ only in case`;
    return other === id ? [] : [{ file: RESOURCES_FILE, line: at, why }];
  });
}

function remarksIn(files: SectionFiles, overview: Overview): readonly FileFault[] {
  const world = ruleWorldOf(files, overview);
  // A resource whose definition cannot be read still exists, so rules may name it; its definition
  // is reported as an error elsewhere.
  const resources = [...world.resources, ...files.definitions.unreadable];
  const found = strangersIn(files.textOf(RULES_FILE), { ...world, resources })
    .map(({ line, why }) => ({ file: RULES_FILE, line, why }));
  const next = found[REMARKS_MAX];
  if (next === undefined) return found;
  const why = `${
    found.length - REMARKS_MAX
  } more unknown names, starting at this line; list them with pentad ha rules check`;
  return [...found.slice(0, REMARKS_MAX), { ...next, why }];
}
