/**
 * The HA configuration files that users edit, such as `ha/resources.cfg`. Each has a companion file
 * with its last valid definitions, such as `ha/resources.good`. The effective definitions are
 * derived from both files, so they are the same on every node.
 *
 * @module
 */
import { finish, type Sliced } from "../../base/slices.ts";
import { type CheckFile, CHECKS_FILE, readChecks } from "../checks/definitions.ts";
import { CheckBook } from "../checks/lookup.ts";
import { type Definitions, readResources, RESOURCES_FILE, resourcesInSlices } from "./resources.ts";
import { tiedIn, untied } from "../instances/tied.ts";
import { RuleBook } from "../rules/lookup.ts";
import { groupsIn, type ResourceGroup } from "../rules/resource_groups.ts";
import { type NodeRule, readRules, type RuleFile, RULES_FILE } from "../rules/rules.ts";
import { type Groups, GROUPS_FILE, readGroups, withGroups } from "./groups.ts";
import type { FileFault, FileText } from "./last_good.ts";
import { fileText } from "./text.ts";

/**
 * A pending update of a `.good` file, which holds the last valid definitions from an HA
 * configuration file.
 */
export interface DueRecord {
  readonly path: string;
  readonly text: string;
  /**
   * Current version of the `.good` file that holds the recorded definitions; 0 if it does not
   * exist.
   */
  readonly version: number;
}

const FILES: readonly string[] = [RESOURCES_FILE, RULES_FILE, GROUPS_FILE, CHECKS_FILE];
const RECORDS: ReadonlyMap<string, string> = new Map(FILES.map((path) => [recordOf(path), path]));
/**
 * The paths of all section files that users edit, and of their `.good` files, which hold the last
 * good definitions.
 */
export const SECTION_PATHS: readonly string[] = [...FILES, ...RECORDS.keys()];

/**
 * Returns the path of the file that records the last valid definitions of `path`, for example
 * `ha/resources.good` for `ha/resources.cfg`.
 */
export function recordOf(path: string): string {
  return path.replace(/\.cfg$/, ".good");
}

/**
 * True for the path of a section file, such as `ha/resources.cfg`, or of the `.good` file that
 * holds its last good definitions.
 */
export function isSectionPath(path: string): boolean {
  return SECTION_PATHS.includes(path);
}

interface Known {
  /** The file that users edit; null if there is no such file. */
  file: FileText | null;
  /**
   * The text of the `.good` file, which holds the last valid definitions; null if there is none.
   */
  record: string | null;
  /** Version of the `.good` file that holds the last good definitions; 0 if it does not exist. */
  version: number;
}

/**
 * Reads the HA configuration files and provides the effective definitions, falling back on the last
 * valid ones where a file has errors.
 */
export class SectionFiles {
  #known = new Map<string, Known>();
  readonly #changed = new Set<string>();
  #nodes: readonly string[] = [];
  #written: Definitions = readResources("");
  #groups: Groups = readGroups("");
  #ruleFile: RuleFile = readRules("");
  #resourceGroups: readonly ResourceGroup[] | null = null;
  #definitions: Definitions = this.#written;
  #rules = new RuleBook(this.#ruleFile);
  #groupRules: readonly NodeRule[] = [];
  #groupFaults: readonly FileFault[] = [];
  #checkFile: CheckFile = readChecks("");
  #checks = this.#checkBook();
  #tiedFaults: readonly FileFault[] = [];

  /** The resource definitions currently in effect. */
  get definitions(): Definitions {
    return this.#definitions;
  }

  /** The HA rules currently in effect. */
  get rules(): RuleBook {
    return this.#rules;
  }

  get resourceGroups(): readonly ResourceGroup[] {
    return this.#resourceGroups ??= groupsIn(this.#ruleFile.rules);
  }

  /** The health checks currently in effect, and the errors in their file. */
  get checkFile(): CheckFile {
    return this.#checkFile;
  }

  /** The health checks currently in effect, by resource. */
  get checks(): CheckBook {
    return this.#checks;
  }

  /** The text of a file as users wrote it. */
  textOf(path: string): FileText {
    return this.#known.get(path)?.file ?? { text: "", lossy: false };
  }

  /** Returns the saved last valid definitions for the file `path`; null if none were saved. */
  recordIn(path: string): string | null {
    return this.#known.get(path)?.record ?? null;
  }

  /**
   * Names of rules that remain in effect although `ha/rules.cfg` lacks them, because the file is
   * damaged and they may have been lost by accident.
   */
  get missingRules(): ReadonlySet<string> {
    return this.#ruleFile.missing;
  }

  /** The text of the HA rules currently in effect, excluding those derived from `ha/groups.cfg`. */
  get holdingRules(): string {
    return this.#ruleFile.record;
  }

  /** The rules derived from the groups in `ha/groups.cfg`. */
  get groupRules(): readonly NodeRule[] {
    return this.#groupRules;
  }

  /** The errors in the Proxmox VE groups (`ha/groups.cfg`) and in references to them. */
  get groupFaults(): readonly FileFault[] {
    return this.#groupFaults;
  }

  /** All errors in the section files. */
  get faults(): readonly FileFault[] {
    return [
      ...this.#definitions.faults,
      ...this.#groupFaults,
      ...this.#rules.faults,
      ...this.#tiedFaults,
      ...this.#checkFile.faults,
    ];
  }

  /**
   * The `.good` files (copies of the last valid definitions) that the manager has yet to update.
   */
  get due(): readonly DueRecord[] {
    const held = [
      [RESOURCES_FILE, this.#written.record],
      // If an unreadable line might define rules that were never saved, do not save the readable
      // rules to `ha/rules.good`: they would be mistaken for the complete set.
      [RULES_FILE, this.#ruleFile.unknown ? null : this.#ruleFile.record],
      [GROUPS_FILE, this.#known.has(GROUPS_FILE) ? this.#groups.record : null],
      [CHECKS_FILE, this.#known.get(CHECKS_FILE)?.file ? this.#checkFile.record : null],
    ] as const;
    return held.flatMap(([path, text]) => {
      const { record = null, version = 0 } = this.#known.get(path) ?? {};
      return text === null || text === record ? [] : [{ path: recordOf(path), text, version }];
    });
  }

  /**
   * Sets the list of member names, which is needed for rules that select all nodes except the ones
   * they name.
   */
  setNodes(nodes: readonly string[]): void {
    if (nodes.join() === this.#nodes.join()) return;
    this.#nodes = nodes;
    this.#changed.add(RULES_FILE);
    this.read();
  }

  clear(): void {
    this.#known = new Map();
    for (const path of FILES) this.#changed.add(path);
  }

  /**
   * Called when a section file or its `.good` file has changed; `bytes` is null if it was removed.
   */
  note(path: string, bytes: Uint8Array | null, version: number): void {
    const file = RECORDS.get(path);
    const known = this.#known.get(file ?? path) ?? { file: null, record: null, version: 0 };
    this.#known.set(file ?? path, known);
    if (file === undefined) {
      known.file = bytes === null ? null : fileText(bytes);
      this.#changed.add(path);
      return;
    }
    known.record = bytes === null ? null : fileText(bytes).text;
    known.version = bytes === null ? 0 : version;
    // The last good definitions matter only for a file with errors, so only such a file has to be
    // read again when they change.
    if (this.#faultsOf(file).length > 0) this.#changed.add(file);
  }

  /** Parses the HA files, such as `ha/resources.cfg`, that have changed since the last call. */
  read(): void {
    if (this.#changed.size > 0) finish(this.readInSlices());
  }

  /**
   * Like {@link SectionFiles.read}, but yields periodically if the files are long. The files must
   * not change in the meantime.
   */
  *readInSlices(): Sliced<void> {
    if (this.#changed.size === 0) return;
    const changed = (path: string) => this.#changed.has(path);
    if (changed(RESOURCES_FILE)) {
      this.#written = yield* resourcesInSlices(
        this.textOf(RESOURCES_FILE),
        this.recordIn(RESOURCES_FILE),
      );
    }
    if (changed(GROUPS_FILE)) {
      // Proxmox VE 9 replaces groups with rules and removes `ha/groups.cfg`, so it is not an error
      // if that file is missing.
      const isThere = (this.#known.get(GROUPS_FILE)?.file ?? null) !== null;
      this.#groups = readGroups(
        this.textOf(GROUPS_FILE),
        isThere ? this.recordIn(GROUPS_FILE) : null,
      );
    }
    if (changed(RULES_FILE)) {
      this.#ruleFile = readRules(this.textOf(RULES_FILE), this.recordIn(RULES_FILE));
      this.#resourceGroups = null;
    }
    const { definitions, rules: groupRules, faults } = withGroups(this.#written, this.#groups);
    this.#groupFaults = faults;
    // The rules are rebuilt only if necessary: most changes are to resources, and most clusters
    // have no groups.
    const isGrouped = this.#groupRules.length + groupRules.length > 0;
    this.#groupRules = groupRules;
    if (isGrouped || changed(RULES_FILE)) {
      this.#rules = new RuleBook(this.#ruleFile, { nodes: this.#nodes, groupRules });
    }
    this.#define(definitions);
    if (changed(CHECKS_FILE)) {
      this.#checkFile = readChecks(this.textOf(CHECKS_FILE), this.recordIn(CHECKS_FILE));
    }
    if (this.#checks.all.length + this.#checkFile.values.size > 0) this.#checks = this.#checkBook();
    this.#changed.clear();
  }

  #checkBook(): CheckBook {
    const context = { nodes: this.#nodes, written: this.#ruleFile.rules, rules: this.#rules };
    return new CheckBook(this.#checkFile.values.values(), context);
  }

  /** Puts definitions in force, without the instances that the rules make impossible. */
  #define(definitions: Definitions): void {
    const tied = tiedIn(definitions, this.#rules);
    this.#definitions = untied(definitions, tied);
    this.#tiedFaults = tied.map(({ by, why }) => {
      const line = this.#ruleFile.rules.find(({ id }) => id === by)?.at ?? 1;
      return { file: RULES_FILE, line, why };
    });
  }

  #faultsOf(path: string): readonly FileFault[] {
    if (path === RESOURCES_FILE) return this.#written.faults;
    if (path === CHECKS_FILE) return this.#checkFile.faults;
    return path === RULES_FILE ? this.#ruleFile.faults : this.#groups.faults;
  }
}
