/**
 * A pair on the twin's hosts that protects a whole machine: a server or a guest. Its DRBD is a
 * stand-in, and all hosts share this machine's clock, so their journals date the phases of an outage.
 *
 * @module
 */
import { pause } from "../../../../mod/host/linux/process/process_tracker.ts";
import type { StatusDocument } from "../../../../mod/node/view.ts";
import { type Bed, findPeer, type Node, NODES } from "../../../../tests/twin/bed/bed.ts";
import { type Answer, longestGap } from "../answers.ts";
import { Client } from "../client/client.ts";
import type { Order } from "../client/client_main.ts";
import { eventually } from "../clusters/cluster.ts";

const HEARTBEAT_MS = 1000;
const LIMIT_MS = 180_000;

export type MachineFault = "planned move" | "power cut";

/** The phases of one outage, in milliseconds. */
export interface MachineRound {
  readonly outageMs: number;
  /** From the fault until the other host is told to start the machine, or its disk. */
  readonly startMs: number;
  /** From the end of the old instance, or from the power cut, until the machine's own boot begins. */
  readonly pauseMs: number;
  /** From then until the client is served. */
  readonly bootMs: number;
  readonly lostWrites: number;
}

/** The caller must close it. */
export abstract class MachinePair {
  readonly bed: Bed;
  protected abstract readonly resource: string;
  /** What the daemon logs when it decides on the first start of a takeover. */
  protected abstract readonly startLine: string;
  protected abstract readonly order: Order;

  protected constructor(bed: Bed) {
    this.bed = bed;
  }

  abstract protect(): Promise<void>;
  /** Returns when the machine's own boot began on this host. */
  protected abstract readBootTime(host: Node): Promise<number>;
  protected abstract countLostWrites(answers: readonly Answer[], host: Node): Promise<number>;
  /** Returns when the instance on this host ended, after a planned move. */
  protected abstract readEndTime(host: Node): Promise<number>;

  /** Causes the fault at `phase`, a fraction of the interval between heartbeats. */
  async measure(fault: MachineFault, phase: number): Promise<MachineRound> {
    const { rack } = this.bed;
    const active = await this.#findActive();
    const heir = findPeer(active);
    await using client = new Client(rack.enterNetwork("client"), this.order);
    client.start();
    await client.next("the machine answers", LIMIT_MS, () => true);
    await pause(phase * HEARTBEAT_MS);

    const isCut = fault === "power cut";
    const struckAt = Date.now();
    if (isCut) await this.bed.cutPower(active);
    else await rack.must(active, `pentad ha relocate ${this.resource} ${heir}`);
    await eventually("the machine moves", () => this.#runsOn(heir), HEARTBEAT_MS);
    const bootedAt = await eventually("the machine boots", () => this.readBootTime(heir));
    const served = await client.next("it answers again", LIMIT_MS, ({ at }) => at > bootedAt);
    await client.stop();

    const startedAt = await this.readJournal(isCut ? [heir] : NODES, this.startLine);
    const endedAt = isCut ? struckAt : await this.readEndTime(active);
    return {
      outageMs: longestGap(client.answers, struckAt),
      startMs: startedAt - struckAt,
      pauseMs: bootedAt - endedAt,
      bootMs: served.at - bootedAt,
      lostWrites: await this.countLostWrites(client.answers, heir),
    };
  }

  close(): Promise<void> {
    return this.bed.close();
  }

  /** Returns when one of these hosts last logged this text. */
  protected async readJournal(hosts: readonly Node[], text: string): Promise<number> {
    const script = `journalctl -b -o short-unix | grep -F '${text}' | tail -n 1`;
    const lines = await Promise.all(hosts.map((host) => this.bed.rack.must(host, script)));
    const times = lines.filter((line) => line !== "").map((line) => 1000 * parseFloat(line));
    if (times.length === 0) throw new Error(`No host has logged "${text}"`);
    return Math.max(...times);
  }

  /** Switches on what is off, and waits until the machine is protected. */
  async #findActive(): Promise<Node> {
    for (const node of NODES) if (!this.bed.rack.isOn(node)) await this.bed.boot(node);
    return await eventually("the machine is protected", async () => {
      const statuses = await Promise.all(NODES.map((node) => this.bed.readStatus(node)));
      if (!statuses.every((status) => status?.protection?.protected === true)) return null;
      for (const node of NODES) if (await this.#runsOn(node)) return node;
      return null;
    }, HEARTBEAT_MS);
  }

  async #runsOn(host: Node): Promise<boolean> {
    const status = await this.bed.readApi<StatusDocument>(host, "/v1/status");
    const machine = status?.resources.find(({ id }) => /^(server|vm):/.test(id));
    return machine?.state === "started" && machine.node === host;
  }
}
