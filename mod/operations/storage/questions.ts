/** Asks a member about the encryption and the sectors of its storage. Pure. @module */
import { predates } from "../../base/build/build.ts";
import { ANYWHERE, decodePool, isDevicePath } from "../../base/cluster/disk_place.ts";
import { parseJson } from "../../base/codec/json.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import {
  combineEncryption,
  type Encryption,
  type EncryptionFinding,
  type PlaceTraits,
  SOURCES_MAX,
  type StorageQuestion,
  type StorageReport,
  unknownBecause,
} from "../../base/replication/storage_traits.ts";
import { isThere } from "../../node/votes.ts";
import { ask, type Asking } from "../calls.ts";
import type { Addresses } from "../links/search.ts";
import type { Ground } from "../operation.ts";

const FIRST_VERSION = "0.5.0";
const NO_QUESTION: StorageQuestion = { sources: [], copy: null, link: null };

/** Where each node keeps a copy, as in the record of a disk. */
export type Places = Readonly<Record<string, string>>;
/** What lies below each node's copy. */
export type Copies = Readonly<Record<string, PlaceTraits>>;

/** Each of `sources` is a path, a volume group, a thin pool or a dataset of that node. */
export function* inspectSources(
  node: string,
  sources: readonly string[],
  ground: Ground,
): Asking<EncryptionFinding[]> {
  const findings: EncryptionFinding[] = [];
  for (let at = 0; at < sources.length; at += SOURCES_MAX) {
    const some = sources.slice(at, at + SOURCES_MAX);
    const report = yield* askAboutStorage(node, { sources: some }, ground);
    if (typeof report !== "string") findings.push(...report.sources);
    else findings.push(...some.map((subject) => ({ ...unknownBecause(report), subject })));
  }
  return findings;
}

/** With `prefersEncrypted`, a node that may choose its place takes an encrypted one if it has one. */
export function* inspectCopies(
  places: Places,
  { size = 0, prefersEncrypted = false }: { size?: number; prefersEncrypted?: boolean },
  ground: Ground,
): Asking<Copies> {
  const copies: Record<string, PlaceTraits> = {};
  for (const [node, place] of Object.entries(places)) {
    const question = { copy: { place, size, prefersEncrypted } };
    const report = yield* askAboutStorage(node, question, ground);
    if (typeof report !== "string" && report.copy !== null) {
      copies[node] = report.copy;
      continue;
    }
    const subject = place === ANYWHERE ? "its place" : decodePool(place) ?? place;
    const isFile = place.startsWith("/") && !isDevicePath(place);
    copies[node] = { ...unknownBecause(String(report)), subject, place, isFile };
  }
  return copies;
}

/** Asks each of `askers`, by default every end, about its route to the other ends. */
export function* inspectLink(
  hosts: Addresses,
  ground: Ground,
  askers = Object.keys(hosts),
): Asking<EncryptionFinding> {
  const routes: Encryption[] = [];
  for (const node of askers) {
    const from = hosts[node] ?? "";
    for (const [other, to] of Object.entries(hosts)) {
      if (other === node) continue;
      const report = yield* askAboutStorage(node, { link: { from, to } }, ground);
      const route = typeof report === "string" ? null : report.link;
      routes.push(route ?? unknownBecause(String(report)));
    }
  }
  if (routes.length === 0) routes.push(unknownBecause("one of its ends is not a member"));
  const { state, detail } = combineEncryption(routes);
  return { subject: `the link between ${Object.values(hosts).join(" and ")}`, state, detail };
}

/** Returns the reason if the node gives no report. */
function* askAboutStorage(
  node: string,
  asked: Partial<StorageQuestion>,
  { status }: Ground,
): Asking<StorageReport | string> {
  const member = status.nodes.find(({ name }) => name === node);
  if (member === undefined) return `${node} is not a member`;
  if (!member.self && !isThere(member.state)) return `${node} is ${member.state}`;
  if (!member.self && predates(member.version ?? "0.1.0", FIRST_VERSION)) {
    return `${node} runs an older version of pentad`;
  }

  try {
    const question = { ...NO_QUESTION, ...asked };
    const { text } = yield* ask("askMember", node, { kind: "inspect-storage", question });
    const report = Object(parseJson(text));
    return Array.isArray(report.sources) ? report : `${node} could not inspect it: ${text}`;
  } catch (error) {
    if (error instanceof ProblemError) return error.problem.why;
    throw error;
  }
}
