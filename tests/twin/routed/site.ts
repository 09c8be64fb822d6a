/** A bed whose hosts have /32 addresses behind a router, which has no way out. @module */
import assert from "node:assert/strict";
import { until } from "../../../scripts/lab/shell.ts";
import { Bed, COMMAND_LIMIT_S, type Node } from "../bed/bed.ts";
import { buildPackage } from "../packages.ts";
import type { Service } from "../services/all.ts";

export const INSTALL = "apt-get install -qqy --no-download --no-install-recommends";

export async function withRoutedBed(service: Service, use: (bed: Bed) => Promise<void>) {
  const bed = await Bed.make({ isRouted: true });
  const interrupt = () => void bed.close().finally(() => Deno.exit(130));
  Deno.addSignalListener("SIGINT", interrupt);
  try {
    await bed.open(await buildPackage(bed.rack.folder), [service]);
    await use(bed);
  } catch (error) {
    console.log(await bed.collectEvidence());
    throw error;
  } finally {
    Deno.removeSignalListener("SIGINT", interrupt);
    await bed.close();
  }
}

export async function expect(what: string, isTrue: () => boolean | Promise<boolean>) {
  await until(what, COMMAND_LIMIT_S / 2, isTrue);
  console.log(what);
}

/** Waits until the verdict and the warnings of a node match. */
export async function expectStatus(bed: Bed, node: Node, pattern: RegExp): Promise<void> {
  let text = "";
  await expect(`${node} says ${pattern}`, async () => {
    const { protection, advice = [] } = await bed.readStatus(node) ?? {};
    text = [protection?.summary, ...advice.map(({ code, what }) => `${code} ${what}`)].join("\n");
    return pattern.test(text);
  }).catch(() => assert.match(text, pattern));
}
