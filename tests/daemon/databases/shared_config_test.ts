/** Two nodes share a directory through one file. The scripts are real, and the servers stand still. */
import assert from "node:assert/strict";
import { newDatabase } from "../../../mod/base/cluster/replicated_database.ts";
import { DatabaseAgent } from "../../../mod/daemon/databases/agent.ts";
import type { Moment } from "../../../mod/daemon/databases/parts.ts";
import { type DatabaseServer, DOWN, type Instance } from "../../../mod/daemon/databases/server.ts";
import { SharedConfig } from "../../../mod/daemon/databases/shared_config.ts";
import type { OcfAction } from "../../../mod/ha/mod.ts";
import { must } from "../../../scripts/lab/shell.ts";
import { isSkipped } from "../../support/skip.ts";
import { ID } from "./database_hosts.ts";

const ignore = isSkipped("a shared configuration", Deno.uid() === 0 ? null : "not root");

interface Stored {
  bytes: Uint8Array | null;
  version: number;
}

class Node {
  instance: Instance = { ...DOWN, role: "follower", run: "first" };
  reloads = 0;
  locale = "C";
  #config: SharedConfig;

  constructor(readonly name: string, readonly folder: string, readonly stored: Stored) {
    Deno.mkdirSync(folder);
    this.#config = this.#start();
  }

  get settledRun(): string | null {
    return this.#config.settledRun;
  }

  restartDaemon(): void {
    this.#config = this.#start();
  }

  async keep(writer: string, moment: Moment = "hand-over"): Promise<void> {
    const record = { ...newDatabase(["nodeA", "nodeB"], 0), writer, generation: 1 };
    await this.#config.keep(record, moment);
    assert.equal(this.#config.warning, null);
  }

  sh(script: string): Promise<string> {
    return must("sh", "-ec", `cd "$1"; ${script}`, "sh", this.folder);
  }

  #start(): SharedConfig {
    const { name: node, folder, stored } = this;
    const action = { parameters: { pid: `${folder}.pid` } } as unknown as OcfAction;
    const places = { ocf: "", path: "" };
    const log = `${folder}.log`;
    const server: Partial<DatabaseServer> = {
      look: () => Promise.resolve(this.instance),
      reload: () => Promise.resolve(++this.reloads > 0),
    };
    return new SharedConfig({
      folder,
      backups: `${folder}.backups`,
      server: server as DatabaseServer,
      agent: new DatabaseAgent({ id: ID, action, engine: "mariadb", node, places, log }),
      environment: {
        refresh: () => Promise.resolve(this.locale),
        adopt: (value) => Promise.resolve(void (this.locale = value)),
        isManaged: () => Promise.resolve(true),
      },
      version: () => stored.version,
      read: () => stored.bytes,
      write: (bytes, version) => {
        assert.equal(version, stored.version++);
        stored.bytes = bytes;
        return Promise.resolve(true);
      },
      say: () => {},
    });
  }
}

async function withNodes(test: (a: Node, b: Node) => Promise<void>): Promise<void> {
  const folder = await Deno.makeTempDir({ prefix: "pentad-shared-config-" });
  const stored: Stored = { bytes: null, version: 0 };
  await test(new Node("nodeA", `${folder}/a`, stored), new Node("nodeB", `${folder}/b`, stored))
    .finally(() => Deno.remove(folder, { recursive: true }));
}

Deno.test("a follower gets exactly the writer's files, and keeps its own in a backup", {
  ignore,
}, () =>
  withNodes(async (a, b) => {
    await a.sh(`mkdir "conf d"; echo 1 >"conf d/it's"; echo 2 >key; chmod 600 key; chown nobody key
      ln -s /nowhere link; echo 3 >.key.swp`);
    await b.sh("mkdir old; echo mine >old/file; echo 4 >key");
    await a.keep("nodeA");
    await b.keep("nodeA", "claim");
    const list = "find . ! -name '*.swp' -printf '%p %m %u %l\\n' | sort; cat key conf*/*";
    assert.equal(await b.sh(list), await a.sh(list));
    assert.equal(await b.sh("ls -A | grep -c swp || :"), "0\n");
    assert.equal(await b.sh("tar -xzOf ../b.backups/* ./old/file"), "mine\n");
    for (const node of [a, b]) await node.keep("nodeA", "rest");
    assert.deepEqual([a.stored.version, a.reloads, b.reloads], [1, 0, 1]);
  }));

Deno.test("a new writer that has missed an edit installs it, and stores only its later ones", {
  ignore,
}, () =>
  withNodes(async (a, b) => {
    await a.sh("echo first >file");
    for (const node of [a, b]) await node.keep("nodeA");
    await a.sh("echo second >file");
    await a.keep("nodeA");
    await b.keep("nodeB");
    assert.equal(await b.sh("cat file"), "second\n");
    await b.keep("nodeB");
    await b.sh("echo third >file");
    b.restartDaemon();
    for (const node of [b, a]) await node.keep("nodeB");
    assert.equal(await a.sh("cat file"), "third\n");
  }));

Deno.test(
  "a follower is settled only once the writer's new files are in effect",
  { ignore },
  () =>
    withNodes(async (a, b) => {
      await a.sh("echo 1 >file");
      for (const node of [a, b]) await node.keep("nodeA", "request");
      assert.equal(b.settledRun, null);

      await b.keep("nodeA", "rest");
      await b.keep("nodeA", "request");
      assert.deepEqual([b.reloads, b.settledRun], [1, "first"]);
    }),
);

Deno.test("neither the writer nor the last server with data in memory is restarted for an edit", {
  ignore,
}, () =>
  withNodes(async (a) => {
    await a.keep("nodeA");
    await a.sh("echo 1 >file");
    await a.keep("nodeA");
    const steps: readonly (readonly [Partial<Instance>, number])[] = [
      [{ role: "writer" }, 0],
      [{ role: "follower", isDurable: false }, 0],
      [{ isFollowing: true }, 1],
      [{}, 1],
    ];
    for (const [change, reloads] of steps) {
      a.instance = { ...a.instance, ...change };
      await a.keep("nodeA", "claim");
      assert.equal(a.reloads, reloads);
    }
  }));

Deno.test("a follower is restarted for the writer's locale, which no reload can give it", {
  ignore,
}, () =>
  withNodes(async (a, b) => {
    Deno.symlinkSync("/bin/cat", `${b.folder}/../mariadbd`);
    const server = new Deno.Command(`${b.folder}/../mariadbd`, { stdin: "piped" }).spawn();
    Deno.writeTextFileSync(`${b.folder}.pid`, `${server.pid}\n`);
    b.locale = "de_DE.UTF-8";

    try {
      for (const node of [a, b]) await node.keep("nodeA", "rest");
    } finally {
      await server.stdin.close();
    }
    assert.deepEqual([b.locale, b.reloads, (await server.status).signal], ["C", 0, "SIGTERM"]);
  }));

Deno.test("a new host gets the writer's locale before its admission, but keeps its files", {
  ignore,
}, () =>
  withNodes(async (a, b) => {
    await a.keep("nodeA");
    await b.sh("echo mine >file");
    b.locale = "de_DE.UTF-8";

    await b.keep("nodeA", "admission");
    assert.deepEqual([b.locale, await b.sh("cat file")], ["C", "mine\n"]);
  }));
