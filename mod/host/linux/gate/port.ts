/**
 * The gates of a Linux host. Each has a file in the run directory with the IDs of its program and
 * its map. The next daemon, the keeper and Proxmox VE's plugin find it there.
 *
 * @module
 */
import { isResourceId, type ResourceId } from "../../../base/id.ts";
import { type Instant, type Millis, NEVER } from "../../../base/time.ts";
import { boottime } from "../../ffi/pidfd.ts";
import type { GateCoverage, GateLinks, GatePort, NetworkGate } from "../../ports.ts";
import { inMemory } from "../fs/lease_thread.ts";
import { readableNames, readableText } from "../fs/readable.ts";
import { readMounts } from "../fuse/mountinfo.ts";
import type { LinkInfo } from "../net/netlink.ts";
import { readAll } from "../net/virtual_address.ts";
import { replaceRunFile, runPaths } from "../process/run_directory.ts";
import { errnoText } from "../system/errno_text.ts";
import { attachesDirectly, attachGate } from "./attachment.ts";
import { KernelGate } from "./kernel_gate.ts";

/** The checks of many guests come at once, and share one list of the links for this long. */
const LIST_MS: Millis = 100;
/** Open vSwitch has this link while it reads its ports through packet sockets, which precede a gate. */
const USERSPACE_SWITCH = "ovs-netdev";

export class LinuxGatePort implements GatePort {
  readonly #folder: string;
  readonly #onUse: () => void;
  readonly #gates = new Map<ResourceId, KernelGate>();
  #listed: { readonly links: readonly LinkInfo[]; readonly at: Instant } | null = null;

  /** `onUse` is called whenever this host gets a gate. */
  constructor(runDirectory: string, onUse: () => void = () => {}) {
    this.#folder = runPaths(runDirectory).gates;
    this.#onUse = onUse;
  }

  inherit(): ReadonlyMap<ResourceId, NetworkGate> {
    const gates = new Map<ResourceId, NetworkGate>();
    for (const [id, gate] of openGates(this.#folder)) {
      if (gate !== null) gates.set(id, this.#manage(id, gate));
    }
    return gates;
  }

  forgetLost(): void {
    for (const id of readableNames(this.#folder).filter(isResourceId)) {
      if (!this.#gates.has(id)) replaceRunFile(`${this.#folder}/${id}`, null);
    }
  }

  create(id: ResourceId, { areForeign }: GateLinks, deadline: Instant): NetworkGate | string {
    const gate = KernelGate.create();
    if (typeof gate === "string") return gate;
    if (areForeign && !attachesDirectly(gate.descriptor)) {
      gate.close();
      return "its host's kernel is older than Linux 6.6";
    }

    gate.deadline = deadline;
    // A gate that the next daemon could not find would close on a healthy resource.
    if (this.#record(id, gate)) return this.#manage(id, gate);
    gate.close();
    return `${this.#folder} cannot be written`;
  }

  isClosed(id: ResourceId): boolean {
    return boottime() >= (this.#gates.get(id)?.deadline ?? NEVER);
  }

  listMountsBelow(folder: string): readonly string[] {
    return readMounts().map(({ target }) => target).filter((each) => each.startsWith(`${folder}/`));
  }

  #manage(id: ResourceId, gate: KernelGate): NetworkGate {
    this.#onUse();
    this.#gates.set(id, gate);
    const covered = new Set<number>();
    return {
      program: gate.ids.program,
      get deadline() {
        return gate.deadline;
      },
      set deadline(until) {
        gate.deadline = until;
      },
      cover: (links) => {
        if (!this.#record(id, gate)) return { failure: `${this.#folder} cannot be written` };
        // A link that was connected before the file existed must be in the list.
        if (covered.size === 0) this.#listed = null;
        return this.#cover(gate, links, covered);
      },
      release: () => {
        replaceRunFile(`${this.#folder}/${id}`, null);
        this.#gates.delete(id);
        gate.close();
      },
    };
  }

  #cover(gate: KernelGate, { names, areForeign }: GateLinks, covered: Set<number>): GateCoverage {
    const links = this.#listLinks();
    if (typeof links === "number") return { failure: `cannot list the links: ${errnoText(links)}` };

    let coverage: GateCoverage = "complete";
    for (const { index, master } of links.filter(({ name }) => names.test(name))) {
      const result = attachGate(gate.descriptor, index);
      if (typeof result !== "string") return result;
      const isConnected = !areForeign || master !== undefined;
      if (result === "added" && isConnected) coverage = "mended";
      covered.add(index);
    }
    const isBypassed = areForeign && links.some(({ name }) => name === USERSPACE_SWITCH);
    return isBypassed ? { failure: "Open vSwitch has a bridge of the type netdev" } : coverage;
  }

  #listLinks(): readonly LinkInfo[] | number {
    const at = boottime();
    if (this.#listed !== null && at - this.#listed.at < LIST_MS) return this.#listed.links;
    const all = readAll("links");
    if (typeof all === "number") return all;
    this.#listed = { links: all.links, at };
    return all.links;
  }

  /** Writes the gate's file unless it is there. Returns false if it is missing after all. */
  #record(id: ResourceId, { ids }: KernelGate): boolean {
    const [path, text] = [`${this.#folder}/${id}`, `${ids.program} ${ids.map}\n`];
    if (readableText(path) === text) return true;
    try {
      inMemory(this.#folder, () => Deno.mkdirSync(this.#folder, { recursive: true, mode: 0o700 }));
    } catch {
      return false;
    }
    return replaceRunFile(path, text);
  }
}

/** Takes the deadline from all gates that are open, or from the closed ones too, and gives them up. */
export function abolishGates(runDirectory: string, which: "open" | "all"): void {
  const folder = runPaths(runDirectory).gates;
  for (const [id, gate] of openGates(folder)) {
    if (gate === null || which === "all" || boottime() < gate.deadline) {
      if (gate !== null) gate.deadline = NEVER;
      replaceRunFile(`${folder}/${id}`, null);
    }
    gate?.close();
  }
}

/** Yields null for a gate that has gone with its last link. */
function* openGates(folder: string): Generator<readonly [ResourceId, KernelGate | null]> {
  for (const id of readableNames(folder).filter(isResourceId)) {
    const [program = 0, map = 0] = (readableText(`${folder}/${id}`) ?? "").split(" ").map(Number);
    yield [id, KernelGate.open({ program, map })];
  }
}
