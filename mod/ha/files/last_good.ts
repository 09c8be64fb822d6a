/**
 * Reads a file of sections, such as `ha/resources.cfg`, and decides which of its definitions are in
 * force. A section that cannot be read keeps its last good definition. So does a missing section,
 * as long as some line in the file may be a garbled form of it: a typo must not leave a resource
 * unprotected.
 *
 * The manager records the definitions in force in another file (`ha/resources.good`), so that all
 * nodes agree on them, even after a power cut of the whole cluster. A file without errors needs no
 * record: it is in force as written.
 *
 * @module
 */
import { textLength } from "../../base/codec/bytes.ts";
import { finish, inSlices, type Sliced } from "../../base/slices.ts";
import { NOTHING_DEFINED } from "../../base/text/nothing_defined.ts";
import {
  parseInSlices,
  parseSections,
  printSections,
  type Section,
  type SectionFault,
  type SectionFile,
} from "./section_config.ts";

/**
 * An error in a file: its location, and a message that describes the error and its consequence.
 */
export interface FileFault {
  /** Path of the file in the replicated tree. */
  readonly file: string;
  readonly line: number;
  readonly why: string;
}

/** The text of a file in the replicated tree. */
export interface FileText {
  readonly text: string;
  /** True if the file was not UTF-8, so that U+FFFD replaces what could not be decoded. */
  readonly lossy: boolean;
}

/** How to read the sections of one file, such as `ha/resources.cfg`. */
export interface Format<Value> {
  readonly path: string;
  /** Names of the properties that sections can have. */
  readonly keys: ReadonlySet<string>;
  readonly max: number;
  /** Returns the name that uniquely identifies a section in the file. */
  nameOf(section: Pick<Section, "type" | "id">): string;
  /** Returns the wording that error messages use for the section `name`. */
  called(name: string): string;
  /**
   * Reads a section, or returns an error message. `doubt` is called for each property whose meaning
   * had to be guessed.
   */
  read(section: Section, doubt: (why: string) => void): Value | string;
  /** True if a section header is plausible: its type is known and its name is valid. */
  isHeader(type: string, id: string): boolean;
  /**
   * True if the property has no effect in a section of this type, but would have one in a section
   * of another type.
   */
  isMisplaced?(type: string, key: string): boolean;
  /**
   * Returns an error message if the file defines too much: too many sections, or names that are too
   * long.
   */
  excess?(names: Iterable<string>): string | null;
}

/** The result of reading a configuration file: its effective definitions, and its errors. */
export interface Holding<Value> {
  /** The definitions in force, keyed by section name, in file order. */
  readonly values: ReadonlyMap<string, Value>;
  /** Names of sections that cannot be read, and that have no earlier definition. */
  readonly unreadable: ReadonlySet<string>;
  /**
   * Names of sections that are missing from the file but stay in force, because the file is damaged
   * and they may have been lost by accident.
   */
  readonly missing: ReadonlySet<string>;
  /**
   * True if an unreadable line of the file may have defined a section. In that case, a section that
   * seems to be absent from the file was not necessarily removed.
   */
  readonly hides: boolean;
  /** The error message if the whole file is ignored because it is too large; otherwise null. */
  readonly excess: string | null;
  readonly faults: readonly FileFault[];
  /**
   * The definitions in force, as text. Store this record: the next read of the file needs it as
   * input.
   */
  readonly record: string;
}

const EMPTY =
  "the file is missing or empty, perhaps because a save failed; to restore it, run pentad " +
  "config undo; if it should define nothing, add a comment line to it";

const CUT =
  "the file ends in the middle of a section, perhaps because a save was interrupted; to " +
  "restore it, run pentad config undo; if it is complete, end its last line with a newline";

/**
 * Maximum size in bytes of the recorded last good definitions, which are stored as an ordinary file
 * in the replicated tree.
 */
const RECORD_BYTES_MAX = 1024 * 1024;

/**
 * Reads a file of sections, and returns the definitions in force. `record` contains those that were
 * in force before. It is null if nothing was ever recorded; a section with questionable properties
 * is then in force with those properties that could be understood.
 */
export function holdingOf<Value>(
  format: Format<Value>,
  file: FileText,
  record: string | null,
): Holding<Value> {
  return finish(holdingInSlices(format, file, record));
}

/** Like {@link holdingOf}, but yields periodically if the file is long. */
export function* holdingInSlices<Value>(
  format: Format<Value>,
  { text, lossy }: FileText,
  record: string | null,
): Sliced<Holding<Value>> {
  const file = yield* parseInSlices(text, { keys: format.keys, lossy, max: format.max });
  const reader = new Reader(format, record);
  if (file.sections.length > format.max) {
    return reader.onlyBefore(file, `a file can have at most ${format.max} sections`);
  }
  yield* inSlices(file.sections, (section) => reader.take(section));
  const hides = file.hides !== null || reader.reportSlip(file);
  if (hides) reader.keepMissing();
  return reader.holding(file, hides);
}

/**
 * Returns the text of a file from which a section was removed. If nothing is left, the text is a
 * comment line, because an empty file would look like a failed save.
 */
export function printRemaining(file: Pick<SectionFile, "head" | "sections">): string {
  const text = printSections(file);
  return text.trim() === "" ? NOTHING_DEFINED : text;
}

/**
 * Sections that are missing from a damaged configuration file stay in force. Returns the error that
 * describes the damage; null if no section is missing.
 */
export function whyKept(
  { missing, faults }: Pick<Holding<unknown>, "missing" | "faults">,
): string | null {
  const fault = missing.size === 0 ? undefined : faults.at(-1);
  return fault === undefined ? null : `"${fault.file}" line ${fault.line}: ${fault.why}`;
}

/**
 * Checks that rewriting a damaged file does not drop definitions by accident. While a file is
 * damaged, sections that are missing from it stay in force; once it is rewritten without the
 * damage, they would count as removed. `left` returns the sections in force after the rewrite, and
 * `removed` names the one that is being removed on purpose. Returns an error message if any other
 * section would be lost, or else null.
 */
export function whyLost(
  held: Pick<Holding<unknown>, "missing" | "faults">,
  left: () => ReadonlySet<string>,
  removed: string | null,
): string | null {
  if (held.missing.size === 0) return null;
  const names = left();
  const isKept = [...held.missing].every((name) => name === removed || names.has(name));
  return isKept ? null : whyKept(held);
}

/**
 * Validates a section before it is written to a configuration file. Returns the error that would
 * prevent it from taking effect, or null.
 */
export function sectionFault<Value>(format: Format<Value>, section: Section): string | null {
  const text = printSections({ head: [], sections: [section] });
  const [written] = parseSections(text, { keys: format.keys }).sections;
  if (written === undefined) return `"${section.type}: ${section.id}" is not a valid header`;
  const known = written.fault ?? written.doubt;
  if (known !== undefined) return known.why;
  const doubts: string[] = [];
  const value = format.read(written, (why) => doubts.push(why));
  return doubts[0] ?? (typeof value === "string" ? value : null);
}

class Reader<Value> {
  readonly #format: Format<Value>;
  readonly #record: string | null;
  #before: ReadonlyMap<string, Section> | null = null;
  readonly #values = new Map<string, Value>();
  readonly #sections = new Map<string, Section>();
  readonly #unreadable = new Set<string>();
  readonly #missing = new Set<string>();
  readonly #faults: FileFault[] = [];
  /**
   * The first section that used to be valid and now has an error. Whatever damaged it, such as an
   * interrupted save, may also have removed other sections.
   */
  #spoilt: SectionFault | null = null;
  /**
   * The first header that looks mistyped, and so may belong to a section that seems to be missing.
   */
  #mistyped: SectionFault | null = null;

  constructor(format: Format<Value>, record: string | null) {
    this.#format = format;
    this.#record = record;
  }

  take(section: Section): void {
    const name = this.#format.nameOf(section);
    const called = this.#format.called(name);
    if (this.#sections.has(name) || this.#unreadable.has(name)) {
      this.#mistype(section);
      // If the parser has already marked this section as a duplicate, do not report it again: the
      // error for the first section with that name gives both line numbers.
      if (section.fault !== undefined) return;
      // Two sections have the same name, so use neither, and keep the last good definition if any.
      const good = this.#known().get(name);
      if (good !== undefined) this.#again(name, good, section.at);
      const follows = good === undefined ? "is not in force" : "keeps its last good definition";
      return this.#fault(section, `${called} ${follows}`, "another section has the same name");
    }
    const doubts = section.doubt === undefined ? [] : [section.doubt.why];
    const value = section.fault === undefined
      ? this.#format.read(section, (why) => doubts.push(why))
      : section.fault.why;
    // Prefer the message about a misspelt property: a required property that seems to be missing
    // may just be misspelt.
    const why = doubts[0] ?? (typeof value === "string" ? value : undefined);
    if (typeof value !== "string" && why === undefined) return this.#hold(name, section, value);
    const before = this.#known().get(name);
    if (before !== undefined) {
      this.#spoilt ??= { line: section.at, why: `${called} has an error` };
      this.#fault(section, `${called} keeps its last good definition`, why ?? "");
      this.#again(name, before, section.at);
    } else if (typeof value !== "string" && this.#record === null) {
      this.#fault(section, called, why ?? "");
      this.#hold(name, section, value);
    } else {
      this.#fault(section, `${called} is not in force`, why ?? "");
      this.#unreadable.add(name);
      if (!this.#format.isHeader(section.type, section.id)) this.#mistype(section);
    }
  }

  #mistype({ type, id, at }: Section): void {
    this.#mistyped ??= { line: at, why: `"${type}: ${id}" may be a mistyped header` };
  }

  keepMissing(): void {
    for (const [name, before] of this.#known()) {
      if (this.#sections.has(name) || this.#unreadable.has(name)) continue;
      this.#again(name, before, 1);
      this.#missing.add(name);
    }
  }

  /**
   * Returns true, and reports an error, if a section seems to be missing by mistake (a mistyped or
   * deleted header, or a failed save). In that case, no section is treated as removed.
   */
  reportSlip(content: SectionFile): boolean {
    const { head, sections } = content;
    const lost = this.#recorded().filter((name) => {
      return !this.#sections.has(name) && !this.#unreadable.has(name);
    });
    const [first] = lost;
    if (first === undefined) {
      this.#cutInLine(content);
      return false;
    }
    const isEmpty = sections.length === 0 && head.every((line) => line.trim() === "");
    const slip = isEmpty
      ? { line: 1, why: EMPTY }
      : this.#cutIn(content) ?? this.#mistyped ?? this.#seamIn(sections) ?? this.#spoilt;
    if (slip === null) return false;
    const { path: file, called } = this.#format;
    const why = lost.length === 1
      ? `${called(first)} stays in force, though the file no longer defines it: ${slip.why}`
      : `${called(first)} and ${
        lost.length - 1
      } more stay in force, though the file no longer defines them: ${slip.why}`;
    this.#faults.push({ file, line: slip.line, why });
    return true;
  }

  /**
   * Returns an error if the file looks truncated: it does not end with a newline, and its last
   * section is a prefix of a previously valid section. That section keeps its last good definition,
   * or is not in force if its name was cut off.
   */
  #cutIn({ sections, isOpen }: SectionFile): SectionFault | null {
    const last = sections.at(-1);
    if (!isOpen || last === undefined) return null;
    const name = this.#format.nameOf(last);
    const text = printRecord([last]).trimEnd();
    const before = this.#known().get(name);
    const isWhole = before !== undefined && printRecord([before]).trimEnd() === text;
    const isCut = Array.from(this.#known().values(), (each) => printRecord([each]))
      .some((each) => each.startsWith(text));
    if (isWhole || !isCut) return null;
    this.#sections.delete(name);
    this.#values.delete(name);
    if (before === undefined) this.#unreadable.add(name);
    else this.#again(name, before, last.at);
    return { line: last.at + last.lines.length, why: CUT };
  }

  /**
   * Reports an error if the file was cut off in the middle of its last line, although no section is
   * missing. The last section keeps its last good definition, because losing even one property can
   * do harm: without `state disabled`, for example, the resource would start.
   */
  #cutInLine({ sections, isOpen }: SectionFile): void {
    const last = sections.at(-1);
    if (!isOpen || last === undefined) return;
    const name = this.#format.nameOf(last);
    const before = this.#known().get(name);
    if (before === undefined || this.#sections.get(name) !== last) return;
    const [text, whole] = [printRecord([last]).trimEnd(), printRecord([before]).trimEnd()];
    // If the last section lacks only whole lines at its end, assume that the user removed those
    // properties on purpose.
    if (text === whole || !whole.startsWith(text) || whole[text.length] === "\n") return;
    this.#again(name, before, last.at);
    const what = `${this.#format.called(name)} keeps its last good definition`;
    const line = last.at + last.lines.length;
    this.#faults.push({ file: this.#format.path, line, why: `${what}: ${CUT}` });
  }

  /**
   * Returns an error for the first property that may belong to a section whose header line was
   * deleted. Such properties are parsed as part of the preceding section, which therefore keeps its
   * last good definition.
   */
  #seamIn(sections: readonly Section[]): SectionFault | null {
    let first: SectionFault | null = null;
    for (const section of sections) {
      const seam = section.seam ?? this.#misplacedIn(section);
      if (seam === null) continue;
      first ??= seam;
      const name = this.#format.nameOf(section);
      const before = this.#known().get(name);
      if (before !== undefined) this.#again(name, before, section.at);
    }
    return first;
  }

  #misplacedIn({ type, at, lines }: Section): SectionFault | null {
    const place = lines.findIndex((line) => {
      return "key" in line && this.#format.isMisplaced?.(type, line.key) === true;
    });
    const line = lines[place];
    if (line === undefined || "raw" in line) return null;
    const why = `"${line.key}" may belong to another section, whose header is missing`;
    return { line: at + place + 1, why };
  }

  holding(file: SectionFile, hides: boolean): Holding<Value> {
    const record = printRecord(this.#sections.values());
    const excess = this.#format.excess?.(this.#values.keys()) ??
      (textLength(record) > RECORD_BYTES_MAX
        ? `the definitions must not exceed ${RECORD_BYTES_MAX} bytes`
        : null);
    if (excess !== null) return this.onlyBefore(file, excess);
    return this.#made(this.#faults.concat(this.#straysOf(file)), {
      hides,
      excess: null,
      record,
    });
  }

  /**
   * Handles a file that is too large: its content is ignored, and the last good definitions stay in
   * force.
   */
  onlyBefore({ sections }: SectionFile, why: string): Holding<Value> {
    for (const each of [this.#values, this.#sections, this.#unreadable, this.#missing]) {
      each.clear();
    }
    this.keepMissing();
    const { path: file } = this.#format;
    const faults = [{
      file,
      line: sections.at(-1)?.at ?? 1,
      why: `no section of the file is in force: ${why}`,
    }];
    return this.#made(faults, { hides: true, excess: why, record: this.#record ?? "" });
  }

  #made(
    faults: readonly FileFault[],
    rest: Pick<Holding<Value>, "hides" | "excess" | "record">,
  ): Holding<Value> {
    const [values, unreadable, missing] = [this.#values, this.#unreadable, this.#missing];
    return { values, unreadable, missing, faults, ...rest };
  }

  #straysOf({ strays, strayCount }: SectionFile): FileFault[] {
    const { path: file } = this.#format;
    const more = strayCount - strays.length;
    const told = new Set(this.#faults.map(({ line }) => line));
    const last = strays.at(-1)?.line ?? 1;
    return [
      ...strays.filter(({ line }) => !told.has(line)).map((each) => ({ file, ...each })),
      ...(more === 0 ? [] : [{ file, line: last, why: `${more} more lines cannot be read` }]),
    ];
  }

  /**
   * Keeps a section's last good definition in force; `at` is the section's current line number.
   */
  #again(name: string, before: Section, at: number): void {
    const section = { ...before, at };
    const value = this.#format.read(section, () => {});
    if (typeof value !== "string") this.#hold(name, section, value);
  }

  #hold(name: string, section: Section, value: Value): void {
    this.#sections.set(name, section);
    this.#values.set(name, value);
  }

  /**
   * Reports an error in a section. `clause` says what is wrong; if it is about a property, it
   * begins with that property's name.
   */
  #fault(section: Section, what: string, clause: string): void {
    const [, key] = /^"?([a-z_]+)/.exec(clause) ?? [];
    const place = section.lines.findLastIndex((line) => "key" in line && line.key === key);
    const line = section.fault?.line ?? section.doubt?.line ?? section.at + place + 1;
    this.#faults.push({ file: this.#format.path, line, why: `${what}: ${clause}` });
  }

  /**
   * Returns the section names in the recorded last good definitions. A full parse is not needed,
   * because every recorded line is either a header or an indented property.
   */
  #recorded(): string[] {
    return (this.#record ?? "").split("\n").flatMap((line) => {
      const [, type, id] = /^([^\s:]+): (.+)$/.exec(line) ?? [];
      return type === undefined || id === undefined ? [] : [this.#format.nameOf({ type, id })];
    });
  }

  /** Returns the recorded last good definitions, which are parsed on first use. */
  #known(): ReadonlyMap<string, Section> {
    if (this.#before !== null) return this.#before;
    const known = new Map<string, Section>();
    for (const section of parseSections(this.#record ?? "").sections) {
      const isGood = section.fault === undefined &&
        typeof this.#format.read(section, () => {}) !== "string";
      if (isGood) known.set(this.#format.nameOf(section), section);
    }
    return this.#before = known;
  }
}

/**
 * Returns the text of sections without their comments, so that editing a comment does not cause the
 * last good definitions to be recorded again.
 */
function printRecord(sections: Iterable<Section>): string {
  const plain = Array.from(sections, (section) => ({
    ...section,
    lines: section.lines.filter((line) => "key" in line),
  }));
  return printSections({ head: [], sections: plain });
}
