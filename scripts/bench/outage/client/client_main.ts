/**
 * `client_main.ts ORDER`: sends requests at short intervals, whether or not earlier ones have ended,
 * and prints each answer as a line of JSON.
 *
 * @module
 */
import { type Answer, THROUGH_ADDRESS } from "../answers.ts";
import type { Service } from "../rows.ts";
import { addressProbe } from "./address_probe.ts";
import { listenToGuest } from "./guest_probe.ts";
import { httpProbe } from "./http_probe.ts";
import { PostgresqlProbe } from "./postgresql_probe.ts";
import type { Target } from "./probe.ts";

/** If there is an address, the hosts are asked only to see which of them serve. */
const BESIDE_ADDRESS_MS = 100;

/** What the client asks, and how often. */
export interface Order {
  readonly service: Service | "guest";
  readonly hosts: readonly Target[];
  /** Null if the service has no address of its own. */
  readonly floating: string | null;
  readonly everyMs: number;
  /** How long a database session may hang before another is opened; by default one interval. */
  readonly patienceMs?: number;
}

function report(answer: Answer): void {
  console.log(JSON.stringify(answer));
}

function ask({ service, patienceMs }: Order, target: Target, everyMs: number): void {
  if (service === "web") return void setInterval(httpProbe(target, report), everyMs);
  const probe = new PostgresqlProbe(target, report, patienceMs ?? everyMs);
  setInterval(() => probe.send(), everyMs);
}

function start(order: Order): void {
  const { service, hosts, floating, everyMs } = order;
  if (service === "guest") return listenToGuest(report);
  if (service === "address") return void setInterval(addressProbe(hosts, report), everyMs);
  if (floating) ask(order, { name: THROUGH_ADDRESS, address: floating }, everyMs);
  for (const host of hosts) {
    ask(order, host, floating ? Math.max(BESIDE_ADDRESS_MS, everyMs) : everyMs);
  }
}

start(JSON.parse(Deno.args[0] ?? ""));
for await (const _ of Deno.stdin.readable);
Deno.exit();
