/** The pause of a service whose volume is protected in place, on lab hosts with DRBD. @module */
import {
  scriptPartition,
  scriptProtect,
  Tally,
  useSite,
} from "../../../tests/lab/booted/in_place/tally.ts";
import type { BootedSite } from "../../../tests/lab/booted/site.ts";
import { percentile, row } from "../machine_limits.ts";

const FILES = 400;
const FILE_KIB = 64;
/** Each volume is half full. */
const SECTORS_PER_FILE = 4 * FILE_KIB;

export function benchInPlace([rounds = "3"]: readonly string[]): Promise<void> {
  return useSite(async (site) => {
    const cases = [FILES, 10 * FILES].map((files) => ({ files, pauses: [] as number[] }));
    for (let round = 0; round < Number(rounds); round++) {
      for (const { files, pauses } of cases) pauses.push(await measurePause(site, files));
    }

    for (const { files, pauses } of cases) {
      const times = pauses.map((seconds) => `${seconds.toFixed(1)} s`).join("   ");
      row(`pause, own volume, ${files} files, ${files * FILE_KIB / 1024} MiB`, times);
    }
    const [small = 1, large = 1] = cases.map(({ pauses }) => percentile(pauses, 0.5));
    row("pause, own volume, ten times the data", `${(large / small).toFixed(2)} ×`);
  });
}

/** Returns the longest time between two of the service's flushed writes, in seconds. */
async function measurePause(site: BootedSite, files: number): Promise<number> {
  const tally = await Tally.install(site, scriptPartition(files * SECTORS_PER_FILE), files);
  await site.run("nodeA", scriptProtect());
  const times = (await tally.readLog("nodeA")).map(({ seconds }) => seconds);
  await tally.expectOn("nodeA");

  await site.run("nodeA", "pentad unprotect tally --yes");
  await tally.expectReleased();
  return Math.max(...times.map((time, at) => time - (times[at - 1] ?? time)));
}
