/** Gives the hosts of a rack a device mapper with dm-thin, which their shared kernel may lack. @module */
import assert from "node:assert/strict";
import type { Rack } from "../../../support/rack.ts";
import { Helper } from "./helper.ts";

const SERVER = new URL("server_main.ts", import.meta.url).pathname;

/** These lines run on a host before each of its boots. */
export const INSTALL_MAPPER = `for name in dmsetup thin_check thin_dump thin_restore; do
  install /given/mapper/client.pl /usr/sbin/$name
done`;

/** The caller must close it before the rack, because a process that waits for it cannot be killed. */
export class Mapper {
  readonly #folder: string;
  readonly #server: Helper;

  private constructor(folder: string) {
    this.#folder = folder;
    const server = [Deno.execPath(), "run", "-A", "--no-check", SERVER, folder];
    this.#server = new Helper("setsid", ...server);
  }

  static async start(rack: Rack): Promise<Mapper> {
    const folder = `${rack.given}/mapper`;
    Deno.mkdirSync(`${folder}/files`, { recursive: true });
    Deno.copyFileSync(new URL("client.pl", import.meta.url), `${folder}/client.pl`);

    const mapper = new Mapper(folder);
    assert.equal(await mapper.#server.readLine(), "ready");
    return mapper;
  }

  /** Fails all further requests of a host that has been frozen, and lets go of its disks. */
  async cutPower(host: string): Promise<void> {
    await this.#ask("cut-power", host);
  }

  /**
   * Halts a host's devices after so many steps, until its power is cut. Each change of the mappings
   * has a step before and after it, and flushes and some reads are steps too.
   * Returns the step; null if {@link cancelHalt} comes first.
   */
  async haltAfter(host: string, steps: number): Promise<string | null> {
    return await this.#ask("halt", host, String(steps)) || null;
  }

  async cancelHalt(host: string): Promise<void> {
    await this.#ask("do-not-halt", host);
  }

  close(): Promise<void> {
    return this.#server.close();
  }

  async #ask(order: string, host: string, input = ""): Promise<string> {
    const connection = await Deno.connect({ transport: "unix", path: `${this.#folder}/socket` });
    await connection.write(new TextEncoder().encode([order, host, "", input].join("\0")));
    await connection.closeWrite();
    const [, output = ""] = (await new Response(connection.readable).text()).split("\0");
    return output.trim();
  }
}
