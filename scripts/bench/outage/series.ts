/** Strikes one cluster several times, and measures each outage at a client. @module */
import { pause } from "../../../mod/host/linux/process/process_tracker.ts";
import {
  type Answer,
  doubleAnswers,
  longestGap,
  lostWrites,
  THROUGH_ADDRESS,
  usersAnswers,
} from "./answers.ts";
import { Client } from "./client/client.ts";
import { type Cluster, eventually } from "./clusters/cluster.ts";
import { killServer, storedNumbers } from "./clusters/postgresql.ts";
import { listUploads } from "./clusters/web.ts";
import type { Host } from "./host.ts";
import type { Cell, Scene } from "./rows.ts";
import type { Site } from "./site.ts";
import type { Round } from "./table.ts";
import type { Turns } from "./turns.ts";

const LIMIT_MS = 120_000;
const READY_LOOK_MS = 1000;
/** Time for what a cluster still does after it has reported that it is ready. */
const SETTLE_MS = 2000;
/** An outage that lasts longer consists mostly of waiting, so other clusters may work meanwhile. */
const ALONE_MAX_MS = 2500;
/** Pacemaker would fence a standby that came back before it had dealt with its loss. */
const OFF_MS = 35_000;
/** The service must answer for this many requests before a fault, and after it. */
const STEADY_REQUESTS = { before: 5, after: 20 };

/** A fault to come. */
export interface Trial {
  readonly cell: Cell;
  /** When it strikes, as a fraction of the cluster's cycle. */
  readonly phase: number;
}

/** A fault that has struck. */
interface Strike {
  readonly at: number;
  /** Resolves with the host that serves afterwards. */
  readonly recovery: Promise<Host>;
  /** Resolves when the command that caused it has ended. */
  readonly command: Promise<unknown>;
}

/** The rounds of one cluster. Closing its site ends whatever a failed round leaves running. */
export class Series {
  readonly #site: Site;
  readonly #cluster: Cluster;
  readonly #turns: Turns;

  constructor(parts: { site: Site; cluster: Cluster; turns: Turns }) {
    this.#site = parts.site;
    this.#cluster = parts.cluster;
    this.#turns = parts.turns;
  }

  /** Forms the cluster, and yields a round for each trial. */
  async *rounds(trials: readonly Trial[]): AsyncGenerator<{ cell: Cell; round: Round }> {
    await this.#turns.shared(async () => {
      await this.#site.open();
      await this.#cluster.form();
    });
    for (const [index, { cell, phase }] of trials.entries()) {
      const { fault, strikesStandby } = cell.scene;
      await this.#serving();
      await pause(SETTLE_MS + phase * (isPlanned(cell.scene) ? 1000 : this.#cluster.cycleMs));
      const active = await this.#serving();
      yield { cell, round: await this.#round(cell.scene, active) };
      if (index < trials.length - 1 && !strikesStandby) await this.#repair(fault, active);
    }
  }

  /** Makes the next round independent of this one. */
  async #repair(fault: Scene["fault"], victim: Host): Promise<void> {
    if (fault === "power cut" || fault === "reboot") {
      await this.#turns.shared(async () => {
        await this.#site.powerOn(victim);
        await this.#cluster.start(victim);
      });
    } else if (fault === "server killed" && this.#cluster.countsCrashes) {
      const from = await this.#serving();
      await this.#turns.shared(() => this.#cluster.move(from));
      await eventually("the service moves", async () => await this.#serving() !== from);
    }
  }

  #serving(): Promise<Host> {
    return eventually("the cluster is ready", () => this.#cluster.serving(), READY_LOOK_MS);
  }

  async #round(scene: Scene, active: Host): Promise<Round> {
    const { fault, service, everyMs, strikesStandby, hosts: kind } = scene;
    const { hasAddress } = this.#cluster;
    await using client = new Client(this.#site.client, {
      service,
      hosts: this.#site.nodes.map(({ name, address }) => ({ name, address })),
      floating: hasAddress ? this.#site.floating : null,
      everyMs,
    });
    const { at, recovery, command } = fault === "power cut"
      ? await this.#strike(scene, client, active)
      : await this.#turns.alone(async () => {
        const strike = await this.#strike(scene, client, active);
        await (kind ? strike.recovery : Promise.race([strike.recovery, pause(ALONE_MAX_MS)]));
        return strike;
      });
    const heir = await recovery;
    await command;
    if (strikesStandby) {
      if (fault === "power cut") await pause(Math.max(0, at + OFF_MS - Date.now()));
      await this.#repair(fault, this.#site.after(active));
      await this.#serving();
    }
    await this.#untilSteady(client, Date.now(), STEADY_REQUESTS.before * everyMs);
    await client.stop();
    const { answers } = client;
    const hasWritten = answers.some(({ written }) => written !== undefined);
    const listStored = service === "postgresql" ? storedNumbers : listUploads;
    return {
      outageMs: longestGap(usersAnswers(answers, hasAddress), at),
      lostWrites: hasWritten ? lostWrites(answers, await listStored(heir)) : 0,
      doubleAnswers: doubleAnswers(answers),
    };
  }

  async #strike(scene: Scene, client: Client, active: Host): Promise<Strike> {
    const { fault, everyMs, strikesStandby } = scene;
    const victim = strikesStandby ? this.#site.after(active) : active;
    client.start();
    await client.next(`${active.name} answers`, LIMIT_MS, ({ source }) => source === active.name);
    await this.#untilSteady(client, Date.now(), STEADY_REQUESTS.before * everyMs);
    const at = Date.now();
    const command = this.#cause(fault, victim);
    if (!isPlanned(scene) || strikesStandby) await command;
    const recovery = this.#recover(scene, client, victim);
    // A command that fails ends the wait; one that succeeds does not.
    return { at, command, recovery: Promise.race([recovery, command.then(() => recovery)]) };
  }

  #cause(fault: Scene["fault"], victim: Host): Promise<void> {
    switch (fault) {
      case "power cut":
        return this.#site.powerCut(victim);
      case "server killed":
        return killServer(victim);
      case "planned move":
        return this.#cluster.move(victim);
      case "reboot":
        return this.#site.shutDown(victim);
    }
  }

  /** A server that was killed may restart in place. Otherwise another host must answer. */
  async #recover({ fault, everyMs }: Scene, client: Client, victim: Host): Promise<Host> {
    const struckAt = Date.now();
    const mayStay = fault === "server killed";
    const isHeir = ({ source, sentAt }: Answer) =>
      source !== THROUGH_ADDRESS && sentAt > struckAt && (mayStay || source !== victim.name);
    const { source, at } = await client.next("the service answers again", LIMIT_MS, isHeir);
    await this.#untilSteady(client, at, STEADY_REQUESTS.after * everyMs);
    return this.#site.node(source) ?? victim;
  }

  async #untilSteady(client: Client, since: number, steadyMs: number): Promise<void> {
    const answerAfter = (time: number) =>
      client.next(
        "a user gets an answer",
        LIMIT_MS,
        (answer) => answer.at > time && usersAnswers([answer], this.#cluster.hasAddress).length > 0,
      );
    const first = await answerAfter(since);
    await answerAfter(first.at + steadyMs);
  }
}

function isPlanned({ fault }: Scene): boolean {
  return fault === "planned move" || fault === "reboot";
}
