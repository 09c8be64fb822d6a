/** When a service is restarted for its clients' sake, and what is recorded, in simulated time. */
import assert from "node:assert/strict";
import { readerFault } from "../../../mod/api/http/readers.ts";
import { equalBytes } from "../../../mod/base/codec/bytes.ts";
import type { Traffic } from "../../../mod/base/requirements/inspector_calls.ts";
import {
  listFindings,
  NO_REQUIREMENTS,
  printRequirements,
} from "../../../mod/base/requirements/record.ts";
import { askAsClient } from "../../../mod/daemon/requirements/client_probe.ts";
import { ClientWatch } from "../../../mod/daemon/requirements/client_watch.ts";
import {
  ACCEPTS,
  type CHECK_ANSWERS,
  compareSightings,
} from "../../../mod/explain/services/answers.ts";
import { NO_TRAFFIC, parseSockets } from "../../base/requirements/sockets.ts";

type Answer = (typeof CHECK_ANSWERS)[number];

/** The service runs on `a`. */
class Scene {
  /** What the command gets on each node; null if that node is away. */
  answers: Record<string, Answer | null> = { a: "yes", b: "yes" };
  traffic = (_now: number): Partial<Traffic> => ({});
  isActive = true;
  record = NO_REQUIREMENTS;
  readonly counts = { restarts: 0, commits: 0, asks: 0, kills: 0 };
  #now = 0;
  readonly #watch = new ClientWatch({
    name: "shop",
    node: "a",
    now: () => this.#now,
    isActive: () => this.isActive,
    describe: () => ({
      name: "shop",
      address: "10.0.0.9",
      ports: [80],
      command: "ask",
      greets: false,
    }),
    listPeers: () => ["b"],
    askFrom: (node) => {
      const answer = this.answers[node] ?? null;
      const why = `attempt ${++this.counts.asks}`;
      return Promise.resolve(answer && { answers: { 80: ACCEPTS }, check: { answer, why } });
    },
    readTraffic: () => Promise.resolve({ ...NO_TRAFFIC, ...this.traffic(this.#now) }),
    restart: () => Promise.resolve(++this.counts.restarts > 0),
    kill: () => this.counts.kills++,
    read: () => this.record,
    update: (edit) => {
      const before = printRequirements(this.record);
      this.record = edit(this.record);
      if (!equalBytes(before, printRequirements(this.record))) this.counts.commits++;
      return Promise.resolve();
    },
  });

  get findings(): string {
    return listFindings(this.record, []).map(({ kind, key }) => `${kind} ${key}`).join();
  }

  async pass(minutes: number): Promise<void> {
    const end = this.#now + 60_000 * minutes;
    for (; this.#now < end; this.#now += 2000) await this.#watch.tend();
  }
}

const COMMANDS: readonly (readonly [string, Answer, Answer, Answer | null, number, string])[] = [
  ["the server stops answering", "yes", "silent", "silent", 1, "doubt check"],
  ["it does so while the standby is away", "yes", "silent", null, 1, "doubt check"],
  ["the hosts are cut apart", "yes", "yes", null, 0, ""],
  ["a firewall drops the standby", "yes", "yes", "silent", 0, "doubt check"],
  ["the standby lacks the program", "broken", "yes", "broken", 0, "doubt check"],
  ["it has never passed", "silent", "silent", "silent", 0, "doubt check"],
  ["the password has changed", "yes", "no", "no", 0, "doubt check"],
];

for (const [name, first, a, b, restarts, findings] of COMMANDS) {
  Deno.test(`the check: ${name}`, async () => {
    const scene = new Scene();
    scene.answers = { a: first, b: first };
    await scene.pass(1);
    scene.answers = { a, b };
    await scene.pass(20);
    const { commits } = scene.counts;
    await scene.pass(60);
    assert.deepEqual([scene.counts.restarts, scene.findings], [restarts, findings]);
    assert.equal(scene.counts.commits, commits, "nothing is committed at rest");
  });
}

/** The first socket has the queue. */
function queue(text: string, queued = 3): Pick<Traffic, "sockets"> {
  return { sockets: parseSockets(text).map((each, at) => at === 0 ? { ...each, queued } : each) };
}

const QUEUES: readonly (readonly [string, Scene["traffic"], boolean])[] = [
  ["a deadlock", () => queue("tcp/*:80 tcp/*:443"), true],
  ["a deadlock over UDP", () => queue("udp/*:69"), true],
  ["a stopped DHCP server", () => ({ ...queue("packet/*:0 udp/*:67"), stopped: [7] }), true],
  ["an idle server", () => queue("tcp/*:80", 0), false],
  ["an overloaded server", (now) => ({ ...queue("tcp/*:80"), cpuTime: `${now}` }), false],
  ["a disk that hangs", () => ({ ...queue("tcp/*:80"), isHeldUp: true }), false],
  ["a socket that is never read", () => queue("udp/*:514 tcp/*:80"), false],
  ["a short pause", (now) => queue("tcp/*:80", now < 50_000 ? 3 : 0), false],
];

for (const [name, traffic, hangs] of QUEUES) {
  Deno.test(`the queue of ${name}`, async () => {
    const scene = Object.assign(new Scene(), { traffic });
    await scene.pass(5);
    assert.deepEqual([scene.counts.restarts, scene.findings], hangs ? [1, "doubt hang"] : [0, ""]);
  });
}

Deno.test("a server that hangs is killed only if it ignores its stop", async () => {
  for (const down of [[], ["shop.service"]]) {
    const scene = new Scene();
    scene.traffic = () => ({ ...queue("tcp/*:80"), down });
    await scene.pass(1.1);
    scene.isActive = false;
    await scene.pass(2);
    assert.equal(scene.counts.kills > 0, down.length > 0);
  }
});

Deno.test("with a waiver, no hang restarts it", async () => {
  const scene = new Scene();
  scene.traffic = () => queue("tcp/*:80");
  scene.record = { ...scene.record, waived: ["hang"] };
  await scene.pass(5);
  assert.equal(scene.counts.restarts, 0);
});

Deno.test("a reader can neither run the check nor see its password", async () => {
  assert.notEqual(readerFault("POST", "/v1/services/shop/ask"), null);
  const command = "echo ann%s3cr3t $PENTAD_ADDRESS; false";
  const request = { name: "shop", address: "127.0.0.1", ports: [], command, greets: false };
  assert.match((await askAsClient(request, "b")).check?.why ?? "", /: ann%\(removed\) 127.0.0.1$/);
});

Deno.test("a wrong password is tried less than five times in ten minutes", async () => {
  const scene = new Scene();
  scene.answers = { b: "no" };
  await scene.pass(10);
  assert.equal(scene.counts.asks, 4);
});

Deno.test("only an answer to another host is evidence", async () => {
  for (const b of ["yes", "no", null] as const) {
    const scene = new Scene();
    scene.answers = { a: "yes", b };
    await scene.pass(1);
    assert.deepEqual(Object.keys(scene.record.clients?.answeredAt ?? {}), b === "yes" ? ["a"] : []);
  }
});

Deno.test("direct clients are bounded, and forgotten after an hour", async () => {
  const scene = new Scene();
  scene.traffic = (now) => ({ directClients: [`10.0.1.${now / 20_000}`] });
  await scene.pass(50);
  assert.deepEqual([scene.record.clients?.direct.length, scene.counts.commits], [8, 8]);
  scene.traffic = () => ({});
  await scene.pass(20);
  assert.deepEqual(scene.record.clients?.direct, []);
});

Deno.test("a move is blamed for a failing check only if that could run, and passed before", () => {
  const see = (answer: Answer) => ({ ports: [], answers: {}, check: { answer, why: "" } });
  const pairs = [["yes", "no"], ["yes", "silent"], ["yes", "broken"], ["no", "no"]] as const;
  const counts = pairs.map(([usual, now]) => compareSightings(see(usual), see(now)).length);
  assert.deepEqual(counts, [1, 1, 0, 0]);
});
