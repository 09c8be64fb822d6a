/** Merges each view that Proxmox VE saves into the real files. @module */
import { decodeText } from "../../base/codec/bytes.ts";
import { COMMANDS_FILE } from "../../base/tree_paths.ts";
import type { FileMerger, MergeRequest, MergeResult } from "../../config/mod.ts";
import { DATACENTER_FILE } from "../../ha/files/datacenter.ts";
import { fileText, SECTION_PATHS } from "../../ha/mod.ts";
import { COROSYNC_CONF } from "../adoption/corosync_conf.ts";
import { CLUSTER_REFUSAL, isClusterSave } from "../cluster_page/refusal.ts";
import { PROXMOX_ALIASES } from "./aliases.ts";
import { mergeCommands } from "./command_merge.ts";
import { hiddenKeys, mergeDatacenter } from "./datacenter.ts";
import type { Dialect } from "./dialect.ts";
import { Draft, type Read, Refusal } from "./draft.ts";
import { LockHistory } from "./lock_history.ts";
import { isViewOfSections, mergeSections } from "./section_merge.ts";
import { isSectionPath } from "./sections.ts";

const OTHER_FILES: readonly string[] = [COMMANDS_FILE, DATACENTER_FILE];

export class ProxmoxMerger implements FileMerger {
  readonly settings: Dialect;
  readonly aliases = PROXMOX_ALIASES;
  readonly #ha = new LockHistory("priv/lock/domain-ha", SECTION_PATHS);
  readonly #datacenter = new LockHistory("priv/lock/file-datacenter_cfg", [DATACENTER_FILE]);

  constructor(dialect: Dialect) {
    this.settings = dialect;
  }

  observe(...news: Parameters<FileMerger["observe"]>): void {
    this.#ha.observe(...news);
    this.#datacenter.observe(...news);
  }

  handles(from: string, to: string): boolean {
    if (isClusterSave(from, to)) return true;
    if (!isSectionPath(to) && !OTHER_FILES.includes(to)) return false;
    return from.startsWith(to) && /^\.tmp\.\d+$/.test(from.slice(to.length));
  }

  merge(request: MergeRequest): MergeResult | null {
    const { path } = request;
    if (path === COROSYNC_CONF) return { errno: "EPERM", why: CLUSTER_REFUSAL };
    const draft = new Draft(request.read);
    try {
      if (!this.#merge(draft, request)) return null;
    } catch (error) {
      if (error instanceof Refusal) return { errno: error.errno, why: error.message };
      throw error;
    }
    const files = new Map([[path, draft.read(path) ?? new Uint8Array()], ...draft.files]);
    return { files, why: `Proxmox VE: ${draft.notes.join("; ") || "no change"}` };
  }

  /**
   * Returns false for a script that has edited the real file, and happens to name its temporary file
   * as Proxmox VE does: nobody holds the lock, and the text has something that no view has.
   */
  #merge(draft: Draft, { path, written, read, nodes }: MergeRequest): boolean {
    const dialect = this.settings;
    const text = textOf(written);
    if (isSectionPath(path)) {
      if (!this.#ha.isHeld && !isViewOfSections(path, text, dialect)) return false;
      mergeSections(draft, { path, text, bases: basesOf(this.#ha, read), dialect, nodes });
    } else if (path === DATACENTER_FILE) {
      if (!this.#datacenter.isHeld && hiddenKeys(text, dialect).length > 0) return false;
      const bases = basesOf(this.#datacenter, read).map((base) => fileText(base(path)).text);
      mergeDatacenter(draft, { text, bases, dialect });
    } else mergeCommands(draft, text);
    return true;
  }
}

/** Creates the merger of a recorded node again. */
export function recordedMerger(settings: unknown): ProxmoxMerger {
  return new ProxmoxMerger(settings as Dialect);
}

function basesOf(history: LockHistory, now: Read): readonly Read[] {
  const states = history.isHeld ? history.states() : [now];
  if (states !== null) return states;
  throw new Refusal("EAGAIN", "the file has changed while Proxmox VE was editing it; try again");
}

/** Perl writes a new comment in Latin-1 if it can, next to older ones in UTF-8. */
function textOf(bytes: Uint8Array): string {
  const whole = decodeText(bytes);
  if (whole !== null) return whole;
  const latin1 = Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");
  return latin1.split("\n").map((line) =>
    decodeText(Uint8Array.from(line, (char) => char.charCodeAt(0))) ?? line
  ).join("\n");
}
