/** What an adoption asks of this host's daemon. @module */
import { EXPORT_LINE_MAX, type ExportEntry } from "../../api/http/export.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import { isThere } from "../../explain/mod.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { GuestReturn } from "../../proxmox/adoption/host.ts";
import { isSame, type Tree, type TreeChange } from "../../proxmox/adoption/tree.ts";
import type { Cli } from "../cli.ts";
import { configAddress } from "../client/client.ts";
import { isProblem } from "../client/config_change.ts";
import { readLines } from "../../base/text/lines.ts";
import { TREE_FILES } from "../../base/stored/tree_files.ts";
import { runOperation } from "../client/operation.ts";
import { untilDone, untilMode } from "../client/outcome.ts";
import { removeLearner } from "../join/unfinished_join.ts";
import { localStatus } from "./local_facts.ts";

/** HA can be disarmed only once a silent node is proven dead, and its guests run elsewhere. */
const SETTLE_MS = 180_000;
/** Each order is an entry in the history, and in every guest's log. */
const REPEAT_MS = 3000;
/** An export withholds this file, which Proxmox VE uses too. */
const NOTIFICATIONS = TREE_FILES.notifications.path;
/** Number of files that are written at once, so that they share the disks' flushes. */
const BATCH = 16;
const REASON = "adopted from Proxmox VE";

export function post<T>(cli: Cli, path: string, json: unknown): Promise<T> {
  return cli.client.change<T>("POST", path, { json, limitMs: cli.waitMs });
}

/** Waits until `missing` returns null for the daemon's status. */
export function untilStatus(
  cli: Cli,
  missing: (status: StatusDocument) => string | null,
): Promise<void> {
  return untilDone(cli, async () => {
    const status = await localStatus(cli);
    const now = status === null
      ? "the daemon does not answer; see journalctl -u pentad"
      : missing(status);
    return now === null ? { done: "" } : { now };
  });
}

export function untilWhole(cli: Cli, names: readonly string[]): Promise<void> {
  return untilStatus(cli, ({ nodes, config }) => {
    const late = names.find((name) =>
      !nodes.some((node) => node.name === name && node.role === "voter" && isThere(node.state))
    );
    if (late !== undefined) return `"${late}" does not vote; see pentad status`;
    return config.writable ? null : "the configuration cannot be changed";
  });
}

export async function unprotectGuest(
  cli: Cli,
  service: string,
  how: "plan" | "run",
): Promise<GuestReturn> {
  const input = { service, plan_only: how === "plan" };
  const call = { method: "POST", path: "/v1/unprotect", input, printsJson: true } as const;
  const { result } = await runOperation<{ plan: string[]; pause_s: number }>(cli, call);
  return { plan: result?.plan ?? [], mustStop: result?.pause_s !== 0 };
}

export async function newTicket(cli: Cli, node: string): Promise<string> {
  await untilWhole(cli, []);
  const { nodes } = await cli.client.get<StatusDocument>("/v1/status");
  // A host that failed in the middle of its join has left a learner behind.
  if (nodes.some(({ name, role }) => name === node && role === "learner")) {
    await removeLearner(cli, node);
  }
  // The previous host may still be a learner.
  await untilWhole(cli, nodes.map(({ name }) => name).filter((name) => name !== node));
  return (await post<{ ticket: string }>(cli, "/v1/join/tickets", { minutes: 5 })).ticket;
}

export async function enterMaintenance(cli: Cli, names: readonly string[]): Promise<void> {
  for (const name of names) {
    await untilDone(cli, async () => {
      const { nodes, ha } = await cli.client.get<StatusDocument>("/v1/status");
      if (nodes.some((node) => node.name === name && node.state === "maintenance")) {
        return { done: "" };
      }
      if (ha.mode === "disarmed") {
        const why = `"${name}" is in maintenance only for Proxmox VE, and pentad's HA is disarmed`;
        throw new ProblemError("ha.disarmed", why);
      }
      // The manager drops the order as long as it has not heard from the node.
      await post(cli, `/v1/nodes/${name}/maintenance`, { on: true });
      return { now: `"${name}" is not in maintenance yet` };
    });
  }
}

export async function confirmDead(cli: Cli, names: readonly string[]): Promise<void> {
  for (const name of names) {
    await untilDone(cli, async () => {
      const { nodes, ha } = await cli.client.get<StatusDocument>("/v1/status");
      // An earlier attempt may have disarmed HA, and a host may have died before it joined.
      if (ha.mode === "disarmed" || !nodes.some((node) => node.name === name)) return { done: "" };
      try {
        await post(cli, `/v1/nodes/${name}/confirm-dead`, {});
        return { done: "" };
      } catch (error) {
        if (!isProblem(error, "ha.not-dead")) throw error;
        return { now: (error as ProblemError).problem.why };
      }
    });
  }
}

export async function setMode(cli: Cli, mode: "armed" | "disarmed"): Promise<void> {
  let orderedAt = -Infinity;
  await untilDone(cli, async () => {
    const { ha } = await cli.client.get<StatusDocument>("/v1/status");
    if ((ha.mode === "disarmed") === (mode === "disarmed")) return { done: "" };
    try {
      // The manager may refuse an order that the API has accepted, so it is repeated.
      if (performance.now() - orderedAt >= REPEAT_MS) {
        await post(cli, `/v1/ha/${mode === "armed" ? "arm" : "disarm"}`, {});
        orderedAt = performance.now();
      }
      return { now: `HA is still ${ha.mode}` };
    } catch (error) {
      if (!isProblem(error, "ha.not-settled")) throw error;
      return { now: `${(error as ProblemError).problem.why}; see pentad status` };
    }
  }, Math.max(cli.waitMs, SETTLE_MS));
  await untilMode(cli, mode);
}

export async function readTree(cli: Cli): Promise<Tree> {
  // This read also makes the node catch up with the cluster.
  const secrets = await contentAt(cli, NOTIFICATIONS);
  const tree = new Map<string, Uint8Array | null>(secrets ? [[NOTIFICATIONS, secrets.bytes]] : []);
  const source = await cli.client.stream("/v1/config-export?at=now", cli.io.signal);
  for await (const line of readLines(source, EXPORT_LINE_MAX)) {
    const { path, kind, data = "", end }: Partial<ExportEntry> & { end?: true } = JSON.parse(line);
    if (end) return tree;
    if (path !== undefined) tree.set(path, kind === "file" ? Uint8Array.fromBase64(data) : null);
  }
  throw new ProblemError("config.export-broken", "the data is truncated");
}

export async function writeTree(cli: Cli, changes: readonly TreeChange[]): Promise<void> {
  for (const change of changes.filter(({ after }) => !after)) await write(cli, change);
  // The manager reads a resource together with its guest's definition, so the HA files come last.
  const files = Map.groupBy(changes.filter(({ after }) => after), ({ path }) => /^ha\//.test(path));
  for (const group of [files.get(false) ?? [], files.get(true) ?? []]) {
    for (let at = 0; at < group.length; at += BATCH) {
      await Promise.all(group.slice(at, at + BATCH).map((change) => write(cli, change)));
    }
  }
}

async function write(cli: Cli, { path, before, after }: TreeChange): Promise<void> {
  const now = before === undefined ? null : await contentAt(cli, path);
  if (before && !isSame(now?.bytes, before)) {
    throw new ProblemError("config.version-mismatch", `"${path}" has just been changed`);
  }
  const condition = now === null ? { "If-None-Match": "*" } : { "If-Match": now.tag };
  const address = `${configAddress(path)}${after === null ? "?type=directory" : ""}`;
  await cli.client.send(after === undefined ? "DELETE" : "PUT", address, {
    ...after && { body: after },
    headers: { ...condition, "Pentad-Reason": REASON },
    limitMs: cli.waitMs,
  });
}

async function contentAt(cli: Cli, path: string) {
  try {
    const { bytes, headers } = await cli.client.send("GET", `${configAddress(path)}?read=quorum`);
    return { bytes, tag: headers.get("ETag") ?? "*" };
  } catch (error) {
    if (isProblem(error, "config.not-found")) return null;
    throw error;
  }
}
