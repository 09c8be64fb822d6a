/** Compares what a source has reported with what its container reports. Pure. @module */
import * as z from "zod/mini";
import type { Fact, Stage, Subject } from "./subject.ts";
import { OTHER_FILES } from "../../stored/other_files.ts";

/** The facts of one subject, or why its probes have failed. */
export type SubjectReading = { readonly facts: readonly Fact[] } | { readonly failure: string };
/** What one machine has reported, by the names of the subjects. */
export type Reading = Readonly<Record<string, SubjectReading>>;

/** Something that the source has, and the server lacks or has otherwise. */
export interface Difference {
  /** Names it in a waiver. One with an empty key cannot be waived. */
  readonly key: string;
  readonly what: string;
  readonly remedy?: string;
  /** True if a boot without a network can cause it. */
  readonly mayNeedNetwork?: boolean;
}

const VERSION = OTHER_FILES.sourceFacts.version;
const FACT = z.object({
  key: z.string(),
  label: z.string(),
  value: z.string(),
  onlyAt: z.exactOptional(z.enum(["trial", "start"])),
});
const SUBJECT = z.union([z.object({ facts: z.array(FACT) }), z.object({ failure: z.string() })]);
const STORED = z.object({ version: z.literal(VERSION), subjects: z.record(z.string(), SUBJECT) });

/** Returns the stored form of a reading. */
export function printReading(reading: Reading): string {
  return JSON.stringify({ version: VERSION, subjects: reading });
}

/** Throws unless {@link printReading} has made the text. */
export function parseReading(text: string): Reading {
  return STORED.parse(JSON.parse(text)).subjects;
}

/**
 * Returns the facts that were the same before and after a pass of the copy. A source goes on living,
 * and the copy may have either side of a change, such as the old password or the new one.
 */
export function keepSteadyFacts(before: Reading, after: Reading): Reading {
  const entries = Object.entries(after).map(([name, later]) => {
    const earlier = before[name];
    if (earlier === undefined || "failure" in earlier || "failure" in later) return [name, later];

    const known = indexFacts(earlier.facts);
    const facts = later.facts.filter((fact) => known.get(identify(fact))?.value === fact.value);
    return [name, { facts }];
  });
  return Object.fromEntries(entries);
}

/** Returns the subjects that have something to compare in a stage. */
export function selectSubjects(
  subjects: readonly Subject[],
  source: Reading,
  stage: Stage,
): Subject[] {
  return subjects.filter(({ name }) => {
    const reading = source[name];
    if (reading === undefined) return false;
    return "failure" in reading || reading.facts.some((fact) => isDue(fact, stage));
  });
}

/** Names each fact of the source that the server lacks or has otherwise. The server may have more. */
export function compareReadings(
  subjects: readonly Subject[],
  readings: { readonly source: Reading; readonly server: Reading },
  stage: Stage,
): Difference[] {
  return selectSubjects(subjects, readings.source, stage).flatMap((subject) => {
    const { name, remedy, compare = compareValues } = subject;
    const source = readings.source[name] ?? { facts: [] };
    const server = readings.server[name] ?? { facts: [] };
    if ("failure" in source) return [describeFailure(name, "source", source.failure)];
    if ("failure" in server) return [describeFailure(name, "server", server.failure)];

    const found = indexFacts(server.facts);
    return source.facts.filter((fact) => isDue(fact, stage)).flatMap((fact) => {
      const what = compare(fact, found.get(identify(fact)));
      return what === null ? [] : [{ key: fact.key, what, remedy }];
    });
  });
}

/** The usual comparison of a fact: it must exist, and have the same value. */
export function compareValues({ label, value }: Fact, found: Fact | undefined): string | null {
  if (found === undefined) return `${label} ${value === "" ? "" : `(${value}) `}is missing`;
  if (found.value === value) return null;
  return `${label} is "${found.value}", but the source has "${value}"`;
}

function describeFailure(subject: string, side: string, failure: string): Difference {
  return { key: subject, what: `pentad cannot read the ${side}'s ${subject}: ${failure}` };
}

function isDue({ onlyAt }: Fact, stage: Stage): boolean {
  return onlyAt === undefined || onlyAt === stage;
}

function indexFacts(facts: readonly Fact[]): Map<string, Fact> {
  return new Map(facts.map((fact) => [identify(fact), fact]));
}

function identify({ key, label }: Fact): string {
  return `${key}\n${label}`;
}
