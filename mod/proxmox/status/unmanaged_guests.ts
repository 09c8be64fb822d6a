/** Finds the running guests that no host would take over, from pvestatd's samples. Pure. @module */
import { RESOURCES_FILE } from "../../base/tree_paths.ts";
import type { Members } from "../../config/mod.ts";
import { fileText, parseSections, propertiesOf } from "../../ha/mod.ts";
import type { Replica } from "../ipc/replica.ts";
import type { Sample } from "./statistics.ts";

const GUEST_SAMPLE = /^(?:pve2\.3-vm|pve-vm-[\d.]+)\/(\d+)$/;

export class UnmanagedGuests {
  readonly #files: Pick<Replica, "read" | "guests">;
  #resources: Uint8Array | null = null;
  #managed: ReadonlySet<string> = new Set();
  /** Null at first, so that a new store replaces what the one before it has told. */
  #told: string | null = null;

  constructor(files: Pick<Replica, "read" | "guests">) {
    this.#files = files;
  }

  /** Returns their IDs, such as `vm:101`, if these differ from the last result. */
  takeChange(samples: Iterable<Sample>, nodes: Members["nodelist"]): readonly string[] | null {
    const managed = this.#readManaged();
    // A guest that has moved between versions 8 and 9 has a sample in each format.
    const newest = new Map<string, Sample>();
    for (const sample of samples) {
      const vmid = GUEST_SAMPLE.exec(sample.name)?.[1];
      if (vmid === undefined || managed.has(vmid)) continue;
      if (sample.at >= (newest.get(vmid)?.at ?? -Infinity)) newest.set(vmid, sample);
    }
    const ids = [...newest].sort(([a], [b]) => Number(a) - Number(b)).flatMap(
      ([vmid, { data }]) => {
        // A sample outlives its guest and its host by minutes.
        const guest = this.#files.guests.get(vmid);
        if (guest === undefined || nodes[guest.node]?.online !== 1) return [];
        const [, , state = "stopped"] = data.split(":", 3);
        return state === "stopped" ? [] : [`${guest.kind === "lxc" ? "ct" : "vm"}:${vmid}`];
      },
    );
    if (ids.join() === this.#told) return null;
    this.#told = ids.join();
    return ids;
  }

  #readManaged(): ReadonlySet<string> {
    const resources = this.#files.read(RESOURCES_FILE);
    if (resources === this.#resources) return this.#managed;
    this.#resources = resources;
    const guests = parseSections(fileText(resources).text).sections.filter((section) =>
      ["vm", "ct"].includes(section.type) && propertiesOf(section).get("state") !== "ignored"
    );
    return this.#managed = new Set(guests.map(({ id }) => id));
  }
}
