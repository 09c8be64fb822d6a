/** What Proxmox VE reads in place of pentad's HA files. @module */
import { encodeText } from "../../base/codec/bytes.ts";
import { COMMANDS_FILE } from "../../base/tree_paths.ts";
import { DATACENTER_FILE } from "../../ha/files/datacenter.ts";
import { fileText, RULES_FILE, STATUS_FILE } from "../../ha/mod.ts";
import { printValues, visibleValues } from "./datacenter.ts";
import type { Dialect } from "./dialect.ts";
import type { Read } from "./draft.ts";
import { printView, visible } from "./section_views.ts";
import { isSectionPath } from "./sections.ts";
import { lrmStatus, managerStatus, type StatusSource } from "./status_views.ts";

/** Everything that a view is made from. */
export interface ViewSource extends StatusSource {
  readonly dialect: Dialect;
}

const LRM_STATUS = /^nodes\/([^/]+)\/lrm_status$/;
/** These change without their files: the rules also show the groups. */
const UNCACHED: readonly string[] = [STATUS_FILE, COMMANDS_FILE, RULES_FILE];

/** True if Proxmox VE must get {@link viewOf} this path, whether or not the file exists. */
export function isView(path: string): boolean {
  return isSectionPath(path) || path === DATACENTER_FILE || isUncachedView(path);
}

/**
 * True for a view that can change while its file does not. It must have no counter in `.version`,
 * so that Proxmox VE never caches it.
 */
export function isUncachedView(path: string): boolean {
  return UNCACHED.includes(path) || LRM_STATUS.test(path);
}

/** Returns what Proxmox VE reads at `path`; null if the file does not exist for it. */
export function viewOf(path: string, source: ViewSource): Uint8Array | null {
  if (path === COMMANDS_FILE) return new Uint8Array();
  const [, node] = LRM_STATUS.exec(path) ?? [];
  if (path !== STATUS_FILE && node === undefined) {
    return fileView(path, source.read, source.dialect);
  }
  const status = node === undefined ? managerStatus(source) : lrmStatus(source, node);
  return status && encodeText(JSON.stringify(status));
}

/** The view of a file that users write; null if Proxmox VE knows nothing in it. */
export function fileView(path: string, read: Read, dialect: Dialect): Uint8Array | null {
  const text = isSectionPath(path)
    ? printView(visible(read, path, dialect))
    : printValues(visibleValues(fileText(read(path)).text, dialect));
  return text === "" ? null : encodeText(text);
}
