/**
 * Virtual machine definitions in the replicated tree; Proxmox VE containers are handled the same
 * way. A virtual machine belongs to the node whose directory contains its file. When the manager
 * assigns it to another node, the file is moved in the same transaction.
 *
 * @module
 */
import { decodeText } from "../../base/codec/bytes.ts";
import { type ClusterSpec, nameOf } from "../../base/cluster/cluster.ts";
import type { NodeId, ResourceId } from "../../base/id.ts";
import type { Change, Expectation, Operation } from "../../streams.ts";
import type { Action, GuestAction } from "../agents/action.ts";
import { DEFINITION_FOLDERS, definitionPath } from "../agents/vm/vm.ts";
import { isGuest, isGuestId, KINDS } from "../kinds.ts";
import type { ManagerStatus } from "./manager_status.ts";
import { listStartDrives } from "../../base/proxmox/drives.ts";
import { parseLabel, VolumeLabels } from "../../base/volumes/labels.ts";
import { STORAGE_TYPE } from "../../base/volumes/volume.ts";

/** The kind of guest that each folder in a node's directory defines. */
const GUEST_KINDS: ReadonlyMap<string, string> = new Map(
  KINDS.flatMap(({ name, guestFolder }) => guestFolder === undefined ? [] : [[guestFolder, name]]),
);
const FOLDERS = [...GUEST_KINDS.keys()].join("|");
const FILE = new RegExp(`^nodes/([^/]+)/(${FOLDERS})/([1-9]\\d{2,8})\\.conf$`);
/**
 * Maximum number of definition files that the manager moves in one transaction. Each move needs two
 * preconditions, and a transaction may have at most 1024.
 */
export const MACHINE_MOVES_MAX = 256;
const FOLDER = new RegExp(`^nodes(/[^/]+(/(${FOLDERS}))?)?$`);

/** A virtual machine's definition file, as this node currently sees it. */
export interface MachineFile {
  readonly path: string;
  /** Name of the node whose directory contains the file. */
  readonly node: string;
  readonly version: number;
  readonly data: Uint8Array;
}

/** True if the path is a virtual machine's definition, or a directory above one. */
export function isMachinePath(path: string): boolean {
  return path.startsWith("nodes") && (FILE.test(path) || FOLDER.test(path));
}

/**
 * Returns the numeric guest ID (VMID) in a resource ID such as `vm:100`; null if the resource is of
 * another kind.
 */
export function vmidOf(id: ResourceId): number | null {
  return guestOf(id)?.vmid ?? null;
}

function guestOf(id: string): { readonly kind: GuestAction["kind"]; readonly vmid: number } | null {
  if (!isGuestId(id)) return null;
  const [kind, vmid = ""] = id.split(":");
  return /^\d+$/.test(vmid) ? { kind: kind as GuestAction["kind"], vmid: Number(vmid) } : null;
}

/** The virtual machine definition files in the replicated configuration. */
export class Machines {
  readonly labels = new VolumeLabels();
  /** The guests' definition files, keyed by resource ID, such as `vm:100`. */
  readonly #files = new Map<string, MachineFile>();
  readonly #folders = new Set<string>();

  clear(): void {
    this.labels.clear();
    this.#files.clear();
    this.#folders.clear();
  }

  apply({ path, kind, version, data }: Change): void {
    this.labels.note(path, kind === "file" ? data : null);
    if (!isMachinePath(path)) return;
    if (FOLDER.test(path)) {
      if (kind === "directory") this.#folders.add(path);
      else this.#folders.delete(path);
      return;
    }
    const [, node = "", folder = "", vmid = ""] = FILE.exec(path) ?? [];
    const id = `${GUEST_KINDS.get(folder)}:${vmid}`;
    if (kind === "file" && data !== null) this.#files.set(id, { path, node, version, data });
    // Forget a removed definition file only if it has not already been recorded under a new path.
    else if (this.#files.get(id)?.path === path) this.#files.delete(id);
  }

  /** Returns the VM or container definition for a resource ID; null if there is none. */
  of(id: string): MachineFile | null {
    return this.#files.get(id) ?? null;
  }

  /**
   * Adds the virtual machine's definition, and the node that owns it, to the description of what a
   * resource runs (`action`).
   */
  complete(action: Action): Action {
    if (!isGuest(action)) return action;
    const file = this.of(`${action.kind}:${action.vmid}`);
    if (file === null) return action;
    // If the file cannot be decoded, use an error message as its text. The parser then reports that
    // message as an invalid first line.
    const text = decodeText(file.data) ?? "the file is not UTF-8";
    if (!text.includes(STORAGE_TYPE)) return { ...action, file: { node: file.node, text } };
    const volumes = listStartDrives(text).flatMap(({ source }) => {
      const disk = this.labels.findDisk(parseLabel(source));
      return disk === null ? [] : [[source, disk] as const];
    });
    return { ...action, file: { node: file.node, text, volumes: Object.fromEntries(volumes) } };
  }

  /**
   * Returns the operations that move the definition files of virtual machines that the manager is
   * assigning to another node. A file moves only from the node that had the virtual machine until
   * now, or from one that has reported that the virtual machine does not run there. If any other
   * node has the file, the virtual machine may be running there, so the file stays.
   */
  moves(
    spec: ClusterSpec,
    before: ManagerStatus,
    next: ManagerStatus,
  ): { readonly expect: Expectation[]; readonly operations: Operation[] } {
    const expect: Expectation[] = [];
    const operations: Operation[] = [];
    const made = new Set<string>();
    for (const [id, entry] of next.services) {
      const guest = guestOf(id);
      const file = this.of(id);
      if (guest === null || file === null || entry.node === null) continue;
      const { node: from = null, target = null, state } = before.services.get(id) ?? {};
      const node = nameOf(spec, entry.node);
      // True if a stopped virtual machine was waiting to move, which requires the node that owns
      // its definition to confirm that it is not running there.
      const isGiven = state === "stopped" && target !== null;
      const isStarted = entry.state === "started" && from !== null && from !== entry.node;
      const isRecovered = state === "stopped" && entry.state === "stopped" && from !== null &&
        next.nodes.get(from)?.state === "dead";
      const isDue = isGiven ? entry.target === null : isStarted || isRecovered;
      if (!isDue || file.node === node) continue;
      if (!isGiven && (from === null || file.node !== nameOf(spec, from))) continue;
      const to = definitionPath(node, guest.vmid, guest.kind);
      const folder = DEFINITION_FOLDERS[guest.kind];
      for (const path of ["nodes", `nodes/${node}`, `nodes/${node}/${folder}`]) {
        if (this.#folders.has(path) || made.has(path)) continue;
        made.add(path);
        expect.push({ path, version: 0 });
        operations.push({ op: "mkdir", path });
      }
      expect.push({ path: file.path, version: file.version }, { path: to, version: 0 });
      operations.push({ op: "rename", path: file.path, to });
    }
    return { expect, operations };
  }
}

/**
 * Returns the node that owns a virtual machine (the one whose directory holds its definition), or
 * why there is no such node; null for a resource of another kind.
 */
export function ownerOf(
  { machines, spec }: { readonly machines: Machines; readonly spec: ClusterSpec },
  id: ResourceId,
): { readonly node: NodeId; readonly name: string } | { readonly why: string } | null {
  const guest = guestOf(id);
  if (guest === null) return null;
  const file = machines.of(id);
  if (file === null) return { why: `there is no ${definitionPath("*", guest.vmid, guest.kind)}` };
  const owner = spec.members.find(({ name }) => name === file.node);
  if (owner !== undefined) return { node: owner.id, name: owner.name };
  return {
    why: `"${file.path}" is not in any member's directory; move it to the node that should own ` +
      `the guest`,
  };
}
