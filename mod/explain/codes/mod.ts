/**
 * Explains every code that pentad prints, in a few lines. Only `pentad explain CODE` loads this
 * text.
 *
 * @module
 */
import { isProblemCode, PROBLEMS } from "../../base/problem/problem.ts";
import { BACKUPS } from "./backups.ts";
import { CLUSTER_FILE } from "./cluster_file.ts";
import { CONFIG } from "./config.ts";
import { CONSOLE } from "./console.ts";
import { CONTROL } from "./control.ts";
import { COPIES } from "./copies.ts";
import { DATABASES } from "./databases.ts";
import { DRILL } from "./drill.ts";
import type { Explanations } from "./explanation.ts";
import { HA } from "./ha.ts";
import { HA_ERRORS } from "./ha_errors.ts";
import { HEARTBEAT } from "./heartbeat.ts";
import { IMPORT } from "./import.ts";
import { JOIN } from "./join.ts";
import { NODE } from "./node.ts";
import { OPERATIONS } from "./operations.ts";
import { OTHERS } from "./others.ts";
import { PROTECTION } from "./protection.ts";
import { STORAGE } from "./storage.ts";

/** All explanations, keyed by code. */
export const EXPLANATIONS: Explanations = {
  ...BACKUPS,
  ...CLUSTER_FILE,
  ...CONSOLE,
  ...CONTROL,
  ...OPERATIONS,
  ...PROTECTION,
  ...{ ...HEARTBEAT, ...CONFIG, ...HA, ...HA_ERRORS },
  ...{ ...STORAGE, ...COPIES, ...DATABASES, ...JOIN, ...NODE, ...OTHERS, ...DRILL, ...IMPORT },
};

/** What a code means, what usually causes it, and what to do; null for an unknown code. */
export function explanationOf(
  code: string,
): { readonly means: string; readonly causes: string; readonly fix: string } | null {
  const found = Object.hasOwn(EXPLANATIONS, code) ? EXPLANATIONS[code] : undefined;
  if (found === undefined) return null;
  const [means, causes, fix] = found;
  return { means, causes, fix: fix ?? (isProblemCode(code) ? PROBLEMS[code].remedy : "") };
}
