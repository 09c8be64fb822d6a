/**
 * Checks what pentad has stored about a source. The way back may read it years later, and with
 * another version of pentad. A new optional field needs no new version, because every reader keeps
 * the fields that it does not know. Version 0.4.0 wrote no number, and ignores it. Pure.
 *
 * @module
 */
import * as z from "zod/mini";
import { parseJson } from "../../codec/json.ts";
import { OTHER_FILES } from "../../stored/other_files.ts";
import { TREE_FILES } from "../../stored/tree_files.ts";

/** The version of `record.json`, and of pentad's files on the source. */
export const SOURCE_FORMAT = OTHER_FILES.sourceRecord.version;
/** Version 0.4.0 has written this number into the plans already. */
const PLAN_FORMAT = TREE_FILES.protectedServices.version;

const TEXTS = z.array(z.string());
const LOGIN = z.nullable(z.object({ host: z.string(), port: z.nullable(z.number()) }));
const NETWORK = z.object({
  interface: z.string(),
  mac: z.string(),
  addresses: TEXTS,
  gateways: TEXTS,
  dns: TEXTS,
});
const RECORD = z.object({
  phase: z.enum(["enrolled", "parking", "parked", "copied", "returning", "released"]),
  name: z.string(),
  login: LOGIN,
  access: z.nullable(z.object({ parent: z.string(), mac: z.string(), address: z.string() })),
  nodeId: z.string(),
  network: NETWORK,
  address: z.optional(z.string()),
  fileSystems: z.array(z.string().check(z.startsWith("/"))).check(z.minLength(1)),
  running: TEXTS,
  gated: TEXTS,
  kernels: z.nullable(z.string()),
  attempt: z.optional(z.number()),
  bootEndS: z.optional(z.number()),
  bootDigests: z.optional(z.record(z.string(), z.string())),
});

const PLAN_DETAILS = z.object({
  login: LOGIN,
  sourceNode: z.nullable(z.string()),
  network: NETWORK,
  guest: z.optional(z.object({ vmid: z.number(), storage: z.string(), volume: z.string() })),
});

/** Says why the way back cannot use a server's stored plan, and what to do; null if it can. */
export function findPlanDamage(details: unknown, version: number = PLAN_FORMAT): string | null {
  if (version > PLAN_FORMAT) return `is from a newer pentad (format ${version}); upgrade this host`;
  const damage = findDamage(PLAN_DETAILS, details);
  return damage === null ? null : `is damaged: ${damage}; restore it with pentad config undo`;
}

/** Returns the content of a `record.json`, with all its fields. Throws if it cannot be trusted. */
export function parseSourceRecord(path: string, text: string): unknown {
  const record = parseJson(text);
  mustKnowFormat(path, Object(record).version);

  const damage = findDamage(RECORD, record);
  if (damage === null) return record;
  throw new Error(`${path} is damaged: ${damage}; restore that file from a backup or a snapshot`);
}

/** Throws unless this version of pentad can read files of this version. */
export function mustKnowFormat(path: string, version: unknown = SOURCE_FORMAT): void {
  if (version === SOURCE_FORMAT) return;
  if (Number.isSafeInteger(version) && Number(version) > SOURCE_FORMAT) {
    throw new Error(`a newer pentad has written ${path} (format ${version}); upgrade this host`);
  }
  throw new Error(`${path} is damaged: its version is invalid; restore that file from a backup`);
}

function findDamage(schema: z.ZodMiniType, value: unknown): string | null {
  const [issue] = schema.safeParse(value).error?.issues ?? [];
  if (issue === undefined) return null;
  if (issue.path.length === 0) return "it is not a JSON object";
  return `the field "${issue.path.join(".")}" is missing or invalid`;
}
