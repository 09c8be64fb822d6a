/**
 * `deno task bench replication`: what a database's own replication costs, compared with a single
 * server. The servers have the settings that `pentad protect` gives them. No daemon runs, because
 * it takes no part in a commit.
 *
 * @module
 */
import { programsMissing } from "../../../tests/support/skip.ts";
import { measureFsync, milliseconds, row } from "../machine_limits.ts";
import { compareRates } from "../places/turns.ts";
import { PostgresqlServer } from "./postgresql.ts";
import { RedisServer } from "./redis.ts";

const ROUNDS = 15;
const WORKLOADS = [
  { name: "commits, 1 client", script: "simple-update", clients: 1 },
  { name: "commits, 8 clients", script: "simple-update", clients: 8 },
  { name: "reads, 1 client", script: "select-only", clients: 1 },
];

export async function benchReplication(): Promise<void> {
  row("limit: fsync of a preallocated 4 KiB block", milliseconds(measureFsync()));
  await comparePostgresql();
  await compareRedis();
}

async function comparePostgresql(): Promise<void> {
  const missing = Deno.uid() === 0 ? programsMissing("pgbench") : "it needs root";
  if (missing !== null) return row("PostgreSQL with a replica", `not measured: ${missing}`);

  await using single = new PostgresqlServer();
  await using primary = new PostgresqlServer();
  await using replica = new PostgresqlServer();
  await single.create([]);
  await primary.create(["wal_log_hints = on", "wal_keep_size = 1GB"]);
  await replica.follow(primary);

  for (const workload of WORKLOADS) {
    const ratio = await compareRates(
      () => primary.measureRate(workload),
      () => single.measureRate(workload),
      ROUNDS,
    );
    row(`PostgreSQL with a replica: ${workload.name}`, ratio);
  }
}

async function compareRedis(): Promise<void> {
  const missing = programsMissing("redis-server", "redis-cli", "redis-benchmark");
  if (missing !== null) return row("Redis with a replica", `not measured: ${missing}`);

  const durable = ["--appendonly", "yes", "--appendfsync", "always"];
  await using single = new RedisServer([]);
  await using primary = new RedisServer(durable);
  await using replica = new RedisServer([
    ...durable,
    "--replicaof",
    "127.0.0.1",
    `${primary.port}`,
  ]);
  await single.waitFor("loading:0");
  await replica.waitFor("master_link_status:up");

  for (const clients of [1, 8]) {
    const ratio = await compareRates(
      () => primary.measureRate(clients),
      () => single.measureRate(clients),
      ROUNDS,
    );
    row(`Redis with a replica: writes, ${clients} at a time`, ratio);
  }
}
