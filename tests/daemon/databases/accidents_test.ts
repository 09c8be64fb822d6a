/**
 * An administrator's accidents with PostgreSQL, MariaDB and Redis in a cluster of daemons, while
 * clients write numbered records. Each accident hits all three on one host, and leaves the data on
 * the other host alone. Afterwards the writers have every confirmed record, or `status` names the
 * copy that does.
 *
 * PENTAD_TEST_ACCIDENTS is the number of rounds, and PENTAD_SEED repeats a run.
 */
import assert from "node:assert/strict";
import { Prng } from "../../../mod/base/prng.ts";
import { testSeed } from "../../support/seed.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { SshHosts } from "../../support/ssh_hosts.ts";
import { Administrator, type Situation, untilEach } from "./administrator.ts";
import { Damage } from "./damage.ts";
import { databases, hostsMissing, LIMIT_MS, nameOf, PROFILE, Shop } from "./shop.ts";

const ROUNDS = Number(Deno.env.get("PENTAD_TEST_ACCIDENTS") ?? 4);
const ACCIDENTS = [
  "is emptied",
  "is restored",
  "has a full disk",
  "is old, and that is undone",
  "has the configuration restored",
  "loses power during recovery",
  "loses power while it catches up",
] as const;
type Accident = typeof ACCIDENTS[number];
type Host = 0 | 1;

/** How the power fails and returns around an accident. */
interface Outage {
  readonly victim: Host;
  readonly other: Host;
  /** True if the other host loses power too. */
  readonly isTotal: boolean;
  /** The host that returns first. */
  readonly first: Host;
  /** True if pentad has to act before the second host returns. */
  readonly isAlone: boolean;
}

class AccidentRun {
  readonly #administrators: readonly Administrator[];
  readonly #off = new Set<Host>();
  /** The accidents that are yet to happen before any happens again. */
  #left: Accident[] = [];
  /** What has happened in this round. */
  #story: string[] = [];
  /** What each database was like before this round. */
  readonly #before = new Map<string, Situation>();

  constructor(readonly shop: Shop, readonly random: Prng) {
    this.#administrators = databases.map((each) => new Administrator(shop, each));
  }

  async begin(): Promise<void> {
    const { shop } = this;
    await shop.cluster.form(PROFILE);
    for (const database of databases) await shop.add(database);
    shop.load();
    await this.#repair();
    await this.#backUpConfiguration();
  }

  /** Lets one accident happen, and prints it first, so that a failure shows it too. */
  async round(number: number): Promise<void> {
    const { random } = this;
    if (this.#left.length === 0) this.#left = [...ACCIDENTS];
    const [accident] = this.#left.splice(random.between(0, this.#left.length - 1), 1);
    assert.ok(accident !== undefined);
    const [victim, other] = random.chance(0.5) ? [0, 1] as const : [1, 0] as const;
    const isTotal = random.chance(0.5);
    const first = isTotal && random.chance(0.5) ? other : victim;
    const outage = { victim, other, isTotal, first, isAlone: isTotal && random.chance(0.5) };
    console.log(`${number}: ${nameOf(victim)} ${accident}`);
    const began = performance.now();
    this.#story = [];
    await this.#happen(accident, outage);
    await this.#repair();
    const seconds = Math.round((performance.now() - began) / 1000);
    console.log(`   ${this.story}; ${seconds} s`);
    for (const { database: { name }, kept, remedies } of this.#administrators) {
      const role = this.#before.get(name)?.writer === nameOf(victim) ? "writer" : "follower";
      console.log(`   ${name} (${role}): ${[...remedies, `${kept} records kept`].join("; ")}`);
    }
    if (random.chance(0.3)) await this.#backUpConfiguration();
  }

  get story(): string {
    return this.#story.join(", ");
  }

  async #happen(accident: Accident, outage: Outage): Promise<void> {
    if (accident === "is restored") await this.#backUp(outage);
    await untilEach(this.shop, "it is protected", (situation, { name }) => {
      this.#before.set(name, situation);
      return situation.isProtected;
    });
    for (const each of this.#administrators) each.expect();
    switch (accident) {
      case "is emptied":
        return await this.#loseData(outage, "empty");
      case "is restored":
        return await this.#loseData(outage, "restore");
      case "has a full disk":
        return await this.#fillDisks(outage);
      case "is old, and that is undone":
        return await this.#undo(outage);
      case "has the configuration restored":
        return await this.#restoreConfiguration(outage);
      case "loses power during recovery":
        return await this.#interruptRecovery(outage);
      case "loses power while it catches up":
        return await this.#interruptCatchingUp(outage);
    }
  }

  /** Takes snapshots on the victim, and waits until the other host has more than they do. */
  async #backUp({ victim, other }: Outage): Promise<void> {
    const { shop } = this;
    await new Damage(shop, victim).backUp();
    await shop.untilWritten();
    const seen = new Set<string>();
    await untilEach(shop, "it has a newer marker", async (_, { marker }) => {
      return marker === null ||
        seen.add(await shop.on(2, marker, shop.hosts.address(other))).size > 1;
    });
  }

  async #loseData(outage: Outage, how: "empty" | "restore"): Promise<void> {
    // Then the damaged copy is the only current one, and the records are on an old one.
    const isOtherOld = outage.isTotal && this.random.chance(0.4);
    if (isOtherOld) await this.#makeOld(outage.other);
    // An emptied copy never passes for a current one, so it must not stop one that is.
    if (isOtherOld || how === "restore") {
      for (const each of this.#administrators) each.mayFallBackOn(nameOf(outage.other));
    }
    await this.#cutFor(outage);
    await new Damage(this.shop, outage.victim)[how]();
    await this.#return(outage);
  }

  async #fillDisks(outage: Outage): Promise<void> {
    const damage = new Damage(this.shop, outage.victim);
    await damage.fillDisks();
    const isFaulty = ({ warnings }: Situation) =>
      warnings.some(({ what }) => what.includes(`${nameOf(outage.victim)} cannot run`));
    await untilEach(this.shop, "status reports it", isFaulty);
    await this.#cutFor(outage);
    await this.#return(outage);
    await this.#untilActed(outage.isTotal ? [0, 1] : [outage.victim]);
    await damage.freeDisks();
  }

  async #undo(outage: Outage): Promise<void> {
    const { shop } = this;
    const { victim, other } = outage;
    await this.#makeOld(victim);
    for (const { name } of databases) {
      const history = await shop.third.run("config", "history", `ha/databases/${name}`);
      const change = history.split("\n").find((line) =>
        /stopped following|is the writer/.test(line)
      );
      const { stderr } = await shop.third.cli("config", "undo", change?.split("\t")[0] ?? history);
      assert.match(stderr, /database use[^]*config\.cannot-undo/);
    }
    await this.#cut(other);
    await this.#on(victim);
    await this.#confirmDead(other);
    await untilEach(shop, "the old copy is refused", ({ isStopped }) => isStopped);
    await this.#on(other);
  }

  /** All nodes lose their state, and the victim begins a new cluster from an older backup. */
  async #restoreConfiguration({ victim, other }: Outage): Promise<void> {
    const { shop } = this;
    const restored = shop.cluster.node(victim);
    if (this.random.chance(0.5)) await this.#makeOld(victim);
    await this.#cut(victim, other);
    await shop.third.powerCut();
    for (const { folder } of shop.cluster.nodes) {
      await Deno.remove(`${folder}/state`, { recursive: true });
    }
    await Promise.all([this.#on(victim, other), shop.third.start()]);
    await restored.run("config", "restore", this.#backup, "--yes");
    await restored.until("it writes", ({ config }) => config.writable, LIMIT_MS);
    for (const node of [shop.third, shop.cluster.node(other)]) {
      await node.run("join", "--ticket", await restored.run("join", "ticket", "new"));
      await node.until(
        "it votes",
        ({ config, nodes }) => config.writable && nodes.find(({ self }) => self)?.role === "voter",
        LIMIT_MS,
      );
    }
    await untilEach(shop, "both can be compared", ({ answering }) => answering.length === 2);
  }

  async #interruptRecovery(outage: Outage): Promise<void> {
    await this.#addBallast();
    await this.#cutFor(outage);
    await this.#interrupt("recovers", outage.victim, () => this.#on(...this.#off));
    await this.#cut(outage.victim);
    await this.#on(outage.victim);
  }

  async #interruptCatchingUp(outage: Outage): Promise<void> {
    await this.#makeOld(outage.victim);
    await this.#addBallast();
    await this.#interrupt("catchesUp", outage.victim, () => this.#on(outage.victim));
    await this.#cutFor(outage);
    await this.#return(outage);
  }

  async #interrupt(work: "recovers" | "catchesUp", at: Host, start: () => Promise<void>) {
    await Promise.all([new Damage(this.shop, at).suspendWhile(work), start()]);
  }

  async #addBallast(): Promise<void> {
    const { shop } = this;
    for (const each of databases) await shop.on(2, each.ballast, shop.addressOf(each));
  }

  /** Cuts the power of a host, and waits until the other has confirmed records without it. */
  async #makeOld(at: Host): Promise<void> {
    const { shop } = this;
    const other = nameOf(1 - at);
    await this.#cut(at);
    await this.#confirmDead(at);
    const counts = new Map<string, number>();
    await untilEach(shop, `${other} goes on alone`, ({ writer, current }, database) => {
      if (writer !== other || current.join() !== other) return false;
      const count = shop.written(database).length;
      if (!counts.has(database.name)) counts.set(database.name, count);
      // Redis confirms nothing without a follower.
      return database.marker !== null || count > (counts.get(database.name) ?? 0) + 1;
    });
  }

  /** The victim goes first, or it could confirm records that the other host lacks. */
  async #cutFor({ victim, other, isTotal }: Outage): Promise<void> {
    await this.#cut(victim, ...isTotal ? [other] : []);
  }

  async #return({ first, isAlone }: Outage): Promise<void> {
    if (isAlone) {
      await this.#on(first);
      await this.#confirmDead(first === 0 ? 1 : 0);
      await this.#untilActed([0, 1]);
    }
    await this.#on(...new Set([first, ...this.#off]));
  }

  /** Waits until the databases whose writer was on these hosts have a new one, or have stopped. */
  async #untilActed(hosts: readonly Host[]): Promise<void> {
    await untilEach(this.shop, "it starts or stops", (now, { name }) => {
      const before = this.#before.get(name);
      if (!hosts.some((at) => nameOf(at) === before?.writer)) return true;
      const isUp = now.writer !== null && ![...this.#off].map(nameOf).includes(now.writer);
      return now.isStopped || (isUp && now.generation > (before?.generation ?? 0));
    });
  }

  async #cut(...hosts: readonly Host[]): Promise<void> {
    const running = hosts.filter((at) => !this.#off.has(at));
    await Promise.all(running.map((at) => this.shop.power[at].cut()));
    for (const at of running) this.#off.add(at);
    this.#story.push(`${running.map(nameOf).join(" and ")} off`);
  }

  async #on(...hosts: readonly Host[]): Promise<void> {
    const dead = hosts.filter((at) => this.#off.delete(at));
    await Promise.all(dead.map((at) => this.shop.power[at].on()));
    this.#story.push(`${dead.map(nameOf).join(" and ")} on`);
  }

  /** Spares the wait for the proof of death. */
  async #confirmDead(at: Host): Promise<void> {
    const { third } = this.shop;
    await third.until(
      `${nameOf(at)} is down`,
      ({ quorate, config, nodes }) =>
        quorate && config.writable &&
        nodes.every(({ name, state }) => (name === nameOf(at)) !== (state === "online")),
      LIMIT_MS,
    );
    await third.run("node", "confirm-dead", nameOf(at), "--yes");
  }

  async #repair(): Promise<void> {
    const { shop } = this;
    await shop.third.until(
      "all are online",
      ({ nodes }) => nodes.length === 3 && nodes.every(({ state }) => state === "online"),
      LIMIT_MS,
    );
    await untilEach(shop, "it is protected again", async (situation, database) => {
      return await this.#administrators[databases.indexOf(database)]?.tend(situation) ?? false;
    });
    for (const each of this.#administrators) await each.check();
  }

  get #backup(): string {
    return `${this.shop.cluster.folder}/backup.db`;
  }

  async #backUpConfiguration(): Promise<void> {
    await this.shop.third.run("config", "backup", `${this.#backup}.new`);
    await Deno.rename(`${this.#backup}.new`, this.#backup);
  }
}

Deno.test("no accident with a database loses a confirmed record that a copy still has", {
  ignore: isSkipped(
    "accidents with databases",
    hostsMissing ?? programsMissing("mariadb-backup"),
  ),
}, async () => {
  const seed = testSeed();
  console.log(`${ROUNDS} accidents, PENTAD_SEED=${seed}`);
  const shop = new Shop(await SshHosts.make(3));
  const run = new AccidentRun(shop, new Prng(seed));
  try {
    await run.begin();
    for (let round = 1; round <= ROUNDS; round++) await run.round(round);
  } catch (error) {
    console.log(`${error}\n${run.story}\n${await shop.describe()}`);
    throw error;
  } finally {
    await shop.close();
  }
});
