/**
 * Compares the storage that data comes from with its copies and their link. Each command that creates
 * or replaces a copy gets the lines of its plan, and of its refusal, from here. Pure.
 *
 * @module
 */
import {
  describeExposure,
  describeFitPlaces,
  type EncryptionFinding,
  hasEncryptedData,
  isExposureWaived,
  PLAIN_COPY,
  PLAIN_LINK,
  whySectorsTooLarge,
} from "../../base/replication/storage_traits.ts";
import { firstOf } from "../../base/text/first_of.ts";
import type { Asking } from "../calls.ts";
import type { Addresses } from "../links/search.ts";
import type { Ground } from "../operation.ts";
import { type Copies, inspectLink } from "./questions.ts";

const NAMED_MAX = 3;

export interface StorageVerdict {
  /** The lines of a refusal. */
  readonly lacks: readonly string[];
  /** The lines of a plan. */
  readonly notes: readonly string[];
}

export interface EncryptionComparison {
  readonly sources: readonly EncryptionFinding[];
  readonly copies: Readonly<Record<string, EncryptionFinding>>;
  /** The ends of the link; null if it is not compared. */
  readonly hosts: Addresses | null;
  readonly waivers: readonly string[] | undefined;
  /** How the user of this command gets an encrypted place and an encrypted link. */
  readonly remedies: { readonly copy: string; readonly link: string };
}

/** Refuses each copy and link that would expose encrypted data, unless that is waived. */
export function* compareEncryption(
  { sources, copies, hosts, waivers, remedies }: EncryptionComparison,
  ground: Ground,
): Asking<StorageVerdict> {
  const source = sources.find(hasEncryptedData);
  if (source === undefined) return { lacks: [], notes: describeDoubts(sources) };

  const targets = Object.entries(copies).map(([node, copy]) => ({
    finding: { ...copy, subject: `the copy on ${node} (${copy.subject})` },
    key: PLAIN_COPY,
    remedy: remedies.copy,
  }));
  if (hosts !== null) {
    const finding = yield* inspectLink(hosts, ground);
    targets.push({ finding, key: PLAIN_LINK, remedy: remedies.link });
  }

  const fact = `${source.subject} is encrypted${source.detail && ` (${source.detail})`}`;
  const lacks: string[] = [];
  const notes: string[] = [];
  for (const { finding, key, remedy } of targets) {
    const exposure = describeExposure(finding);
    if (exposure === null) continue;
    const what = `${fact}, but ${exposure}`;
    if (isExposureWaived(key, waivers)) notes.push(`accepted: ${what}`);
    else {lacks.push(
        `${what}; ${remedy} (docs/reference/encryption.md); or accept that with --waive ${key}`,
      );}
  }

  if (lacks.length + notes.length === 0) {
    notes.push(`${fact}, and so is each copy${hosts === null ? "" : " and the link"}`);
  }
  return { lacks, notes };
}

function describeDoubts(sources: readonly EncryptionFinding[]): string[] {
  const doubtful = sources.filter(({ state }) => state === "unknown");
  const [first] = doubtful;
  if (first === undefined) return [];
  const subjects = firstOf(doubtful.map(({ subject }) => subject), NAMED_MAX);
  return [
    `pentad could not find out whether the data in ${subjects} is encrypted (${first.detail}); ` +
    "if it is, see to it that both copies and the link are too (docs/reference/encryption.md)",
  ];
}

/** Refuses each copy whose sectors are larger than the disk's. `option` chooses another place. */
export function compareSectors(
  copies: Copies,
  sectorBytes: number | undefined,
  option: string,
): StorageVerdict {
  const lacks: string[] = [];
  const notes: string[] = [];
  for (const [node, copy] of Object.entries(copies)) {
    const subject = `${copy.subject} on ${node}`;
    const why = whySectorsTooLarge({ ...copy, subject }, sectorBytes);
    if (why !== null) {
      lacks.push(`${why}; choose ${describeFitPlaces(sectorBytes)}, with ${option}`);
    }

    const isSmaller = !copy.isFile && (copy.sectorBytes ?? Infinity) < (sectorBytes ?? 0);
    if (!isSmaller) continue;
    notes.push(
      `${subject} has sectors of ${copy.sectorBytes} bytes, and the disk of ${sectorBytes}; ` +
        "pentad status warns for as long as the two copies differ in that",
    );
  }
  return { lacks, notes };
}
