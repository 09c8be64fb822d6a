/** A unit that keeps writing to its disk, and confirms each write in its log. @module */
import assert from "node:assert/strict";
import type { SnapshotList } from "../../../../mod/base/snapshots/status.ts";
import { promised } from "../../../support/promised.ts";
import type { BootedSite, NodeName } from "../site.ts";

export const INSTALL_OFFICE = `cat > /usr/local/bin/office <<'END'
#!/bin/sh -e
echo begun
while sleep 0.3; do
  order=$(date +%s%N); echo $order >> /srv/office/orders; sync /srv/office/orders
  echo confirmed $order
done
END
chmod +x /usr/local/bin/office
printf '%s\\n' [Service] ExecStart=/usr/local/bin/office > /etc/systemd/system/office.service`;

export class Office {
  readonly site: BootedSite;
  /** The node that runs it. */
  host: NodeName = "nodeA";
  readonly #confirmed = new Set<string>();

  constructor(site: BootedSite) {
    this.site = site;
  }

  /** Waits until the unit runs on this node. */
  async moveTo(node: NodeName): Promise<void> {
    await this.awaitTrue(node, "systemctl is-active office");
    this.host = node;
  }

  /** Waits for a new confirmed write, and fails unless all the earlier ones are there. */
  async expectWrites(): Promise<void> {
    await this.#readLog();
    const { size } = this.#confirmed;
    await this.site.until("it confirms a write", async () => {
      await this.#readLog();
      return this.#confirmed.size > size;
    });

    const found = new Set((await this.site.run(this.host, "cat /srv/office/orders")).split("\n"));
    const lost = [...this.#confirmed.difference(found)];
    promised(lost.length === 0, `every confirmed write is there, but not ${lost.join()}`);
    console.log(`${this.#confirmed.size} confirmed writes are on ${this.host}`);
  }

  async countStarts(): Promise<number> {
    return (await this.#readLog()).filter((line) => line === "begun").length;
  }

  sumFiles(): Promise<string> {
    return this.site.run(this.host, "cat /srv/office/files/* | md5sum");
  }

  list(): Promise<SnapshotList> {
    return this.site.nodes.nodeB.ask("GET", "/v1/services/office/snapshots");
  }

  async awaitSnapshots(count: number): Promise<void> {
    const readNewest = async () => (await this.list()).snapshots.at(-1)?.id ?? 0;
    const goal = await readNewest() + count;
    await this.site.until("more snapshots are taken", async () => await readNewest() >= goal);
  }

  awaitTrue(node: NodeName, script: string): Promise<void> {
    return this.site.until(script, async () => (await this.site.host(node).run(script)).code === 0);
  }

  async expectRefusal(node: NodeName, words: string, reason: RegExp): Promise<void> {
    const { code, out } = await this.site.host(node).run(`pentad ${words} 2>&1`);
    console.log(`${node}# pentad ${words}\n${out}`);
    assert.notEqual(code, 0);
    assert.match(out, reason);
  }

  async #readLog(): Promise<readonly string[]> {
    const lines = (await this.site.run(this.host, "journalctl -t office -o cat")).split("\n");
    for (const [word, order = ""] of lines.map((line) => line.split(" "))) {
      if (word === "confirmed") this.#confirmed.add(order);
    }
    return lines;
  }
}
