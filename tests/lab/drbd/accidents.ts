/**
 * Administrators' accidents in a seeded order, on real DRBD under a writer of numbered records. After
 * each, every acknowledged record is on both copies, or pentad has stopped and names the copy that
 * has all that are left.
 *
 * @module
 */
import assert from "node:assert/strict";
import { printDisk, type ReplicatedDisk } from "../../../mod/base/cluster/replicated_disk.ts";
import { Prng } from "../../../mod/base/prng.ts";
import { DISK_KIND } from "../../../mod/operations/disks/kind.ts";
import { parseMetadata } from "../../../mod/storage/copies/disk_proofs.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { testSeed } from "../../support/seed.ts";
import type { LabNode } from "../lab_node.ts";
import { Ledger } from "../ledger.ts";
import type { Trio } from "../trio.ts";
import { BACK_SECONDS, commandOn, removeDisk, untilRecord } from "./commands.ts";

const ROUNDS = Number(Deno.env.get("PENTAD_TEST_ACCIDENTS") || 2);
const NAME = "books";
/** Between two records. Without a pause, the writer takes its host's whole processor. */
const PAUSE_SECONDS = 0.5;
const FILE = `/disk/copies/${NAME}.img`;
const RECORD = `ha/disks/${NAME}`;
const EMPTY = `size=$(stat -c %s ${FILE}); : > ${FILE}; truncate -s $size ${FILE}`;
const SAVE = `dd if=${FILE} of=/disk/saved.img bs=1M iflag=direct conv=fsync status=none`;
const RESTORE = `cp /disk/saved.img ${FILE}`;
/** Runs the script that a test has left for this boot, before the daemon starts. */
const AT_BOOT = "x=/lab/at-boot.$(hostname); [ ! -e $x ] || { sh $x; sync; rm $x; }";

/** The disk when both copies are current and have been compared. */
interface Scene {
  readonly run: AccidentRun;
  readonly record: ReplicatedDisk;
  readonly owner: LabNode;
  readonly other: LabNode;
  /** One of the two, at random. */
  readonly victim: LabNode;
}

const ACCIDENTS: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  "a copy is emptied": async ({ run, record: { identities }, victim }) => {
    await run.cutFor(victim, EMPTY);
    const { record } = await run.recover();
    // This is what remains if the node loses its power before it can record its new metadata.
    await run.store(victim, { ...record, identities });
    await untilRecord(victim, { name: NAME, what: "the new metadata is recorded" }, (disk) => {
      return disk.identities[victim.name]?.uuid !== identities[victim.name]?.uuid;
    });
  },

  "a copy is restored from an image of the same generation": async ({ run, record, victim }) => {
    await victim.host.must(SAVE);
    await run.writes();
    await run.cutFor(victim, RESTORE);
    // No such image can be recognized, so its records are safe only if the other copy is the writer.
    await run.untilAlone(run.trio.other(victim));
    await run.trio.whole();
    await untilRecord(victim, { name: NAME, what: "a comparison is requested" }, (disk) => {
      return disk.comparison?.asked !== record.comparison?.asked;
    });
  },

  "the only current copy is emptied": (scene) => scene.run.loseLastCopy(scene, EMPTY),

  "the only current copy is restored from an image": async (scene) => {
    await scene.owner.host.must(SAVE);
    await scene.run.loseLastCopy(scene, RESTORE);
  },

  "the disk of a node fills up": async ({ run, victim }) => {
    await victim.host.run("fallocate -l 1T /disk/filler; cat /dev/zero >> /disk/filler");
    await run.writes();
    await run.cutFor(victim, "rm /disk/filler");
  },

  "the change that made a copy old is undone": async ({ run, owner, other }) => {
    await run.leaveAlone(owner, other);
    const history = await owner.ask("GET", `/v1/history?path=${RECORD}&limit=50`);
    const { txn_id } = history.entries.find(({ reason }: { reason: string }) =>
      reason.includes("is not responding")
    );
    await assert.rejects(run.command(owner, `config undo ${txn_id}`), /config\./);
  },

  "the record is restored from a backup": async ({ run, record, owner, other }) => {
    await run.leaveAlone(owner, other);
    // This is what `config restore` stores. The command itself would form a new cluster.
    await run.store(owner, DISK_KIND.afterRestore(record));
    await run.untilStopped(owner, /is stopped until its copies have been compared/);
  },

  "the power fails during a resynchronization": async ({ run, owner, other, victim }) => {
    await run.command(owner, `disk tune ${NAME} --min-rate 250K --max-rate 250K`);
    // Otherwise it could be over before the rate applies, or before the test looks.
    await owner.host.must(`drbdadm pause-sync ${NAME}`);
    await run.cutFor(other, EMPTY);
    await run.trio.whole();
    const isReady =
      `drbdsetup show ${NAME} | grep -q 'c-max-rate.*250k' && grep PausedSyncT /proc/drbd`;
    await untilTrue(other, "the copy is about to be overwritten", isReady);
    await owner.host.must(`drbdadm resume-sync ${NAME}`);
    await untilTrue(other, "the copy is being overwritten", "grep SyncTarget /proc/drbd");
    await victim.host.cut();
    const survivor = run.trio.other(victim);
    const use = `disk use ${NAME} --on ${other.name} --accept-loss`;
    await survivor.until("it has a majority alone", ({ nodes, config }) => {
      return config?.writable === true && nodes.some(({ state }) => state !== "online");
    }, BACK_SECONDS);
    await assert.rejects(run.command(survivor, use), /only partly synchronized/);
    await run.command(survivor, `disk tune ${NAME} --min-rate 100M --max-rate 200M`);
  },

  "the power fails again at the start of the recovery": async ({ run, owner }) => {
    await owner.host.cut();
    await owner.boot();
    const next = await run.writes(1);
    await next.host.cut();
  },
};

async function untilTrue({ host }: LabNode, what: string, script: string): Promise<void> {
  await until(what, BACK_SECONDS, async () => (await host.run(script)).code === 0);
}

export async function playAccidents(trio: Trio): Promise<void> {
  const seed = Number(Deno.env.get("PENTAD_TEST_SEED") || testSeed());
  console.log(`${ROUNDS} accidents, PENTAD_TEST_SEED=${seed}`);
  const prng = new Prng(seed);
  const run = await AccidentRun.begin(trio);
  // Each accident happens once before any is repeated.
  let left: (readonly [string, (scene: Scene) => Promise<void>])[] = [];
  for (let round = 1; round <= ROUNDS; round++) {
    if (left.length === 0) left = Object.entries(ACCIDENTS);
    const [[what, happen] = []] = left.splice(prng.between(0, left.length - 1), 1);
    const { record, owner } = await run.recover();
    const other = trio.other(owner);
    const victim = prng.chance(0.5) ? owner : other;
    console.log(`${round}: ${what} (writer ${owner.name}, victim ${victim.name})`);
    await happen?.({ run, record, owner, other, victim });
  }
  await run.recover();
  await run.end();
}

class AccidentRun {
  readonly trio: Trio;
  readonly #ledger: Ledger;

  private constructor(trio: Trio, ledger: Ledger) {
    this.trio = trio;
    this.#ledger = ledger;
  }

  static async begin(trio: Trio): Promise<AccidentRun> {
    for (const { host } of trio.nodes) {
      await host.must(`sed -i '1a ${AT_BOOT}' /disk/boot.sh; sync`);
    }
    const command = await commandOn(trio.nodes[0], trio);
    const device = await command(`disk add ${NAME} --size 16M --from /disk/copies`);
    const ledger = new Ledger(trio.lab, device);
    await ledger.install();
    ledger.forgetAfter(0);
    const both = `--resources disk:${NAME},exec:${NAME}`;
    await command(
      `ha add exec:${NAME} --command '${ledger.command} ${PAUSE_SECONDS}' --state stopped`,
    );
    await command(`ha rules add resource-affinity ${NAME} ${both} --affinity positive`);
    await command(`ha rules add ordering ${NAME}-first ${both} --strict 1`);
    await trio.nodes[0].ask("PATCH", `/v1/ha/resources/exec:${NAME}`, { state: "started" });
    return new AccidentRun(trio, ledger);
  }

  async end(): Promise<void> {
    const command = await commandOn(this.trio.nodes[0], this.trio);
    await command(`ha remove exec:${NAME}`);
    await removeDisk(command, NAME);
  }

  async command(node: LabNode, words: string): Promise<string> {
    return await (await commandOn(node, this.trio))(words);
  }

  async store(node: LabNode, record: ReplicatedDisk): Promise<void> {
    const file = `${this.trio.lab.folder}/record`;
    await Deno.writeFile(file, printDisk(record));
    await this.command(node, `config set ${RECORD} --file '${file}'`);
  }

  /** Waits for more records, and returns the node that has written the last one. */
  async writes(more = 3): Promise<LabNode> {
    const { nodes } = this.trio;
    await this.#ledger.goesOn(BACK_SECONDS, { more, meanwhile: () => this.#retryFailed() });
    return nodes.find(({ name }) => name === this.#ledger.entries().at(-1)?.host) ?? nodes[0];
  }

  /** Starts all hosts, waits until both copies are equal, and checks that they have each record. */
  async recover(): Promise<{ readonly record: ReplicatedDisk; readonly owner: LabNode }> {
    await this.trio.whole();
    await this.writes();
    const what = "both copies are current, and have been compared";
    const record = await untilRecord(this.trio.nodes[0], { name: NAME, what }, (disk) => {
      if (disk.sole !== undefined) return false;
      const isCompared = disk.unverified.length === 0 && disk.comparison?.ended !== null;
      return isCompared && disk.current.filter((node) => node in disk.generations).length === 2;
    });
    const owner = await this.writes();
    this.#ledger.assertWhole();
    for (const { host } of this.trio.nodes) await this.#ledger.assertIn(host, FILE, this.#last);
    return { record, owner };
  }

  async leaveAlone(owner: LabNode, other: LabNode): Promise<void> {
    await other.host.cut();
    await this.untilAlone(owner);
  }

  /** Ruins the only current copy with `script`, and continues as `pentad status` then advises. */
  async loseLastCopy({ owner, other, record }: Scene, script: string): Promise<void> {
    await this.writes();
    const kept = this.#last;
    await this.leaveAlone(owner, other);
    // Any other change of the record may still concern a generation that the image belongs to.
    const metadata = parseMetadata(await owner.host.must(`drbdsetup get-gi ${record.minor}`));
    assert.ok(metadata !== null);
    await untilRecord(owner, { name: NAME, what: "the new generation is recorded" }, (disk) => {
      return disk.generations[owner.name] === metadata.generations[0];
    });
    await this.cutFor(owner, script);
    const last = this.#last;
    await this.trio.whole();
    await this.untilStopped(other, new RegExp(`newest data that is left is on ${other.name}`));
    await assert.rejects(this.command(owner, `disk replace ${NAME} --on ${other.name}`), /neither/);
    await this.#ledger.assertIn(other.host, FILE, kept);
    assert.equal(this.#last, last, "nothing was written meanwhile");
    this.#ledger.forgetAfter(kept);
    await this.command(other, `disk use ${NAME} --on ${other.name} --accept-loss`);
    await this.writes();
    await this.command(other, `disk replace ${NAME} --on ${owner.name}`);
  }

  /** Waits until `pentad status` says why the disk is stopped. */
  async untilStopped(node: LabNode, why: RegExp): Promise<void> {
    await untilRecord(node, { name: NAME, what: "no copy is current" }, (disk) => {
      return disk.current.length === 0;
    });
    const { code, out } = await node.host.run(`${(await this.trio.lab.pentad()).join(" ")} status`);
    assert.match(out, why);
    assert.equal(code, 3);
  }

  get #last(): number {
    return this.#ledger.entries().at(-1)?.number ?? 0;
  }

  /** Cuts a node's power, and runs `script` there at its next boot. */
  async cutFor(node: LabNode, script: string): Promise<void> {
    await node.host.cut();
    await Deno.writeTextFile(`${this.trio.lab.share}/at-boot.${node.name}`, `${script}\n`);
  }

  async untilAlone(node: LabNode): Promise<void> {
    await untilRecord(node, { name: NAME, what: `only ${node.name} is current` }, (disk) => {
      return disk.current.join() === node.name;
    });
    await until(`${node.name} writes`, BACK_SECONDS, async () => await this.writes() === node);
  }

  /** The manager would retry a resource that has failed on every node only after a pause. */
  async #retryFailed(): Promise<void> {
    const node = this.trio.nodes.find(({ host }) => host.pid() !== null);
    const { resources = [], config } = await node?.status() ?? {};
    if (config?.writable !== true) return;
    for (const { id } of resources.filter(({ state }) => state === "error")) {
      await node?.api("PATCH", `/v1/ha/resources/${id}`, { state: "started" });
    }
  }
}
