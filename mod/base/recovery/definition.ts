/**
 * The definition of a service, as each of its backups carries it. A pair that has never seen the
 * service reads it, perhaps years later. Whoever could write to the repository may have made it, so
 * every field is bounded and checked. A new optional field needs no new version. Pure.
 *
 * @module
 */
import * as z from "zod/mini";
import { BACKUP_SETTINGS } from "../backups/config.ts";
import { parseJson } from "../codec/json.ts";
import { parseIp } from "../ip.ts";
import { ProblemError } from "../problem/problem.ts";
import { INNER_INTERFACE } from "../server/boot.ts";
import { SOURCE_TRAITS } from "../server/source/traits.ts";
import { UNIT_NAME } from "../server/source/workload.ts";
import { INTERVAL_S, KEPT_MAX } from "../snapshots/policy.ts";
import { OTHER_FILES } from "../stored/other_files.ts";

export const DEFINITION_FORMAT = OTHER_FILES.backupDefinition.version;
export const DEFINITION_BYTES_MAX = 512 * 1024;
/** The name of a property, a package or an account. No program takes it for an option. */
export const PLAIN_WORD = /^\w[\w+.:@-]{0,127}$/;
/** A definition names at most so many units, ports, packages or accounts. */
export const NAMES_MAX = 1000;

const COUNT = z.int().check(z.nonnegative());
/** A line break would begin another property, and an escape could hide a line of the plan. */
const LINE = z.string().check(z.regex(/^[\t\P{Cc}]*$/u));
const WORD = z.string().check(z.regex(PLAIN_WORD));
const IP = z.string().check(z.refine((text) => parseIp(text) !== null));
const PROPERTIES = z.record(WORD, LINE);

function listOf<Item extends z.ZodMiniType>(item: Item, max: number) {
  return z.array(item).check(z.maxLength(max));
}

const UNITS = listOf(z.string().check(z.regex(UNIT_NAME)), NAMES_MAX);
const PORTS = listOf(z.string().check(z.regex(/^(tcp|udp)\/\d{1,5}$/)), NAMES_MAX);

const SERVER = z.object({
  /** Those of its resource. */
  properties: PROPERTIES,
  /** Every address that it is known to have. */
  addresses: listOf(IP, NAMES_MAX),
  gateway: z.nullable(IP),
  /** What it ran when the backup was made. */
  workload: z.object({ units: UNITS, ports: PORTS, containers: z.exactOptional(COUNT) }),
  /** What it should have run then, but did not. */
  outage: z.exactOptional(z.object({ units: UNITS, ports: PORTS })),
  traits: SOURCE_TRAITS,
  /** How it boots without a network, where no DHCP server answers. */
  trial: z.object({
    address: IP,
    mac: z.string().check(z.regex(/^[\da-f]{2}(:[\da-f]{2}){5}$/)),
    innerInterface: z.string().check(z.regex(INNER_INTERFACE)),
    staticNetwork: z.exactOptional(
      z.object({ prefix: COUNT, gateway: z.exactOptional(IP), dns: z.readonly(listOf(IP, 64)) }),
    ),
  }),
});

const PROGRAM = z.object({
  /** What `pentad protect` was given first: a unit, or the path of a compose file. */
  service: LINE,
  /** Its other arguments, as the section `services` of a cluster file names them. */
  options: z.record(WORD, listOf(LINE, 256)),
  directories: listOf(LINE, 64),
  packages: listOf(WORD, NAMES_MAX),
  accounts: listOf(z.object({ type: z.enum(["user", "group"]), name: WORD, id: COUNT }), NAMES_MAX),
});

const KEPT = z.optional(COUNT.check(z.lte(KEPT_MAX)));
const SNAPSHOT_SETTINGS = z.object({
  snapshot_interval_s: z.optional(COUNT.check(z.gte(INTERVAL_S.min), z.lte(INTERVAL_S.max))),
  keep_hourly: KEPT,
  keep_daily: KEPT,
});

const DEFINITION = z.object({
  version: z.literal(DEFINITION_FORMAT),
  name: WORD,
  /** The size of its file system, and what that held. */
  disk: z.object({ size: COUNT, bytes: COUNT, files: COUNT }),
  server: z.optional(SERVER),
  /** For units and compose projects. */
  program: z.optional(PROGRAM),
  checks: listOf(z.object({ id: WORD, kind: WORD, properties: PROPERTIES }), 256),
  waived: listOf(LINE, NAMES_MAX),
  // Settings that this version cannot use give way to the defaults, and stop no restore.
  backups: z.catch(z.optional(BACKUP_SETTINGS), undefined),
  snapshots: z.catch(z.optional(SNAPSHOT_SETTINGS), undefined),
});

export type ServiceDefinition = z.infer<typeof DEFINITION>;
export type ServerDefinition = z.infer<typeof SERVER>;
export type ProgramDefinition = z.infer<typeof PROGRAM>;

/** Returns the definition in a text. Throws if it cannot be trusted. */
export function parseDefinition(text: string): ServiceDefinition {
  const value = text.length > DEFINITION_BYTES_MAX ? undefined : parseJson(text);
  const { version } = Object(value);
  if (Number.isSafeInteger(version) && version > DEFINITION_FORMAT) {
    const why = `a newer pentad has made this backup (format ${version}); upgrade this pair`;
    throw new ProblemError("backup.cannot-restore", why);
  }

  const { data, error } = DEFINITION.safeParse(value);
  if (data !== undefined && (data.server === undefined) !== (data.program === undefined)) {
    return data;
  }
  const field = JSON.stringify(error?.issues[0]?.path.join(".").slice(0, 80) || "server");
  const fault = value === undefined ? "is damaged" : `has no valid field ${field}`;
  throw new ProblemError("backup.bad-backup", `its definition of the service ${fault}`);
}
