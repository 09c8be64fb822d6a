/** Sets up programs on both sides of a bed, protects them, and compares what their clients see. @module */
import assert from "node:assert/strict";
import { until } from "../../../scripts/lab/shell.ts";
import { type Bed, COMMAND_LIMIT_S, finishAll, type Node, NODES } from "../bed/bed.ts";
import { DISK_MIB } from "../bed/shared_disk.ts";
import { SERVICES } from "../services.ts";
import { ALICE, type Program } from "./programs.ts";

const SIDES = ["plain", "pair"] as const;

export class Trial {
  readonly bed: Bed;
  readonly programs: readonly Program[];

  constructor(bed: Bed, programs: readonly Program[]) {
    this.bed = bed;
    this.programs = programs;
  }

  async setUp(): Promise<void> {
    await finishAll([...NODES, "plain"].map(async (host) => {
      await this.bed.rack.must(host, ALICE);
      for (const program of this.programs) {
        const { everywhere = "", setUp, units } = program;
        const own = `${setUp}\nsystemctl -q --no-reload add-wants multi-user.target ${units}`;
        const script = `${everywhere}\n${host === "nodeB" ? "" : own}`;
        await this.bed.rack.must(
          host,
          this.#address(script, program, host === "plain" ? host : "pair"),
        );
      }
      if (host === "nodeB") return;
      const units = this.programs.map((each) => each.units).join(" ");
      await this.bed.rack.must(host, `systemctl daemon-reload; systemctl start ${units}`);
    }));
  }

  /** Returns what the command has printed. The size is that of the bed's disks. */
  protect(program: Program): Promise<string> {
    const script =
      `pentad protect ${program.words} --address $SERVER --size ${DISK_MIB}M --yes 2>&1`;
    return this.bed.rack.must("nodeA", this.#address(script, program, "pair"));
  }

  async write(program: Program): Promise<void> {
    for (const side of SIDES) {
      await this.bed.rack.must(
        "client",
        this.#address(program.write, program, side),
        COMMAND_LIMIT_S,
      );
    }
  }

  /** A server may take a moment to open its port, or to deliver. */
  async expectSame(program: Program): Promise<void> {
    const answers = [];
    for (const side of SIDES) {
      let last = { out: "", err: "" };
      await until(
        `${program.name} answers on the side "${side}"`,
        COMMAND_LIMIT_S / 4,
        async () => {
          last = await this.bed.rack.run("client", this.#address(program.read, program, side), 30);
          return program.shows.test(last.out);
        },
      ).catch((error) => assert.fail(`${error}: ${last.out}${last.err}`));
      answers.push(last.out);
    }
    assert.equal(answers[1], answers[0], program.name);
  }

  /** Waits until `node` calls all services protected, and warns of nothing. */
  async expectQuiet(node: Node): Promise<void> {
    let said: unknown;
    await until("the status is quiet", COMMAND_LIMIT_S, async () => {
      const { protection, advice = [] } = await this.bed.readStatus(node) ?? {};
      said = [protection, advice];
      return protection?.protected === true && advice.every(({ grade }) => grade === "note");
    }).catch((error) => assert.fail(`${error}: ${JSON.stringify(said, null, 1)}`));
  }

  /** Waits for a warning, and returns its remedy. */
  async expectWarning(node: Node, subject: RegExp): Promise<string> {
    let fix: string | undefined;
    await until(`the status warns of ${subject}`, COMMAND_LIMIT_S / 2, async () => {
      const { advice = [] } = await this.bed.readStatus(node) ?? {};
      fix = advice.find(({ grade, what }) => grade !== "note" && subject.test(what))?.fix;
      return fix !== undefined;
    });
    return fix ?? "";
  }

  /** Waits until a script succeeds. */
  async expectTrue(host: string, script: string): Promise<void> {
    await until(`${host}# ${script}`, COMMAND_LIMIT_S / 2, async () => {
      return (await this.bed.rack.run(host, `sleep 0.5; ${script}`, 30)).code === 0;
    });
  }

  async expectAllOn(host: Node): Promise<void> {
    await until(`${host} runs everything`, COMMAND_LIMIT_S, async () => {
      const resources = (await this.bed.readStatus(host))?.resources;
      return resources?.every(({ state, node }) => state === "started" && node === host) ?? false;
    });
  }

  findAddress(name: string): string {
    return this.bed.rack.spareAddress(
      SERVICES.length + this.programs.findIndex((each) => each.name === name),
    );
  }

  #address(script: string, { name }: Program, side: typeof SIDES[number]): string {
    const server = side === "plain" ? this.bed.rack.address(side) : this.findAddress(name);
    return `SIDE=${side} SERVER=${server}\n${script}`;
  }
}
