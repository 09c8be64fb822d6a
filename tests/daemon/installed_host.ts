/** A host with a real systemd on which pentad is installed. @module */
import assert from "node:assert/strict";
import type { SystemdHost } from "../support/systemd_host.ts";
import { pacer } from "../support/pace.ts";

/** So that a hang fails with a clear message. */
const LIMIT_MS = 120_000;
/** Each look starts programs, and a daemon takes twelve seconds to report that it has started. */
const LOOK_MS = 500;

/** See the module's documentation. */
export class Host {
  readonly host: SystemdHost;

  constructor(host: SystemdHost) {
    this.host = host;
  }

  async pentad(...words: readonly string[]): Promise<string> {
    return await this.host.must("pentad", ...words);
  }

  /** A property of a unit. */
  async show(property: string, unit = "pentad"): Promise<string> {
    return await this.host.must("systemctl", "show", "--value", "-p", property, unit);
  }

  async until(what: string, wanted: () => Promise<boolean>): Promise<void> {
    const rest = pacer(LOOK_MS);
    for (const end = performance.now() + LIMIT_MS; performance.now() < end; await rest()) {
      if (await wanted()) return;
    }
    const { out } = await this.host.run("journalctl", "--no-pager", "-n", "60");
    assert.fail(`not in time: ${what}\n${out}`);
  }

  async resource(id: string): Promise<string> {
    const { code, out } = await this.host.run("pentad", "ha", "show", id, "--json");
    return code === 0 ? JSON.parse(out).state : "unknown";
  }

  /** Ids of the processes with this command line. */
  async pids(command: string): Promise<string> {
    return (await this.host.run("pgrep", "-f", `^${command}$`)).out;
  }

  /** Waits until a new daemon has replaced the old one and reports that it is healthy. */
  async isAnother(than: string): Promise<void> {
    await this.until("another daemon is well", async () => {
      const pid = await this.show("MainPID");
      return pid !== than && pid !== "0" && await this.show("ActiveState") === "active" &&
        /^prod +quorate 1 of 1/m.test((await this.host.run("pentad", "status")).out);
    });
  }
}
