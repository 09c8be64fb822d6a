/** A protected service on a bed, whose administrator follows docs/backups.md. @module */
import assert from "node:assert/strict";
import { until } from "../../../scripts/lab/shell.ts";
import { shellBlocks } from "../../support/manual.ts";
import { isSkipped } from "../../support/skip.ts";
import {
  Bed,
  COMMAND_LIMIT_S,
  findMissing,
  findPeer,
  finishAll,
  type Node,
  NODES,
} from "../bed/bed.ts";
import { DISK_MIB } from "../bed/shared_disk.ts";
import { buildPackage } from "../packages.ts";
import { Trial } from "../programs/trial.ts";
import { FACTS, type Service } from "../services.ts";
import { Side } from "../side.ts";

export const PROTECTED = /survives the loss of any one host/;
const MISSING = await findMissing();

export function readBlocks(heading: string): readonly string[] {
  return shellBlocks("backups.md", heading);
}

/** `body` gets the package, and a folder that outlives its beds. */
export function testManual(
  name: string,
  body: (deb: string, folder: string) => Promise<void>,
): void {
  Deno.test({ name, ignore: isSkipped(name, MISSING) }, async () => {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-twin-" });
    try {
      await body(await buildPackage(folder), folder);
    } finally {
      Deno.removeSync(folder, { recursive: true });
    }
  });
}

/** Both nodes have the file server that the manual assumes. */
export async function withBed(
  deb: string,
  services: readonly Service[],
  body: (bed: Bed) => Promise<void>,
): Promise<void> {
  const bed = await Bed.make();
  try {
    await bed.open(deb, services);
    for (const node of NODES) {
      await bed.rack.must(node, "mkdir -p /given/backup; ln -s /given/backup /mnt/; sync -f /");
    }
    await body(bed);
  } catch (error) {
    console.log(await bed.collectEvidence());
    throw error;
  } finally {
    await bed.close();
  }
}

export class Site {
  /** The node that has the service. */
  host: Node = "nodeA";
  readonly bed: Bed;
  readonly #service: Service;
  readonly #side: Side;

  constructor(bed: Bed, service: Service) {
    this.bed = bed;
    this.#service = service;
    this.#side = new Side(bed, "pair", service);
    this.#side.isProtected = true;
  }

  get standby(): Node {
    return findPeer(this.host);
  }

  /** Only the manual's example address and size are replaced. Returns both outputs. */
  async run(block: string | undefined, node = this.host): Promise<string> {
    assert.ok(block, "the manual has this block");
    const script = block.replace("192.0.2.10", this.bed.address(this.#service))
      .replace("--size 1G", `--size ${DISK_MIB}M`);
    const out = await this.bed.rack.must(node, `exec 2>&1\n${script}\nsync -f /`, COMMAND_LIMIT_S);
    console.log(
      `${(performance.now() / 1000).toFixed(0)} s ${node}# ${script.split("\n")[0]}\n${
        out.slice(-600)
      }`,
    );
    return out;
  }

  runOnBoth(block: string | undefined): Promise<void> {
    return finishAll(NODES.map((node) => this.run(block, node)));
  }

  async expectRefusal(command: string, why: RegExp, node = this.host): Promise<void> {
    assert.match(await this.run(`if ${command}; then exit 1; fi`, node), why);
  }

  async protect(): Promise<void> {
    const options = `${FACTS[this.#service].protectOptions} --address 192.0.2.10/24 --yes`;
    assert.match(await this.run(`pentad protect ${this.#service} ${options}`), PROTECTED);
  }

  /** Asks at the service's address, from the client's host. */
  async ask(statement: string): Promise<string> {
    const { isOk, text } = await this.#side.ask(statement);
    assert.ok(isOk, `${statement}: ${text}`);
    return text;
  }

  async write(row: number): Promise<void> {
    await this.ask(FACTS[this.#service].write(row));
  }

  async expectRows(...rows: readonly number[]): Promise<void> {
    const text = await this.ask(FACTS[this.#service].list);
    const found = text.match(this.#service === "nginx" ? /(?<=href=")\d+/g : /\d+/g) ?? [];
    assert.deepEqual(found.map(Number).sort((a, b) => a - b), rows, text);
  }

  async expectProtected(): Promise<void> {
    await new Trial(this.bed, []).expectQuiet(this.host);
    this.host = await this.bed.findActive(this.#service);
  }

  /** Cuts the host's power, and waits for the takeover. */
  async loseHost(): Promise<void> {
    await this.expectProtected();
    await this.bed.cutPower(this.host);
    this.host = this.standby;
    await new Trial(this.bed, []).expectAllOn(this.host);
  }

  async bootStandby(): Promise<void> {
    await this.bed.boot(this.standby);
    await this.expectProtected();
  }

  /** Cuts the power of an unmanaged service's host. Even the proof of its death must start nothing. */
  async loseUnmanagedHost(): Promise<void> {
    await this.bed.cutPower(this.host);
    await until(`${this.host} is proven dead`, COMMAND_LIMIT_S, async () => {
      return (await this.bed.readStatus(this.standby))?.ha.dead.includes(this.host) ?? false;
    });
    const { resources = [] } = await this.bed.readStatus(this.standby) ?? {};
    assert.deepEqual(
      resources.filter(({ node, state }) => node === this.standby && state !== "stopped"),
      [],
    );
    await this.expectDown(this.standby);
  }

  /** Its address and its mounts come back, but not the service. */
  async bootUnmanagedHost(): Promise<void> {
    await this.bed.boot(this.host);
    await until("the address is back", COMMAND_LIMIT_S, async () => {
      const script = `sleep 0.5; ip -o address | grep -qF ' ${this.bed.address(this.#service)}/'`;
      return (await this.bed.rack.run(this.host, script)).code === 0;
    });
    for (const node of NODES) await this.expectDown(node);
  }

  async expectDown(node: Node): Promise<void> {
    const { out } = await this.bed.rack.run(node, `pidof ${FACTS[this.#service].program}`);
    assert.equal(out.trim(), "", `it runs on ${node}`);
  }
}
