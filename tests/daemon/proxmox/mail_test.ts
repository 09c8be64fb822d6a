/**
 * `priv/notifications.cfg` through real mounts, in a pair of 0.4.0 of which one host is upgraded and
 * then rolled back. The test opens the file directly, as `proxmox-mail-forward` does.
 */
import assert from "node:assert/strict";
import { FIFTH_RELEASE } from "../../../mod/base/build/build.ts";
import type { PentadCommand } from "../../../mod/demo/local_node.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { LibqbClient, libqbMissing, ROOT } from "../../proxmox/ipc/libqb_client.ts";
import { pentad } from "../../support/pentad_command.ts";
import { isSkipped } from "../../support/skip.ts";
import { builtRelease, releaseMissing } from "../built.ts";
import { PveHosts, pveHostsMissing } from "./pve_hosts.ts";

const missing = libqbMissing() ?? releaseMissing(FIFTH_RELEASE) ?? await pveHostsMissing();
const SHARED_NAME = "priv/notifications.cfg";
const FORMER_NAME = "priv/pve-notifications.cfg";
const OWN_NAME = "priv/pentad-notifications.cfg";
/** A host with this file runs the version under test, and any other runs the release. */
const UPGRADED = "/run/pentad-test-upgraded";
const LIMIT_S = 60;

function renderSecrets(password: string): string {
  return `smtp: ops\n\tpassword ${password}\n`;
}

function chooseVersion(release: string, cache: string): PentadCommand {
  const current = pentad().length;
  const script = `test -e ${UPGRADED} && exec "$@"; shift ${current}; ` +
    `PENTAD_CACHE='${cache}' exec '${release}' "$@"`;
  return ["/bin/sh", "-c", script, "pentad", ...pentad()];
}

/** One host of the pair, as Proxmox VE and an administrator use it. */
class MailHost {
  readonly #hosts: PveHosts;
  readonly #at: number;

  constructor(hosts: PveHosts, at: number) {
    this.#hosts = hosts;
    this.#at = at;
  }

  path(file: string): string {
    return this.#hosts.path(this.#at, `/etc/pve/${file}`);
  }

  /** Returns null if there is no such file. */
  async read(file: string): Promise<string | null> {
    try {
      return await Deno.readTextFile(this.path(file));
    } catch (error) {
      if (error instanceof Deno.errors.NotFound) return null;
      throw error;
    }
  }

  /** Waits for less than the minute after which the kernel would drop a stale name by itself. */
  async untilShown(file: string, text: string | null): Promise<void> {
    await until(`${file} has ${text}`, LIMIT_S / 2, async () => await this.read(file) === text);
  }

  async untilServed(text: string): Promise<void> {
    await using client = new LibqbClient("pve2", ROOT, this.#hosts.prefix(this.#at));
    await until(`the IPC has ${text}`, LIMIT_S, async () => {
      return await client.read(SHARED_NAME) === text;
    });
  }

  /** Saves the secrets as `PVE::Notify::write_config` does. */
  async saveSecrets(text: string): Promise<void> {
    const lock = this.path("priv/lock/file-priv_notifications_cfg");
    const temporary = this.path(`${SHARED_NAME}.tmp.4711`);
    await until("the lock is free", LIMIT_S, () => Deno.mkdir(lock).then(() => true, () => false));
    await Deno.writeTextFile(temporary, text, { createNew: true });
    await Deno.rename(temporary, this.path(SHARED_NAME));
    await Deno.remove(lock);
  }

  async call(method: string, path: string, body?: object): Promise<string> {
    const init = body === undefined ? {} : { body: JSON.stringify(body) };
    const response = await this.#hosts.cluster.node(this.#at).api(method, path, init);
    const text = await response.text();
    assert.ok(response.ok, `${method} ${path}: ${text}`);
    return text;
  }

  async addTarget(name: string): Promise<void> {
    const properties = { command: `touch /run/told-${name}` };
    await this.call("PUT", `/v1/notifications/${name}`, { kind: "script", properties });
  }

  /** Waits until this host has exactly these targets, and sends a message to each. */
  async notifies(...names: readonly string[]): Promise<void> {
    await until(`the targets are ${names}`, LIMIT_S, async () => {
      const { targets, faults } = JSON.parse(await this.call("GET", "/v1/notifications"));
      assert.deepEqual(faults, []);
      return targets.map(({ name }: { name: string }) => name).sort().join() === names.join();
    });
    for (const name of names) {
      await this.call("POST", `/v1/notifications/${name}/test`, {});
      await Deno.remove(this.#hosts.path(this.#at, `/run/told-${name}`));
    }
  }

  async switchTo(version: "current" | "release"): Promise<void> {
    const node = this.#hosts.cluster.node(this.#at);
    await node.stop();
    await this.#hosts.must(this.#at, version === "current" ? "touch" : "rm", UPGRADED);
    await node.start();
    for (const at of this.#hosts.cluster.nodes.keys()) await this.#hosts.untilServing(at);
  }
}

type Step = (upgraded: MailHost, old: MailHost) => Promise<void>;

const STEPS: Readonly<Record<string, Step>> = {
  async "0.4.0 shows pentad's targets to the mail forwarder"(upgraded) {
    await upgraded.addTarget("first");
    await upgraded.saveSecrets(renderSecrets("one"));
    assert.match(await upgraded.read(SHARED_NAME) ?? "", /^script: first/);
  },

  async "after the upgrade it gets Proxmox VE's secrets, and the targets are whole"(upgraded, old) {
    await upgraded.switchTo("current");
    assert.equal(await upgraded.read(SHARED_NAME), renderSecrets("one"));
    assert.equal(await upgraded.read(FORMER_NAME), renderSecrets("one"));
    assert.equal(await upgraded.read(OWN_NAME), await old.read(SHARED_NAME));
    await upgraded.notifies("first");
  },

  async "either host changes the targets, and both notify"(upgraded, old) {
    await upgraded.addTarget("second");
    await old.notifies("first", "second");
    await old.addTarget("third");
    await old.call("DELETE", "/v1/notifications/first");
    await upgraded.notifies("second", "third");
    assert.equal(await upgraded.read(SHARED_NAME), renderSecrets("one"));
  },

  async "Proxmox VE saves its secrets on either host"(upgraded, old) {
    for (const [host, password] of [[upgraded, "two"], [old, "three"]] as const) {
      const text = renderSecrets(password);
      await host.saveSecrets(text);
      await upgraded.untilShown(SHARED_NAME, text);
      await upgraded.untilShown(FORMER_NAME, text);
      await upgraded.untilServed(text);
      await old.untilServed(text);
    }
    await old.notifies("second", "third");
  },

  async "an editor reaches each file, under each of its names"(upgraded, old) {
    await Deno.remove(upgraded.path(SHARED_NAME));
    await upgraded.untilShown(FORMER_NAME, null);
    await upgraded.untilShown(SHARED_NAME, null);
    await Deno.writeTextFile(upgraded.path(FORMER_NAME), renderSecrets("four"));
    await upgraded.untilShown(SHARED_NAME, renderSecrets("four"));
    await Deno.writeTextFile(upgraded.path(SHARED_NAME), renderSecrets("five"));
    await old.untilServed(renderSecrets("five"));

    const added = "\nscript: zero\n\tcommand touch /run/told-zero\n";
    await Deno.writeTextFile(upgraded.path(OWN_NAME), added, { append: true });
    await old.notifies("second", "third", "zero");
  },

  async "a rollback keeps the secrets and the targets"(upgraded) {
    await upgraded.switchTo("release");
    assert.equal(await upgraded.read(OWN_NAME), null);
    await upgraded.untilServed(renderSecrets("five"));
    await upgraded.notifies("second", "third", "zero");
  },
};

Deno.test({
  name: "the mount shows Proxmox VE its own notification secrets, also beside a host of 0.4.0",
  ignore: isSkipped("Proxmox VE's notification secrets", missing),
}, async (test) => {
  const release = await builtRelease(FIFTH_RELEASE);
  const cache = Deno.makeTempDirSync({ prefix: "pentad-cache-" });
  const command = chooseVersion(release, cache);
  const hosts = await PveHosts.make({ names: ["pve1", "pve2"], command });
  const [old, upgraded] = [new MailHost(hosts, 0), new MailHost(hosts, 1)];
  try {
    await hosts.form();
    for (const [name, run] of Object.entries(STEPS)) {
      if (!await test.step(name, () => run(upgraded, old))) break;
    }
  } finally {
    await hosts.close();
    Deno.removeSync(cache, { recursive: true });
  }
});
