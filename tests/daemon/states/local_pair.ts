/**
 * A pair of real daemons on loopback that can be brought into each state of the table. It runs the
 * service `exec:shop`, whose stop can be held up, so that a move lasts as long as a test needs.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { TreeEntry } from "../../../mod/api/node/running_node.ts";
import type { PairState } from "../../../mod/explain/states/feature_table.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { must } from "../../../scripts/lab/shell.ts";
import { findUndeclared } from "../../base/stored/declared.ts";
import { writeGuest } from "../../host/guests.ts";
import { ServerWorld } from "../../host/witness/server_world.ts";
import { LocalCluster, type LocalNode } from "../../support/local_cluster.ts";
import { SetUpTimeout } from "../../support/set_up.ts";
import type { CommandResult } from "./cells.ts";

export const SHOP = "exec:shop";
export const CONSOLE_PORT = 18845;
export const LIMIT_MS = 180_000;
/** The settings fix the time of the backup before the daemons start, so it must allow for the set-up. */
const BACKUP_AFTER_MS = 180_000;
/** A pair without a majority cannot be given a schedule, so it gets one just before it loses that. */
const SCHEDULES_AFTER_MS = 45_000;
const NAMES = ["nodeA", "nodeB"] as const;

const SERVICE = `cd "$(dirname "$0")"
trap 'while [ -e hold ]; do sleep 0.5; done; exit 0' TERM
echo $$ >> starts; echo open for business
while :; do [ ! -e speak ] || { cat speak; rm speak; }; sleep 1 & wait; done`;

/** Gives a daemon its own btrfs at the path that both share. $1: the pair's folder; $2: the node. */
const OWN_MOUNTS = `mount --bind "$1/$2" "$1/data"; mount --bind "$1/$2.ssh" /usr/bin/ssh
shift 2; exec "$@"`;

/** Plays ssh(1) to the other node, which must be on. */
function scriptSsh(folder: string, peer: string): string {
  return `#!/bin/sh
[ ! -e ${folder}/${peer}.off ] || { echo "ssh: No route to host" >&2; exit 255; }
while [ "$1" != -- ]; do shift; done; shift 2
exec unshare -m sh -ec 'mount --bind ${folder}/${peer} ${folder}/data; exec sh -c "$*"' sh "$@"`;
}

/** Returns the first full minute that is at least `afterMs` away. */
function chooseMinute(afterMs: number): Date {
  return new Date(Math.ceil((Date.now() + afterMs) / 60_000) * 60_000);
}

function formatTime(date: Date): string {
  return date.toTimeString().slice(0, 5);
}

/** The caller must dispose of it. */
export class LocalPair implements AsyncDisposable {
  readonly folder = Deno.makeTempDirSync({ prefix: "pentad-states-" });
  readonly backupAt = chooseMinute(BACKUP_AFTER_MS);
  /** When the drill and the boot test are due in a pair that loses its majority. */
  schedulesAt = new Date();
  readonly state: PairState;
  readonly a: LocalNode;
  readonly b: LocalNode;
  readonly #cluster: LocalCluster;
  readonly #hasGuest: boolean;
  readonly #cleanup = new AsyncDisposableStack();
  readonly #net = `127.${10 + Math.floor(Math.random() * 240)}.${Math.floor(Math.random() * 256)}`;
  #witness: ServerWorld | null = null;

  /** With `hasGuest`, the pair also has a virtual machine on a scheduled copy, which needs root. */
  constructor(state: PairState, { hasGuest }: { readonly hasGuest: boolean }) {
    const isolate = (at: number) => [
      ...["unshare", "-m", "sh", "-ec", OWN_MOUNTS],
      ...["sh", this.folder, NAMES[at] ?? ""],
    ];
    this.state = state;
    this.#hasGuest = hasGuest;
    this.#cluster = new LocalCluster({
      names: NAMES,
      disk: false,
      watchdog: "process",
      network: {
        address: (at) => `${this.#net}.${10 + at}`,
        prefix: (at) => hasGuest ? isolate(at) : [],
      },
      settings: { backup: { when: formatTime(this.backupAt) } },
    });
    this.a = this.#cluster.node(0);
    this.b = this.#cluster.node(1);
  }

  get addressOfA(): string {
    return `${this.#net}.10`;
  }

  /** Forms the healthy pair, with everything that it cannot be given in a degraded state. */
  async open(): Promise<void> {
    const { a, folder } = this;
    if (this.#hasGuest) await this.#mountFileSystems();
    await this.#cluster.form("standard");
    if (this.state !== "never-witnessed") {
      this.#witness = new ServerWorld();
      await a.run("storage", "witness", "set", this.#witness.ticket());
    }
    await this.#cluster.turnOffPadding();

    Deno.writeTextFileSync(`${folder}/shop`, SERVICE);
    Deno.writeTextFileSync(`${folder}/notify`, `#!/bin/sh\ncat >> ${folder}/notified`, {
      mode: 0o755,
    });
    await this.#applyDefinitions();
    await a.run("notify", "set", "oncall", "script", `command=${folder}/notify`);
    await a.run("console", "enable", "--listen", "peer", "--port", `${CONSOLE_PORT}`);
    if (this.#hasGuest) await this.#addGuest();
    await this.untilShopRuns();
  }

  /** Brings the pair into its state. */
  async enter(): Promise<void> {
    const { a, state } = this;
    if (state === "no-standby" || state === "sole-survivor") {
      await this.powerOff(this.b);
      await a.until("it is the sole owner", isSoleOwner, LIMIT_MS);
    }
    if (state === "sole-survivor" || state === "never-witnessed") await this.#loseMajority();
    if (state === "no-witness") {
      await this.#witness?.server.close();
      await a.until("it is the sole owner", isSoleOwner, LIMIT_MS);
      await a.until("it misses the witness", ({ witness }) => !witness?.reached_by[0], LIMIT_MS);
    }
    if (state === "disarmed") await a.run("ha", "disarm", "--wait", "120");
    if (state === "moving") await this.beginMove();
    Deno.writeTextFileSync(`${this.folder}/notified`, "");
  }

  /** Starts a move that lasts until the service's process is killed. */
  async beginMove(): Promise<void> {
    const target = this.findPeer(await this.findHost());
    Deno.writeTextFileSync(`${this.folder}/hold`, "");
    await this.a.run("ha", "relocate", SHOP, target.name);
    await this.a.until("it moves", (status) => findShop(status)?.state === "relocate", LIMIT_MS);
  }

  async untilShopRuns(): Promise<void> {
    await this.a.until("shop runs", (status) => findShop(status)?.state === "started", LIMIT_MS);
  }

  /** Runs a command on nodeA. */
  async command(...words: readonly string[]): Promise<CommandResult> {
    const { code, stdout, stderr } = await this.a.cli(...words);
    return { code, said: stdout + stderr };
  }

  async readStatus(): Promise<StatusDocument> {
    return await this.a.until("it answers", () => true, LIMIT_MS);
  }

  async findHost(): Promise<LocalNode> {
    return findShop(await this.readStatus())?.node === this.b.name ? this.b : this.a;
  }

  findPeer(node: LocalNode): LocalNode {
    return node === this.a ? this.b : this.a;
  }

  /** Returns the ID of each process that the service has had, oldest first. */
  listStarts(): number[] {
    return Deno.readTextFileSync(`${this.folder}/starts`).trim().split("\n").map(Number);
  }

  /** Names each file that the daemons have stored, but that the table of stored files lacks. */
  async findUndeclaredFiles(): Promise<string[]> {
    const own = [this.a, this.b].flatMap(({ folder }) => listFiles(`${folder}/state`));
    const shared = await listTree(this.a, "");
    assert.ok(own.includes("node.json") && shared.includes("ha/resources.cfg"));
    return [...findUndeclared("state", own), ...findUndeclared("tree", shared)];
  }

  async powerOff(node: LocalNode): Promise<void> {
    Deno.writeTextFileSync(`${this.folder}/${node.name}.off`, "");
    await node.powerCut();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cluster.close();
    // The server has been closed already if the pair has lost it.
    await this.#witness?.close().catch(() => {});
    await this.#cleanup.disposeAsync();
    Deno.removeSync(this.folder, { recursive: true });
  }

  async #applyDefinitions(): Promise<void> {
    const { a, folder } = this;
    const [command, check] = [`sh ${folder}/shop`, `test ! -e ${folder}/unwell`];
    const limits = ["--stop-timeout", "900", "--max-restart", "5", "--failback", "0"];
    await a.run("ha", "add", SHOP, "--command", command, ...limits, "--wait", "120");
    await a.run("ha", "relocate", SHOP, a.name, "--wait", "120");
    // The check fails on both nodes alike, and is optional, so it moves nothing.
    const subject = ["--resources", SHOP, "--weight", "1", "--timeout", "30"];
    await a.run("ha", "check", "add", "command", "well", "--command", check, ...subject);
  }

  async #mountFileSystems(): Promise<void> {
    const { folder } = this;
    Deno.mkdirSync(`${folder}/data`);
    for (const [name, peer] of [NAMES, NAMES.toReversed()]) {
      const place = `${folder}/${name}`;
      Deno.mkdirSync(place);
      Deno.writeTextFileSync(`${place}.ssh`, scriptSsh(folder, peer ?? ""), { mode: 0o755 });
      await must("truncate", "--size=200M", `${place}.img`);
      await must("mkfs.btrfs", "-q", `${place}.img`);
      await must("mount", "-o", "loop", `${place}.img`, place);
      this.#cleanup.defer(async () => void await must("umount", "--lazy", place));
    }
  }

  async #addGuest(): Promise<void> {
    const { a, folder } = this;
    await must("btrfs", "subvolume", "create", `${folder}/nodeA/files`);
    writeGuest(`${folder}/nodeA/files/disk`, "polite");
    const copy = { name: "files", from: `${folder}/data/files`, every_s: 60, max_loss_s: 3600 };
    const body = JSON.stringify({ ...copy, resource: false });
    const response = await a.api("POST", "/v1/disks", { body });
    assert.ok(response.ok, await response.text());
    await a.until("nodeB has a copy", ({ scheduled_copies: [first] = [] }) => {
      return typeof first?.copies[0]?.as_of === "string";
    }, LIMIT_MS);

    const lines = ["memory: 32", "kvm: 0", "vga: none", `virtio0: ${folder}/data/files/disk`, ""];
    for (const path of ["nodes", "nodes/nodeA", "nodes/nodeA/qemu-server"]) {
      await a.cli("config", "mkdir", path);
    }
    await this.writeConfig("nodes/nodeA/qemu-server/100.conf", lines.join("\n"));
    await a.run("ha", "add", "vm:100", "--wait", "120");
  }

  async writeConfig(path: string, text: string): Promise<CommandResult> {
    const file = `${this.folder}/${crypto.randomUUID()}`;
    Deno.writeTextFileSync(file, text);
    return await this.command("config", "set", path, "--file", file);
  }

  async #loseMajority(): Promise<void> {
    const { a } = this;
    this.schedulesAt = chooseMinute(SCHEDULES_AFTER_MS);
    const [time, day] = [formatTime(this.schedulesAt), `${this.schedulesAt.getDay() || 7}`];
    await a.run("drill", "schedule", "weekly", "--day", day, "--at", time);
    await a.run("drill", "boot", "--nightly", time);

    if (this.#witness === null) await this.powerOff(this.b);
    else await this.#witness.server.close();
    await a.until("the majority is gone", ({ quorate }) => !quorate, LIMIT_MS);
    if (this.#hasGuest && new Date() > this.schedulesAt) {
      throw new SetUpTimeout("the schedules were due before the majority was lost");
    }
  }
}

function listFiles(folder: string): string[] {
  return [...Deno.readDirSync(folder)].flatMap(({ name, isDirectory }) =>
    isDirectory ? listFiles(`${folder}/${name}`).map((path) => `${name}/${path}`) : [name]
  );
}

async function listTree(node: LocalNode, folder: string): Promise<string[]> {
  const response = await node.api("GET", folder === "" ? "/v1/config" : `/v1/config/${folder}`);
  // A lock is a directory, which may be gone by now.
  const { entries = [] }: { entries?: readonly TreeEntry[] } = await response.json();
  const below = entries.map(({ path, kind }) => kind === "file" ? [path] : listTree(node, path));
  return (await Promise.all(below)).flat();
}

export function findShop({ resources }: StatusDocument) {
  return resources.find(({ id }) => id === SHOP);
}

function isSoleOwner({ ha }: StatusDocument): boolean {
  return ha.sole_owners?.includes("nodeA") ?? false;
}
