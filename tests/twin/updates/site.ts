/** A pair that serves nginx and PostgreSQL under writes, and gets its packages from a folder. @module */
import assert from "node:assert/strict";
import type { StoredOperation } from "../../../mod/operations/journal.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { type Bed, COMMAND_LIMIT_S, findPeer, finishAll, type Node, NODES } from "../bed/bed.ts";
import { Ledger } from "../ledger.ts";
import { judgeLedger, listComplaints } from "../oracle.ts";
import { FACTS } from "../services/all.ts";
import { Side } from "../side.ts";

export const SERVED = ["nginx", "postgresql"] as const;

/** Debian's lists stay, so that the packages in apt's cache can still be installed. */
const USE_REPOSITORY = `rm /etc/dpkg/dpkg.cfg.d/unsafe-io
mkdir -p /given/repository; touch /given/repository/Packages
mv /etc/apt/sources.list /etc/apt/debian.list
echo 'deb [trusted=yes] copy:/given/repository ./' > /etc/apt/sources.list
echo 'APT::Get::List-Cleanup "false";' > /etc/apt/apt.conf.d/50lists; sync -f /`;

export class Site {
  readonly bed: Bed;
  /** The roles when the case began. */
  active: Node = "nodeA";
  standby: Node = "nodeB";
  /** The hosts that have rebooted themselves since, and those that stay off when they do. */
  readonly reboots: Node[] = [];
  readonly unbootable = new Set<Node>();
  readonly #writers;
  readonly #published = new Set<string>();
  #release = 0;

  constructor(bed: Bed) {
    this.bed = bed;
    this.#writers = SERVED.map((service) => {
      const side = Object.assign(new Side(bed, "pair", service), { isProtected: true });
      return { service, side, ledger: new Ledger(side) };
    });
  }

  async open(deb: string): Promise<void> {
    const { bed } = this;
    await bed.open(deb, SERVED);
    for (const { service, ledger } of this.#writers) {
      const options = `${FACTS[service].protectOptions} --address ${bed.address(service)}/24 --yes`;
      await bed.rack.must("nodeA", `pentad protect ${service} ${options}`);
      ledger.start();
    }
    for (const node of NODES) await bed.rack.must(node, USE_REPOSITORY);
  }

  close(): Promise<void> {
    return finishAll([...this.#writers.map(({ ledger }) => ledger.stop()), this.bed.close()]);
  }

  /** Offers the real package under a higher version. `edit` runs among its files. */
  async publish(name: string, edit = ":"): Promise<void> {
    const original = name === "pentad" ? "/given/pentad.deb" : `/var/cache/apt/archives/${name}_*`;
    this.#published.add(name);
    await this.bed.rack.must(
      "plain",
      `dpkg-deb --raw-extract ${original} /root/package; cd /root/package
      sed -i '/^Version/s/$/+${++this.#release}/; /^Depends/s/ (= [^)]*)//g' DEBIAN/control
      hook() { printf '#!/bin/sh\\n%s\\n' "$2" | install /dev/stdin DEBIAN/$1; }
      ${edit}
      cd /given/repository; dpkg-deb -Znone --build /root/package ${name}.deb; rm -r /root/package
      { dpkg-deb --field ${name}.deb; stat --printf 'Filename: %n\\nSize: %s\\n' ${name}.deb
        printf 'SHA256: %.64s\\n\\n' "$(sha256sum ${name}.deb)"; } > ${name}.entry
      cat *.entry > Packages`,
    );
  }

  /** Runs a command of pentad, and boots the hosts that reboot, until no operation is open. */
  async run(command: string, node: Node = this.active): Promise<{ code: number; out: string }> {
    let hasEnded = false;
    const ran = this.bed.rack.run(node, `exec 2>&1; ${command}`).finally(() => hasEnded = true);
    await until(`the end of ${command}`, 4 * COMMAND_LIMIT_S, async () => {
      await this.bootRebooting();
      return hasEnded && await this.readOperation() === null;
    });
    const { code, out } = await ran;
    console.log(`${node}# ${command}\n${out}\n[${code}]`);
    return { code, out };
  }

  /** Expects an exit code of `pentad update`, and returns its output. */
  async update(expected = 0, options = ""): Promise<string> {
    const { code, out } = await this.run(`pentad update --yes ${options}`);
    assert.equal(code, expected, out);
    return out;
  }

  async bootRebooting(): Promise<void> {
    const { bed } = this;
    for (
      const node of NODES.filter((each) => bed.rack.isOn(each) && bed.rack.host(each).hasEnded)
    ) {
      this.reboots.push(node);
      await bed.cutPower(node);
      if (!this.unbootable.has(node)) await bed.boot(node);
    }
  }

  /** Returns the open operation; null if there is none, and undefined if no node answers. */
  async readOperation(): Promise<StoredOperation | null | undefined> {
    const read = <Value>(node: Node, name: string) =>
      this.bed.readApi<Value>(node, `/v1/config/ha/operations/${name}`);
    for (const node of NODES) {
      const index = await read<{ open: string[] }>(node, "index");
      if (index === null) continue;
      return index.open[0] ? await read<StoredOperation>(node, index.open[0]) ?? undefined : null;
    }
    return undefined;
  }

  /** nginx does not flush what it confirms, so one server would lose its last writes too. */
  async cutPower(node: Node): Promise<void> {
    const { ledger } = this.#writers[0] ?? assert.fail();
    const unflushed = ledger.next - 2;
    const { code } = await this.bed.rack.run(node, "mountpoint -q /var/www; sync -f /var/www");
    await this.bed.cutPower(node);
    if (code === 0) ledger.forgetFrom(unflushed);
  }

  /** The version and state of each published package on a host. */
  listInstalled(node: Node): Promise<string> {
    const names = [...this.#published].join(" ");
    return this.bed.rack.must(node, `dpkg-query -W -f '\${Version} \${Status}\\n' ${names}`);
  }

  /** Returns the services to which a write has failed since the last call. */
  takeDisturbed(): string[] {
    return this.#writers.filter(({ ledger }) => ledger.takeErrors().length > 0)
      .map(({ service }) => service);
  }

  /** Expects that both services take writes, on `node` if it is given, and have all confirmed ones. */
  async expectServing(node?: Node): Promise<void> {
    for (const { service, side, ledger } of this.#writers) {
      const row = ledger.next;
      await until(`${service} takes a write`, COMMAND_LIMIT_S / 2, () => ledger.hasReached(row));
      if (node !== undefined) assert.equal(await this.bed.findActive(service), node);
      const acknowledged = [...ledger.acknowledged];
      assert.deepEqual(judgeLedger(service, acknowledged, await side.ask(FACTS[service].list)), []);
    }
  }

  /** How every case ends: equal hosts without pending updates, and a status without a warning. */
  async expectUpdated(): Promise<void> {
    await this.expectServing();
    assert.equal(await this.listInstalled("nodeA"), await this.listInstalled("nodeB"));
    assert.doesNotMatch(
      await this.bed.rack.must("nodeA", "apt-get -s dist-upgrade"),
      /^(Inst|Conf)/m,
    );
    // After several cases with a power cut, a host counts as unsteady for some minutes.
    await until("the status warns of nothing", 3 * COMMAND_LIMIT_S, async () => {
      const status = await this.bed.readStatus("nodeA");
      return SERVED.every((service) => listComplaints(status, service).length === 0);
    });
  }

  async beginCase(): Promise<void> {
    this.active = await this.bed.findActive("postgresql");
    this.standby = findPeer(this.active);
    if (await this.bed.findActive("nginx") !== this.active) await this.moveNginx(this.active);
    await this.expectServing();
    this.reboots.length = 0;
    this.takeDisturbed();
  }

  async moveNginx(node: Node): Promise<void> {
    await this.bed.rack.must(
      node,
      `pentad ha relocate group:nginx ${node} --wait ${COMMAND_LIMIT_S}`,
    );
  }
}
