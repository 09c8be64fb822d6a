/** Uses a machine's services with their real clients, before and after whatever happens to it. @module */
import assert from "node:assert/strict";
import { type Bed, COMMAND_LIMIT_S, finishAll } from "../../bed/bed.ts";
import { poll } from "../../twin.ts";
import { expectServing, overSsh } from "../office.ts";
import { command, expectProtected, loseHost } from "../steps.ts";
import type { OfficeService } from "./services.ts";

export const PROTECT = "pentad protect server:office --source root@plain --size 3G --yes";
export const ADD_USER = "useradd -ms /bin/bash bob; echo bob:secret | chpasswd";
export const ADD_TUN = "mkdir /dev/net; mknod -m 666 /dev/net/tun c 10 200";
const CLIENT_LIMIT_S = 30;

export class OfficeClients {
  readonly #services: [string, OfficeService][];
  readonly #marks: string[] = [];
  readonly #answers = new Map<string, string>();

  constructor(services: Readonly<Record<string, OfficeService>>) {
    this.#services = Object.entries(services);
  }

  /** Sets the services up on whatever has the address. */
  async install(bed: Bed): Promise<void> {
    for (const [, { install }] of this.#services) {
      await bed.shell("client", overSsh("plain", withVariables(bed, install)));
    }
  }

  /** Each service must first answer exactly as it did last time, and then store a further word. */
  async visit(bed: Bed, mark: string): Promise<void> {
    this.#marks.push(mark);
    await finishAll(this.#services.map(async ([name, service]) => {
      try {
        const answer = await this.#visitOne(bed, service, this.#answers.get(name));
        this.#answers.set(name, answer);
        console.log(`${name}: ${answer.replace(/\s+/g, " ")}`);
      } catch (error) {
        console.log(`${name} FAILS: ${error}`);
        throw error;
      }
    }));
  }

  async #visitOne(bed: Bed, { read, write }: OfficeService, former?: string): Promise<string> {
    if (former !== undefined) assert.equal(await ask(bed, read), former);
    if (write === undefined) return former ?? await ask(bed, read);

    await ask(bed, `MARK=${this.#marks.at(-1)}; ${write}`);
    const answer = await ask(bed, read);
    for (const mark of this.#marks) assert.ok(answer.includes(mark), `no ${mark} in: ${answer}`);
    return answer;
  }
}

/** Moves the server from nodeA to nodeB. */
export async function moveServer(bed: Bed): Promise<void> {
  await command(bed, "nodeA", "pentad ha migrate group:office nodeB");
  await bed.expectAllOn("nodeB");
  await expectServing(bed, "server");
}

/** Cuts the power of nodeB. Several services confirm a write without a flush, on any machine. */
export async function cutAfterFlush(bed: Bed): Promise<void> {
  await expectProtected(bed, "nodeB");
  await bed.shell("nodeB", "sync -f /var/lib/pentad-services/office");
  await loseHost(bed, "nodeB");
}

/** Returns a client's first answer. It cannot connect until its service has started. */
async function ask(bed: Bed, script: string): Promise<string> {
  let answer = "";
  const [failure] = await poll(COMMAND_LIMIT_S / 2, async () => {
    const { code, out, err } = await bed.rack.run(
      "client",
      withVariables(bed, script),
      CLIENT_LIMIT_S,
    );
    answer = out;
    return code === 0 ? [] : [`${script}\nexit ${code}: ${out}${err}`];
  });
  return failure === undefined ? answer : assert.fail(failure);
}

function withVariables({ rack }: Bed, script: string): string {
  return `cd /root; SERVER=${rack.address("plain")}; NET=\${SERVER%.*}\n${script}`;
}
