/** Takes one step beside a client, and measures what it costs. @module */
import { formatBytes } from "../../../../mod/base/size.ts";
import { longestGap, lostWrites } from "../../../../scripts/bench/outage/answers.ts";
import { Client } from "../../../../scripts/bench/outage/client/client.ts";
import { findAddress } from "../../../../scripts/lab/debian/machines.ts";
import { promised } from "../../../support/promised.ts";
import { BEGIN_SECONDS } from "../../forming.ts";
import { ADDRESSES, TAKE_NUMBERS } from "../services.ts";
import { type BootedSite, findNode, NODE_NAMES } from "../site.ts";
import { POOL } from "./hosts.ts";

export const HEADING =
  `| step | time | longest pause | announced | memory of a host | used in a pool |
|---|--:|--:|--:|--:|--:|`;
const ASK_MS = 500;
const SAMPLE_MS = 5000;

/** Returns a row of the table. Fails if a confirmed write is lost. */
export async function measureStep(
  site: BootedSite,
  name: string,
  take: () => Promise<string | void>,
): Promise<string> {
  await using client = new Client(site.lab.network.prefix, {
    service: "web",
    hosts: [{ name: "nodeA", address: findAddress("nodeA") }],
    floating: ADDRESSES.nginx,
    everyMs: ASK_MS,
  });
  const awaitAnswer = (since: number) =>
    client.next("nginx answers", BEGIN_SECONDS * 1000, ({ sentAt }) => sentAt > since);
  client.start();
  await awaitAnswer(0);

  const samples = [measureMemory(site)];
  const sampler = setInterval(() => samples.push(measureMemory(site)), SAMPLE_MS);
  const began = Date.now();
  const said = await take().finally(() => clearInterval(sampler));
  const ended = Date.now();
  await awaitAnswer(ended);
  await client.stop();

  const active = findNode(await site.nodes.nodeA.mustStatus(), "nginx") ?? "nodeA";
  const stored = (await site.run(active, TAKE_NUMBERS.nginx)).split("\n").map(Number);
  promised(lostWrites(client.answers, new Set(stored)) === 0, "every confirmed write is there");

  const cells = [
    name,
    ...[ended - began, longestGap(client.answers, began)].map((ms) => `${Math.round(ms / 1000)} s`),
    /pauses for about (\d+ s)/.exec(said ?? "")?.[1] ?? "",
    formatBytes(Math.max(...await Promise.all(samples))),
    formatBytes(await measurePools(site)),
  ];
  return `| ${cells.join(" | ")} |`;
}

/** Returns the memory that the fuller host could not free. That includes DRBD's bitmap. */
async function measureMemory(site: BootedSite): Promise<number> {
  const used = await Array.fromAsync(NODE_NAMES, async (node) => {
    const { out } = await site.host(node).run("exec head -3 /proc/meminfo");
    const [total = 0, , available = 0] = out.match(/\d+/g)?.map(Number) ?? [];
    return 1024 * (total - available);
  });
  return Math.max(...used);
}

async function measurePools(site: BootedSite): Promise<number> {
  const used = await Array.fromAsync(NODE_NAMES, async (node) => {
    const line = await site.run(node, `lvs --noheadings --units b -o size,data_percent ${POOL}`);
    const [bytes = 0, percent = 0] = line.trim().split(/\s+/).map(parseFloat);
    return bytes * percent / 100;
  });
  return Math.max(...used);
}
