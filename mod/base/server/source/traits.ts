/** What a server's boot must know about its source, and cannot find in its own files. Pure. @module */
import * as z from "zod/mini";
import { isLiteralPath } from "./file_systems.ts";

export const DEVICES_MAX = 128;
export const DEVICE_PATH = /^\/dev\/[!-~]{1,200}$/;
export const TASK_LIMIT = /^([1-9]\d{0,9}|infinity)$/;

const RECORDED = z.object({
  devices: z.array(z.string().check(z.regex(DEVICE_PATH))).check(z.maxLength(DEVICES_MAX)),
  defaultTasksMax: z.nullable(z.string().check(z.regex(TASK_LIMIT))),
});

/** The part that the source's record stores for this purpose. */
export type RecordedTraits = z.infer<typeof RECORDED>;

export interface SourceTraits {
  /** The mount points of the file systems that were copied, less the root, each after those above it. */
  readonly mounts: readonly string[];
  /** Each name of the devices that held those file systems. */
  readonly devices: readonly string[];
  /** How many tasks the source's systemd allowed a unit. That default depends on a machine's memory. */
  readonly defaultTasksMax: string | null;
  /** True if version 0.4.0 has made the server, which may rely on its hosts' network settings. */
  readonly inheritsSettings: boolean;
}

/** Checks the traits that a restored server has brought along in its backup. */
export const SOURCE_TRAITS = z.extend(RECORDED, {
  mounts: z.array(z.string().check(z.refine(isLiteralPath))).check(z.maxLength(DEVICES_MAX)),
  inheritsSettings: z.boolean(),
});

/** The traits of a server that has no source. */
export const NO_TRAITS: SourceTraits = {
  mounts: [],
  devices: [],
  defaultTasksMax: null,
  inheritsSettings: false,
};

/** Returns the traits in a source's record. Throws if they are damaged. */
export function parseTraits(
  record: { readonly fileSystems: readonly string[]; readonly traits?: unknown },
): SourceTraits {
  const mounts = record.fileSystems.filter((path) => path !== "/" && isLiteralPath(path));
  if (record.traits === undefined) return { ...NO_TRAITS, mounts, inheritsSettings: true };
  return { ...NO_TRAITS, ...RECORDED.parse(record.traits), mounts };
}
