/**
 * A pair on the twin's hosts that protects a whole server with nginx. Its DRBD is a stand-in, and all
 * hosts share this machine's clock, so their journals date the phases of an outage.
 *
 * @module
 */
import { serverUnit } from "../../../mod/base/server/boot.ts";
import { MOUNTS_FOLDER } from "../../../mod/base/requirements/places.ts";
import { pause } from "../../../mod/host/linux/process/process_tracker.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { type Bed, findPeer, type Node, NODES } from "../../../tests/twin/bed/bed.ts";
import { openBed, PROTECT, SHRINK } from "../../../tests/twin/servers/office.ts";
import { longestGap, lostWrites } from "./answers.ts";
import { Client } from "./client/client.ts";
import { eventually } from "./clusters/cluster.ts";
import { SITE, UPLOADS } from "./clusters/web.ts";

const INSTALL = `${SHRINK}
echo '${SITE}' > /etc/nginx/sites-available/default; install -d -o www-data ${UPLOADS}
systemctl -q enable nginx; systemctl restart nginx`;
const STORED_UPLOADS = `${MOUNTS_FOLDER}/office/rootfs${UPLOADS}`;
const EVERY_MS = 50;
const HEARTBEAT_MS = 1000;
const LIMIT_MS = 180_000;

export type ServerFault = "planned move" | "power cut";

/** The phases of one outage, in milliseconds. */
export interface ServerRound {
  readonly outageMs: number;
  /** From the fault until the other host begins to start the server's disk. */
  readonly startMs: number;
  /** From the end of the old container, or from the power cut, until the server's systemd starts. */
  readonly pauseMs: number;
  /** From then until the client is served. */
  readonly bootMs: number;
  readonly lostWrites: number;
}

/** The caller must close it. */
export class ServerPair {
  readonly bed: Bed;

  private constructor(bed: Bed) {
    this.bed = bed;
  }

  /** Forms the pair from the package `deb`. */
  static async open(deb: string): Promise<ServerPair> {
    return new ServerPair(await openBed(deb, { install: INSTALL }));
  }

  async protect(): Promise<void> {
    await this.bed.shell("nodeA", `${PROTECT}; chattr +DS ${STORED_UPLOADS}`);
  }

  /** Causes the fault at `phase`, a fraction of the interval between heartbeats. */
  async measure(fault: ServerFault, phase: number): Promise<ServerRound> {
    const { rack } = this.bed;
    const active = await this.#findActive();
    const heir = findPeer(active);
    await using client = new Client(rack.enterNetwork("client"), {
      service: "web",
      hosts: [],
      floating: rack.address("plain"),
      everyMs: EVERY_MS,
    });
    client.start();
    await client.next("the server answers", LIMIT_MS, () => true);
    await pause(phase * HEARTBEAT_MS);

    const struckAt = Date.now();
    if (fault === "power cut") await this.bed.cutPower(active);
    else await rack.must(active, `pentad ha relocate group:office ${heir}`);
    await eventually("the server moves", () => this.#runsOn(heir), HEARTBEAT_MS);
    const bootedAt = await eventually("the server boots", () => this.#readBootTime());
    const served = await client.next("it answers again", LIMIT_MS, ({ at }) => at > bootedAt);
    await client.stop();

    const startedAt = await this.#readJournal(
      fault === "power cut" ? [heir] : NODES,
      "disk-office=request_start",
    );
    const endedAt = fault === "power cut"
      ? struckAt
      : await this.#readJournal([active], `${serverUnit("office")}: Deactivated`);
    const stored = (await rack.must(heir, `ls -f ${STORED_UPLOADS}`)).split("\n").map(Number);
    return {
      outageMs: longestGap(client.answers, struckAt),
      startMs: startedAt - struckAt,
      pauseMs: bootedAt - endedAt,
      bootMs: served.at - bootedAt,
      lostWrites: lostWrites(client.answers, new Set(stored)),
    };
  }

  close(): Promise<void> {
    return this.bed.close();
  }

  /** Switches on what is off, and waits until the server is protected. */
  async #findActive(): Promise<Node> {
    for (const node of NODES) if (!this.bed.rack.isOn(node)) await this.bed.boot(node);
    return await eventually("the server is protected", async () => {
      const statuses = await Promise.all(NODES.map((node) => this.bed.readStatus(node)));
      if (!statuses.every((status) => status?.protection?.protected === true)) return null;
      for (const node of NODES) if (await this.#runsOn(node)) return node;
      return null;
    }, HEARTBEAT_MS);
  }

  async #runsOn(host: Node): Promise<boolean> {
    const status = await this.bed.readApi<StatusDocument>(host, "/v1/status");
    const server = status?.resources.find(({ id }) => id.startsWith("server:"));
    return server?.state === "started" && server.node === host;
  }

  async #readBootTime(): Promise<number> {
    const show = "ssh plain systemctl show --value --timestamp=us+utc -p UserspaceTimestamp";
    const [, day, time] = (await this.bed.rack.must("client", show)).split(" ");
    return Date.parse(`${day}T${time}Z`);
  }

  /** Returns when one of these hosts last logged this text. */
  async #readJournal(hosts: readonly Node[], text: string): Promise<number> {
    const script = `journalctl -b -o short-unix | grep -F '${text}' | tail -n 1`;
    const lines = await Promise.all(hosts.map((host) => this.bed.rack.must(host, script)));
    const times = lines.filter((line) => line !== "").map((line) => 1000 * parseFloat(line));
    if (times.length === 0) throw new Error(`No host has logged "${text}"`);
    return Math.max(...times);
  }
}
