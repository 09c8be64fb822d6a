/** The operations of pmxcfs's IPC: checks each request, and answers it. Pure. @module */
import { decodeText, encodeText } from "../../base/codec/bytes.ts";
import { equalSecrets } from "../../base/codec/seal.ts";
import { isPrivate } from "../../config/fuse/permissions.ts";
import { COROSYNC_CONF } from "../adoption/corosync_conf.ts";
import { REFUSING_CONF } from "../cluster_page/refusal.ts";
import type { Access } from "./access.ts";
import { GuestProperties } from "./guest_properties.ts";
import type { Replica } from "./replica.ts";
import { type ViewContext, VisibleFiles } from "./visible_files.ts";
import { fieldsOf, type Reply, type Request } from "./wire.ts";

/** The numbers of the operations. */
export const OPERATION = {
  versions: 1,
  members: 2,
  guests: 3,
  setStatus: 4,
  getStatus: 5,
  read: 6,
  log: 7,
  readLog: 8,
  statistics: 10,
  property: 11,
  verifyToken: 12,
  properties: 13,
} as const;

const TOKENS_FILE = "priv/token.cfg";
const EMPTY = new Uint8Array(0);
const NEWLINE = 0x0a;
const VMID_BYTES = 4;

/** The operations on what is not in the tree. Each gets a request's body, and may keep it. */
export interface StatusOperations {
  /** Changes whenever {@link counters} does. */
  readonly revision: number;
  counters(): { readonly clinfo: number; readonly kvstore: object };
  members(): Reply;
  set(body: Uint8Array): Reply;
  get(body: Uint8Array): Reply;
  log(body: Uint8Array, pid: number): Reply;
  readLog(body: Uint8Array): Reply;
  statistics(): Reply;
}

/** The input of {@link Operations}. */
export interface OperationsParts {
  readonly replica: Replica;
  readonly status: StatusOperations;
  readonly viewContext: ViewContext;
  /** True if this process reads `corosync.conf` in order to add or remove a node. */
  readonly refusesClusterChange: (pid: number) => boolean;
  /** Seconds since 1970. Proxmox VE drops its caches when this changes, so counters may restart. */
  readonly startTime: number;
}

/** The process that sent a request. */
export interface Caller {
  readonly access: Access;
  readonly pid: number;
}

/** Answers requests. */
export class Operations {
  readonly #parts: OperationsParts;
  readonly #files: VisibleFiles;
  readonly #properties: GuestProperties;
  #versions: { readonly revisions: string; readonly reply: Uint8Array } | null = null;

  constructor(parts: OperationsParts) {
    this.#parts = parts;
    this.#files = new VisibleFiles(parts.replica, parts.viewContext);
    this.#properties = new GuestProperties(parts.replica);
  }

  answer({ operation, body }: Request, { access, pid }: Caller): Reply {
    const { replica, status } = this.#parts;
    switch (operation) {
      case OPERATION.versions:
        return body.length > 0 ? "EINVAL" : this.#currentVersions();
      case OPERATION.members:
        return body.length > 0 ? "EINVAL" : status.members();
      case OPERATION.guests:
        return body.length > 0 ? "EINVAL" : replica.guestList();
      case OPERATION.setStatus:
        return access === "root" ? status.set(body.slice()) : "EPERM";
      case OPERATION.getStatus:
        return status.get(body.slice());
      case OPERATION.read:
        return this.#read(body, { access, pid });
      case OPERATION.log:
        return access === "root" ? status.log(body.slice(), pid) : "EPERM";
      case OPERATION.readLog:
        return status.readLog(body.slice());
      case OPERATION.statistics:
        return body.length > 0 ? "EINVAL" : status.statistics();
      case OPERATION.property:
        return this.#query(body, textsIn(body.subarray(VMID_BYTES), 1));
      case OPERATION.verifyToken:
        return this.#verifyToken(body);
      case OPERATION.properties:
        return this.#query(body, textsIn(body.subarray(VMID_BYTES + 1), body[VMID_BYTES] ?? 0));
      default:
        return "ECHRNG";
    }
  }

  #currentVersions(): Uint8Array {
    const { replica, status, startTime } = this.#parts;
    const revisions = `${replica.revision} ${status.revision}`;
    if (this.#versions?.revisions === revisions) return this.#versions.reply;
    const reply = encodeText(JSON.stringify({
      starttime: startTime,
      vmlist: replica.guestsRevision,
      ...this.#files.counters(),
      ...status.counters(),
    }));
    this.#versions = { revisions, reply };
    return reply;
  }

  #read(body: Uint8Array, { access, pid }: Caller): Reply {
    const [spelled] = textsIn(body, 1) ?? [];
    if (spelled === undefined) return "EINVAL";
    // The check and the lookup get the same path. No file has ".." or a link in its path.
    const path = spelled.split("/").filter((name) => name !== "" && name !== ".").join("/");
    if (access !== "root" && isPrivate(path)) return "EPERM";
    if (path === COROSYNC_CONF && access === "root" && this.#parts.refusesClusterChange(pid)) {
      return REFUSING_CONF;
    }
    return this.#files.read(path) ?? "ENOENT";
  }

  #query(body: Uint8Array, names: readonly string[] | null): Reply {
    if (names === null || !names.every((name) => /^[a-z]/.test(name))) return "EINVAL";
    return this.#properties.query(fieldsOf(body).getUint32(0, true), names);
  }

  #verifyToken(body: Uint8Array): Reply {
    const token = body.subarray(0, -1);
    const isLine = token.length > 0 && body.indexOf(0) === token.length && !token.includes(NEWLINE);
    if (!isLine) return "EINVAL";
    return hasLine(this.#parts.replica.read(TOKENS_FILE) ?? EMPTY, token) ? EMPTY : "ENOENT";
  }
}

/** Returns null unless `bytes` are exactly `count` UTF-8 texts, each of which ends with a NUL. */
function textsIn(bytes: Uint8Array, count: number): readonly string[] | null {
  if (bytes.at(-1) !== 0) return null;
  const texts = decodeText(bytes.subarray(0, -1))?.split("\0", count + 1);
  return texts?.length === count ? texts : null;
}

/** The time that this takes reveals nothing about how much of `secret` is right. */
function hasLine(file: Uint8Array, secret: Uint8Array): boolean {
  let isFound = false;
  for (let start = 0; start < file.length;) {
    const newline = file.indexOf(NEWLINE, start);
    const end = newline < 0 ? file.length : newline;
    if (equalSecrets(file.subarray(start, end), secret)) isFound = true;
    start = end + 1;
  }
  return isFound;
}
