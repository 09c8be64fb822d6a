/** Replaces the data of a MariaDB follower with a copy of the writer's, at both ends. @module */
import type { Millis } from "../../../base/time.ts";
import { dataFolder } from "../../../ha/mod.ts";
import { callDataWorker } from "../../../host/linux/data/worker_call.ts";
import { pathExists } from "../../../host/linux/fs/off_thread.ts";
import { provideDirectory } from "../../../host/linux/fs/server_paths.ts";
import { pause } from "../../../host/linux/process/process_tracker.ts";
import type { DatabaseAgent } from "../agent.ts";
import { runScript } from "../script.ts";
import { CopyAttempts, type Following } from "../server.ts";
import type { Client } from "./client.ts";
import { CopyState } from "./copy_state.ts";
import {
  awaitWriter,
  deleteData,
  installCopy,
  type Meeting,
  receiveCopy,
  sendCopy,
  STAGE,
} from "./transfer.ts";

/** The pause after an offer that the follower did not take. */
const OFFER_MS: Millis = 1000;
/** The options that put a part of the data elsewhere, which a copy would not replace. */
const ELSEWHERE =
  /^--((?:innodb.(?:data.home.dir|log.group.home.dir|undo.directory)|aria.log.dir.path|log.bin.index))=/m;

export class Copies {
  readonly #agent: DatabaseAgent;
  readonly #client: Client;
  readonly #addressOf: (node: string) => string;
  readonly #attempts = new CopyAttempts();
  /** The nodes that are being offered or sent a copy. */
  readonly #served = new Set<string>();

  constructor(agent: DatabaseAgent, client: Client, addressOf: (node: string) => string) {
    this.#agent = agent;
    this.#client = client;
    this.#addressOf = addressOf;
  }

  /** On the writer. A failure shows on the follower, which reports it. */
  offer(node: string, epoch: number): void {
    if (this.#served.has(node)) return;
    this.#served.add(node);
    this.#send(node, epoch).catch(() => {}).then(() => pause(OFFER_MS))
      .finally(() => this.#served.delete(node));
  }

  async #send(node: string, epoch: number): Promise<void> {
    const { config, socket, user: owner } = this.#client.parameters;
    const { user, password } = await this.#client.agentAccount();
    const origin = { owner, config, data: this.#data, socket, user, password };
    if (await sendCopy(await this.#meeting(node, epoch), origin)) {
      return await new CopyState(this.#client).write("equal");
    }
    // A server blocks a host after many failed handshakes in a row, so a login must follow each.
    await this.#client.askAt(this.#addressOf(node), "select 1");
  }

  /**
   * On the follower. Keeps the old data if there is room, and needs permission otherwise.
   * Returns why it has not begun; null once the copy is in place, and `start` has succeeded.
   */
  async receive(how: Following, start: () => Promise<void>): Promise<string | null> {
    const { node, action: { parameters: { user = "mysql" } } } = this.#agent.parts;
    const data = this.#data;
    this.#attempts.mustBeDue();
    if (how.epoch === null) return "the writer runs an older version of pentad";
    if (await runScript("command -v mbstream || :", []) === "") {
      return "the package mariadb-backup is missing";
    }
    const options = await this.#client.serverOptions();
    const [, option] = ELSEWHERE.exec(options) ?? [];
    if (option !== undefined) return `with ${option}, you have to make it with mariadb-backup`;
    // Once the old data has moved, whatever is left is an earlier attempt at this copy.
    const isKept = how.isPartial
      ? await callDataWorker("is-old-data-reserved", { data, user })
      : await pathExists(`${data}/mysql`) &&
        await callDataWorker("reserve-old-data", { data, user });
    if (!isKept && !how.isDiscarded && !how.isPartial) {
      return "there is no room to keep the old data";
    }
    await how.willOverwrite();
    await this.#agent.kill();
    await provideDirectory(data, user, 0o700);
    const stream = await awaitWriter(await this.#meeting(node, how.epoch));
    await this.#attempts.run(async () => {
      if (!isKept) await deleteData(data, user);
      await receiveCopy(stream, data, user);
      const kept = await callDataWorker("keep-old-data", {
        data,
        user,
        tests: ["!", "-name", STAGE],
      });
      if (kept !== null) how.onKept?.(kept);
      await installCopy(data, user, logOf(options));
      await new CopyState(this.#client).write("equal");
      await start();
    }).finally(() => stream.close());
    return null;
  }

  async #meeting(follower: string, epoch: number): Promise<Meeting> {
    const { password } = await this.#client.replicationAccount();
    return {
      hostname: this.#addressOf(follower),
      port: Number(this.#client.port),
      password,
      epoch,
    };
  }

  get #data(): string {
    return dataFolder(this.#agent.parts.action, "mariadb") ?? "";
  }
}

/** Returns the path of the binary logs without their number; empty if they are with the data. */
function logOf(options: string): string {
  const [, path = ""] = [...options.matchAll(/^--log[-_]bin=(.*)$/gm)].at(-1) ?? [];
  return path.startsWith("/") ? path.replace(/\.[^./]*$/, "") : "";
}
