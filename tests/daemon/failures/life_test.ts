/**
 * A node that is back after its death reports when and why it died, and where its resources went.
 */
import assert from "node:assert/strict";
import {
  type Death,
  deathOf,
  type IncarnationNote,
  readNote,
  type Traces,
  whereabouts,
} from "../../../mod/daemon/incarnation/death.ts";
import { kernelPanicSince } from "../../../mod/host/linux/system/kernel_panic.ts";
import type { EventLine } from "../../../mod/node/view.ts";
import { until } from "../../../scripts/lab/shell.ts";
import { LocalCluster, type LocalNode, pause } from "../../support/local_cluster.ts";

const NOTE: IncarnationNote = {
  ...{ form: 1, boot: "a", kernel: "k1", since: 0, ran: ["exec:web"], ended: false },
  ...{ why: null, death: null },
};
const TRACES: Traces = { kernel: "k1", lastSeen: 60_000, keeper: [], wasReset: false, panic: null };

Deno.test("deathOf() infers the cause from what the previous incarnation left behind", () => {
  const why = (note: Partial<IncarnationNote>, traces: Partial<Traces>) =>
    deathOf({ ...NOTE, ...note }, { ...TRACES, ...traces })?.why;
  assert.equal(why({ ended: true }, {}), undefined);
  assert.equal(why({}, {}), "its daemon crashed or was killed");
  assert.equal(why({ why: "no disk" }, { kernel: "k2" }), "its daemon gave up: no disk");
  assert.match(why({}, { kernel: "k2" }) ?? "", /^the host lost power/);
  assert.equal(why({}, { kernel: "k2", wasReset: true }), "its watchdog reset the host");
  assert.equal(
    why({}, { kernel: "k2", wasReset: true, panic: "Fatal exception" }),
    "its host's kernel crashed: Fatal exception",
  );
  const bite = "bit daemon 5: it sent no keepalive in time; 0 processes are left";
  const stuck = 'cannot end all resources: "exec:web" is not cleaned up: no engine';
  assert.equal(
    why({}, { keeper: [stuck, bite] }),
    `its resources could not be killed, so it let its watchdog fire (${stuck})`,
  );
  assert.match(why({}, { keeper: [stuck, "undone: exec:web", bite] }) ?? "", /^its daemon hung/);
  const keeper = ["killed exec:web (7)", bite];
  assert.equal(
    why({}, { keeper }),
    "its daemon hung, and the watchdog killed it; the keeper killed exec:web (7)",
  );
  assert.equal(
    why({}, { keeper: ["found daemon 5 dead; 0 processes are left"] }),
    "its daemon crashed or was killed",
  );
});

Deno.test("kernelPanicSince() finds the newest crash, wherever its messages are", () => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-panic-" });
  try {
    const panic = "<0>[  7.1] Kernel panic - not syncing: Fatal exception\n<0> more\n";
    Deno.mkdirSync(`${folder}/7234`);
    Deno.writeTextFileSync(`${folder}/7234/dmesg.txt`, `Oops#1\n${panic}`);
    Deno.writeTextFileSync(`${folder}/console`, "nothing\n");
    const places = [`${folder}/missing`, folder];
    assert.equal(kernelPanicSince(0, places), "Fatal exception");
    assert.equal(kernelPanicSince(Date.now() + 60_000, places), null, "an older one");
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});

Deno.test("readNote() parses a valid note, and rejects anything else", () => {
  const death: Death = { at: "2026-01-01T00:00:00.000Z", why: "x", ran: [] };
  const text = JSON.stringify({ ...NOTE, death });
  assert.deepEqual(readNote(text), { ...NOTE, death });
  for (let length = 0; length < text.length; length++) {
    assert.equal(readNote(text.slice(0, length)), null);
  }
  for (const other of ["null", "[]", '{"form":2}', text.replace('["exec:web"]', "[7]")]) {
    assert.equal(readNote(other), null, other);
  }
});

Deno.test("whereabouts() groups by node, and truncates long lists", () => {
  const nodes = new Map([["a", "n1"], ["b", "n2"], ["c", "n2"]]);
  const nodeOf = (id: string) => nodes.get(id) ?? null;
  assert.equal(
    whereabouts(["a", "b", "c", "d"], "n1", nodeOf),
    "a here again; b, c on n2; d nowhere",
  );
  const many = Array.from({ length: 50 }, (_, at) => `r${at}`);
  assert.match(whereabouts(many, "n1", nodeOf), /r7 and 42 more nowhere$/);
});

async function eventsOf(node: LocalNode, code: string): Promise<string[]> {
  const { lines } = JSON.parse(
    `{"lines":[${(await node.run("events", "--json")).split("\n").join(",")}]}`,
  ) as { lines: EventLine[] };
  return lines.filter((line) => line.code === code).map(({ text }) => text);
}

Deno.test("a killed daemon is not mistaken for a hung one", async () => {
  const cluster = new LocalCluster({ names: ["solo"], disk: false, watchdog: "process" });
  try {
    await cluster.form();
    const node = cluster.node(0);
    // The watchdog runs only while a resource does.
    await node.run("ha", "add", "exec:web", "--command", "sleep 100000");
    const table = [
      ["SIGKILL", /^found daemon/, /^its daemon crashed or was killed/],
      ["SIGSTOP", /^bit daemon/, /^its daemon hung, and the watchdog killed it/],
    ] as const;
    for (const [signal, line, expected] of table) {
      await node.until("its watchdog is armed", ({ armed, resources: [web] }) => {
        return armed && web?.state === "started";
      });
      const { pid } = node;
      Deno.kill(pid, signal);
      await node.ended();
      // The keeper writes this once the watchdog timeout has expired.
      assert.match(await keeperTells(node, `daemon ${pid}`), line);
      await node.start();
      const { death } = await node.until("it tells", ({ death }) => death !== undefined);
      assert.match(death?.why ?? "", expected);
    }
  } finally {
    await cluster.close();
  }
});

Deno.test("a node reports a failed cleanup, and runs resources again once the command is corrected", async () => {
  const cluster = new LocalCluster({ names: ["solo"], disk: false, watchdog: "process" });
  try {
    await cluster.form();
    const node = cluster.node(0);
    const cleanup = `${node.folder}/no-engine`;
    Deno.writeTextFileSync(cleanup, "#!/bin/sh\necho no engine; exit 1\n", { mode: 0o755 });
    const command = ["--command", "sleep 100000", "--cleanup", cleanup];
    await node.run("ha", "add", "exec:web", ...command, "--wait", "30");
    await node.crash();
    // The keeper kills this node's resources once the lease has expired.
    await keeperTells(node, "cannot end all resources");
    await node.start();
    const { guard } = await node.until("it says so", ({ guard }) => guard.left !== undefined);
    assert.match(guard.left ?? "", /"exec:web" is not cleaned up: .*no engine/);
    assert.match(
      (await node.cli("status")).stdout,
      /! ha\.guard-stuck {2}nothing will start on this node/,
    );
    await node.run("ha", "set", "exec:web", "--cleanup", "true");
    await node.until("it serves again", ({ guard, resources: [web] }) => (
      guard.left === undefined && web?.state === "started"
    ));
  } finally {
    await cluster.close();
  }
});

/** Waits for a line with these words in the keeper's log. */
async function keeperTells(node: LocalNode, words: string): Promise<string> {
  for (;;) {
    const told = keeperLines(node).find((each) => each.includes(words));
    if (told !== undefined) return told;
    await pause(100);
  }
}

/** The keeper's log without timestamps. */
function keeperLines(node: LocalNode): string[] {
  try {
    const text = Deno.readTextFileSync(`${node.folder}/run/keeper.log`);
    return text.split("\n").map((line) => line.slice(line.indexOf(" ") + 1));
  } catch {
    // The keeper has not logged anything yet.
    return [];
  }
}

Deno.test("a node that lost power reports it afterwards, and lists the resources that moved", async () => {
  const names = ["nodeA", "nodeB", "nodeC"];
  const cluster = new LocalCluster({ names, disk: false, watchdog: "process" });
  try {
    await cluster.form();
    const node = cluster.node(1);
    await node.run("ha", "add", "exec:web", "--command", "sleep 100000", "--wait", "30");
    await node.run("ha", "migrate", "exec:web", "nodeB", "--wait", "30");
    const path = `${node.folder}/state/life.json`;
    while (!Deno.readTextFileSync(path).includes("exec:web")) {
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
    await node.powerCut();
    await cluster.node(0).until("it went elsewhere", ({ resources: [web] }) => (
      web?.state === "started" && web.node !== "nodeB"
    ));
    await node.start();
    const { death } = await node.until("it tells", ({ death, quorate }) => (
      quorate && death !== undefined
    ));
    assert.deepEqual(death?.ran, ["exec:web"]);

    // The node must also catch up on the takeover, because heartbeats restore its quorum before that.
    await node.until("it knows where it went", ({ resources: [web] }) => (
      web?.state === "started" && web.node !== "nodeB"
    ));
    const { stdout } = await node.cli("status");
    assert.match(
      stdout,
      /- node\.died {2}this node died, last seen alive at .*exec:web is on node[AC]/,
    );
    const told = () => eventsOf(node, "node.died");
    await until("it tells where its resources are", 120, async () => {
      await pause(250);
      return (await told()).length >= 2;
    });
    assert.match((await told())[1] ?? "", /are now: exec:web on node[AC]$/);
    // A node that was shut down cleanly has nothing to report.
    const other = cluster.node(2);
    Deno.kill(other.pid, "SIGTERM");
    await other.ended();
    await other.start();
    await other.until("it is back", ({ quorate }) => quorate);
    assert.deepEqual(await eventsOf(other, "node.died"), []);
  } finally {
    await cluster.close();
  }
});
