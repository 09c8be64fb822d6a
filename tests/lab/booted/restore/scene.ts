/** A protected server with snapshots on a booted site, and the steps of which its stories consist. @module */
import assert from "node:assert/strict";
import type { Snapshot } from "../../../../mod/base/snapshots/catalog.ts";
import { locateSummary, parseSummary } from "../../../../mod/base/snapshots/summary.ts";
import { infoAt } from "../../../../mod/host/linux/fs/files.ts";
import { Source } from "../servers/source.ts";
import { command, log } from "../servers/steps.ts";
import { type BootedSite, NODE_NAMES, type NodeName } from "../site.ts";
import { Clerks } from "./clerks.ts";
import { DISK_SIZE, FILL, installOffice } from "./office.ts";

const FILES = "ocf:office-files";
/** So many writes to each store precede and follow a snapshot. */
const WRITES = 5;

export class Scene {
  readonly site: BootedSite;
  readonly office: Source;
  readonly clerks: Clerks;

  private constructor(site: BootedSite) {
    this.site = site;
    this.office = new Source(site.lab, "office");
    this.clerks = new Clerks(this.office);
  }

  /** Protects the server and fills its disk, unless a kept site has it already. */
  static async open(site: BootedSite): Promise<Scene> {
    const scene = new Scene(site);
    const { office } = scene;
    const isNew = infoAt(office.host.disk) === null;
    await Promise.all([site.protect([]), isNew && installOffice(office)]);
    if (isNew) await office.admit(site.host("nodeA"));

    if ((await site.nodes.nodeA.mustStatus()).resources.length === 0) {
      await office.reset();
      await office.expectServing("source");
      const options = `--source root@office --size ${DISK_SIZE} --waive trial --yes`;
      await command(site, "nodeA", `pentad protect server:office ${options}`);
      await office.host.cut();
      await office.run(FILL);
      log(
        `size, free and used: ${await office.run("df -h --output=size,avail,pcent / | tail -1")}`,
      );
    }
    return scene;
  }

  /** A node that is on. */
  get node(): NodeName {
    return NODE_NAMES.find((name) => this.site.host(name).pid() !== null) ?? assert.fail();
  }

  /** Waits until a node that is on has the server's disk mounted, and returns that. */
  async findHolder(): Promise<NodeName> {
    let holder: NodeName | undefined;
    await this.site.until("the disk is mounted", async () => {
      const { resources = [] } = await this.site.nodes[this.node].status() ?? {};
      const files = resources.find(({ id, state }) => id === FILES && state === "started");
      holder = NODE_NAMES.find((name) =>
        name === files?.node && this.site.host(name).pid() !== null
      );
      return holder !== undefined;
    });
    return holder ?? assert.fail();
  }

  /** Lets an hour last half a minute until pentad has taken a snapshot, with writes on both sides of it. */
  awaitHourlySnapshot(): Promise<Snapshot> {
    const { site, clerks, node } = this;
    return clerks.writeDuring(async () => {
      await clerks.untilConfirmed(WRITES);
      const since = Date.now();
      const findNewest = async () =>
        (await this.listSnapshots()).findLast(({ origin, takenAt }) =>
          origin === "schedule" && takenAt > since
        );

      await command(site, node, "pentad snapshot set office --every 30s");
      await site.until("pentad takes a snapshot", async () => await findNewest() !== undefined);
      await command(site, node, "pentad snapshot set office --every 1h");
      await clerks.untilConfirmed(WRITES);
      return await findNewest() ?? assert.fail();
    });
  }

  async listSnapshots(): Promise<readonly Snapshot[]> {
    const text = await this.site.run(this.node, `cat /etc/pve/${locateSummary("office")}`);
    return parseSummary(text)?.snapshots ?? [];
  }
}
