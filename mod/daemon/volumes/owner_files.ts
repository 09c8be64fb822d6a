/** Tells the cleanup that kills a guest, and that cannot ask the daemon, which volumes it has. @module */
import { nameDevice, OWNERS_FOLDER } from "../../base/volumes/volume.ts";
import { inMemory } from "../../host/linux/fs/lease_thread.ts";
import type { LocalVolume } from "./local_volume.ts";

export class OwnerFiles {
  /** Null until the files that an earlier daemon has left are known. */
  #present: Set<string> | null = null;

  update(volumes: readonly LocalVolume[]): void {
    if (this.#present === null && volumes.length === 0) return;
    const wanted = new Set(
      volumes.flatMap(({ vmids, record }) => vmids.map((vmid) => `${vmid}.${nameDevice(record)}`)),
    );

    inMemory(OWNERS_FOLDER, (folder) => {
      Deno.mkdirSync(folder, { recursive: true, mode: 0o700 });
      const present = this.#present ??
        new Set(Array.from(Deno.readDirSync(folder), ({ name }) => name));
      this.#present = null;
      for (const name of wanted.difference(present)) {
        Deno.writeTextFileSync(`${folder}/${name}`, "");
      }
      for (const name of present.difference(wanted)) Deno.removeSync(`${folder}/${name}`);
      this.#present = wanted;
    });
  }
}
