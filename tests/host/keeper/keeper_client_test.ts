/** The daemon's client for the keeper, tested with a simulated keeper. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { boottime } from "../../../mod/host/ffi/pidfd.ts";
import { Keeper } from "../../../mod/host/linux/keeper/client.ts";
import {
  type KeeperRequest,
  LineReader,
  parseAsk,
} from "../../../mod/host/linux/keeper/protocol.ts";
import { runPaths } from "../../../mod/host/linux/process/run_directory.ts";
import { ProcessWatchdogPort } from "../../../mod/host/linux/keeper/software_watchdog.ts";

/** More lines than may be unanswered before the client starts to watch the keeper. */
const RESOURCES = 200;

/** A keeper's socket whose answers the test chooses. */
class PlayedKeeper implements AsyncDisposable {
  readonly folder = Deno.makeTempDirSync({ prefix: "pentad-keeper-" });
  readonly client = new Keeper({ selfCommand: ["/bin/false"], runDirectory: this.folder });
  readonly #listener = Deno.listen({
    transport: "unix",
    path: runPaths(this.folder).keeperSocket,
  });
  connections = 0;

  /** Answers each request of a connection with `answer`, until the client closes it. */
  async serve(answer: (ask: KeeperRequest) => string | Promise<string>): Promise<void> {
    for await (const connection of this.#listener) {
      this.connections++;
      await this.#answerAll(connection, answer);
    }
  }

  async #answerAll(
    connection: Deno.Conn,
    answer: (ask: KeeperRequest) => string | Promise<string>,
  ): Promise<void> {
    const reader = new LineReader();
    const chunk = new Uint8Array(4096);
    for (let got = await connection.read(chunk); got !== null; got = await connection.read(chunk)) {
      for (const line of reader.push(chunk.subarray(0, got)) ?? assert.fail("too long")) {
        const { tag, ask } = parseAsk(line) ?? assert.fail(line);
        await connection.write(new TextEncoder().encode(`${tag} ${await answer(ask)}\n`));
      }
    }
    connection.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.client.close();
    this.#listener.close();
    await Deno.remove(this.folder, { recursive: true });
  }
}

Deno.test("the process watchdog counts from when its keeper responds, however long that takes", async () => {
  await using played = new PlayedKeeper();
  const port = new ProcessWatchdogPort(played.client);
  let greeted = boottime();
  let armed: KeeperRequest | null = null;
  played.serve(async (ask) => {
    if (ask.verb === "hello") {
      // Wait until the clock has advanced.
      while (boottime() === greeted) await Promise.resolve();
      greeted = boottime();
      return "ok 2 1 fresh";
    }
    if (ask.verb === "arm") armed = ask;
    return "ok";
  }).catch(() => {});
  const watchdog = await new Promise((done) => port.open(2000, done));
  assert.notEqual(watchdog, null);
  const ask = armed as KeeperRequest | null;
  assert.ok(
    ask?.verb === "arm" && ask.sentAt >= greeted,
    "its time began before it could be petted",
  );
});

Deno.test("a process watchdog that is not known to be armed is disarmed", async () => {
  await using played = new PlayedKeeper();
  const verbs: string[] = [];
  played.serve(({ verb }) => {
    verbs.push(verb);
    return verb === "hello" ? "ok 2 1 fresh" : verb === "arm" ? "no" : "ok";
  }).catch(() => {});
  const port = new ProcessWatchdogPort(played.client);
  assert.equal(await new Promise((done) => port.open(2000, done)), null);
  await played.client.ask({ verb: "pet", sentAt: boottime() });
  assert.deepEqual(verbs, ["hello", "arm", "disarm", "pet"]);
});

Deno.test("sending a line for each of many resources on connect does not look like a hung keeper", async () => {
  await using played = new PlayedKeeper();
  const ids = Array.from({ length: RESOURCES }, (_, at) => resourceId(`exec:r${at}`));
  played.client.onConnect(() =>
    ids.map((id) => ({ verb: "main", id, main: { pid: 2, start: 1 } }))
  );
  const lost: string[] = [];
  played.client.onLost((why) => lost.push(why));
  const told: string[] = [];
  played.serve((ask) => {
    if (ask.verb === "main") told.push(ask.id);
    return ask.verb === "hello" ? "ok 2 1 told" : "ok";
  }).catch(() => {});
  assert.equal(await played.client.ask({ verb: "disarm" }), null);
  assert.deepEqual(told, ids);
  assert.deepEqual(lost, []);
  assert.equal(played.connections, 1);
});

Deno.test("a daemon that stalls during its greeting does not take the keeper for hung", async () => {
  await using played = new PlayedKeeper();
  played.serve(({ verb }) => {
    if (verb !== "hello") return "ok";
    // The client shares this thread, so it stands still for longer than it waits for an answer.
    if (played.connections === 1) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3500);
    }
    return new Promise((done) => setTimeout(done, 0, "ok 2 1 told"));
  }).catch(() => {});
  assert.equal((await played.client.connect())?.fresh, false);
  assert.equal(played.connections, 1);
});
