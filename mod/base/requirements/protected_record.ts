/**
 * The only reader of `ha/protected.json`. It uses no schema library, because the cores and the daemon's
 * main thread load it. Fields of a later version are kept. Pure.
 *
 * @module
 */
import { isObject, parseJson } from "../codec/json.ts";
import { PROTECTED_FILE } from "../tree_paths.ts";

export const RECORD_DAMAGED = `"${PROTECTED_FILE}" is damaged`;

export interface ProtectedRecord {
  /** The plans, including damaged ones, from which a core takes what it can. */
  readonly entries: readonly unknown[];
  /** If true, nothing may be concluded from the absence of a service, and nothing may be written. */
  readonly isDamaged: boolean;
}

export function readProtectedRecord(text: string): ProtectedRecord {
  const entries = parseJson(text || "[]");
  if (Array.isArray(entries)) return { entries, isDamaged: !entries.every(isPlan) };
  return { entries: [], isDamaged: true };
}

function isPlan(plan: unknown): boolean {
  const { recipe, request, service, address, hosts, disk } = Object(plan);
  const { name, resource, units, packages, users, layout, directories } = Object(service);
  const { service: given, data, config, jobs = [], waive = [] } = Object(request);
  const parts = layout === undefined ? [] : [layout?.members, layout?.children, layout?.isolated];

  return areTexts([recipe, given, name, resource, address === null ? "" : address]) &&
    [data, config, jobs, waive, units, packages, users, ...parts].every(areTexts) &&
    Array.isArray(directories) &&
    directories.every((each) => areTexts([each?.path, each?.role]) && /^\/./.test(each.path)) &&
    isObject(hosts) && Object.values(hosts).every(isObject) && (disk === null || isObject(disk));
}

function areTexts(list: unknown): boolean {
  return Array.isArray(list) && list.every((each) => typeof each === "string");
}
