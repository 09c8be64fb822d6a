/** Measures the console's page: its size, and how soon it shows few and many resources. @module */
import { gzipSync } from "node:zlib";
import type { Browser } from "playwright-core";
import { consoleAssets } from "../../../mod/console/assets.ts";
import { CHROMIUM_MISSING, openBrowser } from "../../../tests/support/browser.ts";
import { LocalCluster, type LocalNode } from "../../../tests/support/local_cluster.ts";
import { percentile, row } from "../machine_limits.ts";
import { plainFiles } from "../rest_files.ts";
import { servePage } from "./page_process.ts";

const BYTES_MAX = 150_000;
const FEW = 10;
const MANY = 1000;
const RATIO_MAX = 3;
const ROUNDS = 7;
const START_MS = 600_000;
/** Runs in the page: notes when the frame with the first row of a table has been drawn. */
const WATCH = `globalThis.shownAt = new Promise((resolve) => {
  new MutationObserver((_, observer) => {
    if (document.querySelector("tbody tr") === null) return;
    observer.disconnect();
    requestAnimationFrame(() => setTimeout(() => resolve(performance.now())));
  }).observe(document, { childList: true, subtree: true });
})`;

/** Throws if the page is too large, or too slow with many resources. */
export async function benchPage(): Promise<void> {
  const assets = [...(await consoleAssets()).values()];
  const size = assets.reduce((sum, { bytes }) => sum + gzipSync(bytes).length, 0);
  row("console page: compressed size", `${(size / 1000).toFixed(0)} KB`);
  if (size > BYTES_MAX) throw new Error("The page is too large");
  if (CHROMIUM_MISSING !== null) return row("console page: time to show", CHROMIUM_MISSING);
  const [fewMs, manyMs] = await timesOf();
  const ratio = manyMs / fewMs;
  row(`console page: ${FEW} resources show after`, `${fewMs.toFixed(0)} ms`);
  row(
    `console page: ${MANY} resources show after`,
    `${manyMs.toFixed(0)} ms   ${ratio.toFixed(2)} ×`,
  );
  if (ratio > RATIO_MAX) throw new Error("The page is too slow with many resources");
}

/** Two clusters of one node take turns, so that other work on the host affects them alike. */
async function timesOf(): Promise<readonly [number, number]> {
  const options = { names: ["nodeA"], disk: false, watchdog: "none", direct: true } as const;
  const [small, large] = [new LocalCluster(options), new LocalCluster(options)];
  try {
    await using few = await servePage(await withResources(small, FEW));
    await using many = await servePage(await withResources(large, MANY));
    await using browser = await openBrowser();
    const [fewMs, manyMs]: [number[], number[]] = [[], []];
    for (let round = 0; round < ROUNDS; round++) {
      fewMs.push(await timeToShow(browser, few.link));
      manyMs.push(await timeToShow(browser, many.link));
    }
    return [percentile(fewMs, 0.5), percentile(manyMs, 0.5)];
  } finally {
    await small.close();
    await large.close();
  }
}

async function withResources(cluster: LocalCluster, count: number): Promise<LocalNode> {
  await cluster.form("standard");
  const node = cluster.node(0);
  for (const [path, body] of Object.entries(plainFiles(count))) {
    await node.api("PUT", `/v1/config/${path}`, { body, headers: { "If-None-Match": "*" } });
  }
  await node.until("all have started", ({ resources }) => {
    return resources.filter(({ state }) => state === "started").length === count;
  }, START_MS);
  return node;
}

/** From the start of the navigation, with an empty cache. */
async function timeToShow(browser: Browser, link: string): Promise<number> {
  await using page = await browser.newPage();
  await page.addInitScript(WATCH);
  await page.goto(link);
  return await page.evaluate("shownAt");
}
