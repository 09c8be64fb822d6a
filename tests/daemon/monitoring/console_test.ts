/** The always-on console on real daemons, with curl as its client and a real floating address. */
// deno-lint-ignore-file no-await-in-loop -- the test waits for conditions
import assert from "node:assert/strict";
import { ACCESS_RULES } from "../../../mod/console/server/access.ts";
import { outputOf } from "../../../mod/host/linux/system/command.ts";
import { addLogin, certificateOf, PASSWORD } from "../../support/console.ts";
import { LocalCluster, type LocalNode, pause } from "../../support/local_cluster.ts";
import { shellBlocks } from "../../support/manual.ts";
import { Namespaces, namespacesMissing } from "../../support/namespaces.ts";
import { pentad } from "../../support/pentad_command.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";

const NAMES = ["nodeA", "nodeB", "nodeC"];
/** The namespace of the administrator's computer. */
const DESK = NAMES.length;
const LIMIT_MS = 120_000;
const PROCESS = "console-server";
/** What a failing service prints. Nothing about it looks like a password. */
const OUTPUT = "xyzzy";

interface World {
  readonly cluster: LocalCluster;
  readonly network: Namespaces;
  readonly floating: string;
}

async function until(what: string, isTrue: () => boolean | Promise<boolean>): Promise<void> {
  const end = performance.now() + LIMIT_MS;
  while (!await isTrue()) {
    assert.ok(performance.now() < end, what);
    await pause(250);
  }
}

/** Sends a request from the desk. The status is 0 if the server is not there, or not trusted. */
async function curl(
  { cluster, network }: World,
  request: string,
  { token = "", json, seconds = 60 }: { token?: string; json?: unknown; seconds?: number } = {},
): Promise<{ status: number; text: string }> {
  const [method = "", host, path] = request.split(" ");
  const { out } = await outputOf([
    ...network.prefix(DESK),
    ..."curl --silent --compressed --noproxy * --connect-timeout 5".split(" "),
    "--max-time",
    String(seconds),
    ...["--cacert", `${cluster.folder}/console.pem`, "--write-out", "%{http_code}"],
    ...["-X", method, "-H", `Authorization: Bearer ${token}`, `https://${host}:8845${path}`],
    ...json === undefined ? [] : ["-d", JSON.stringify(json)],
  ]);
  return { status: Number(out.slice(-3)), text: out.slice(0, -3) };
}

async function logIn(world: World, host: string, name: string): Promise<string> {
  const { status, text } = await curl(world, `POST ${host} /session`, {
    json: { name, password: PASSWORD },
  });
  assert.equal(status, 201, text);
  return JSON.parse(text).token;
}

/** Waits until a host gives this answer to a token. */
function answers(world: World, host: string, status: number, token = ""): Promise<void> {
  return until(`${host} answers ${status}`, async () => {
    return (await curl(world, `GET ${host} /session`, { token })).status === status;
  });
}

/** Runs a section of the manual on the first node, and returns what it printed. */
async function follow({ cluster, network, floating }: World, heading: string): Promise<string> {
  const script = shellBlocks("reference/console.md", heading).join("").replaceAll(
    "10.0.0.5",
    floating,
  );
  assert.notEqual(script, "");
  const prelude = 'set -eo pipefail; program=("$@"); pentad() { "${program[@]}" "$@"; }\n';
  const words = [...pentad(), "--socket", cluster.node(0).socket, "--wait", "120"];
  const { code, out, err } = await outputOf(
    [...network.prefix(0), "bash", "-c", prelude + script, "bash", ...words],
    { cwd: cluster.folder, env: { no_proxy: "*", NO_PROXY: "*" } },
  );
  assert.equal(code, 0, out + err);
  return out;
}

async function read(node: LocalNode, path: string): Promise<string> {
  return await (await node.api("GET", path)).text();
}

async function followsManual(world: World): Promise<void> {
  for (const node of world.cluster.nodes) assert.deepEqual(node.pids(PROCESS), []);
  const shown = await follow(world, "Always on");
  assert.ok(shown.includes(`ip:front\thttps://${world.floating}:8845/\tserving`), shown);
  assert.match(await follow(world, "With curl"), /"pentad.status\/1".*"done":true/s);
  await follow(world, "Logins");
}

async function isOrdinaryAndComesBack(world: World): Promise<void> {
  const node = world.cluster.node(1);
  const [pid = 0] = node.pids(PROCESS);
  const fileOf = (of: number, name: string) => Deno.readTextFileSync(`/proc/${of}/${name}`);
  const nice = Number(fileOf(pid, "stat").split(") ")[1]?.split(" ")[16]);
  const ownNice = Number(fileOf(Deno.pid, "stat").split(") ")[1]?.split(" ")[16]);
  assert.ok(nice >= Math.min(0, ownNice), `nice ${nice}`);
  assert.ok(Number(fileOf(pid, "oom_score_adj")) >= 0);
  Deno.kill(pid, "SIGKILL");
  await until("its end is logged", async () => {
    return (await read(node, "/v1/past-events")).includes('"console.not-serving"');
  });
  await answers(world, world.network.address(1), 401);
  await node.until("the warning is gone", ({ console_fault }) => console_fault === undefined);
}

async function hidesOutputFromViewers(world: World, changer: string): Promise<void> {
  const { cluster, floating } = world;
  const node = cluster.node(0);
  const json = { id: "exec:broken", command: `sh -c "echo ${OUTPUT}; exit 1"`, max_restart: 0 };
  const added = await curl(world, `POST ${floating} /v1/ha/resources`, { token: changer, json });
  assert.equal(added.status, 201, added.text);
  await node.until("it has failed everywhere", (status) => {
    return status.resources.some(({ state }) => state === "error") &&
      JSON.stringify(status).includes(OUTPUT);
  }, LIMIT_MS);
  assert.match(await read(node, "/v1/history?path=ha/resources.cfg"), /"author":"console:bob@node/);
  const token = await logIn(world, floating, "vera");
  const queries: Record<string, string> = {
    "/v1/status": "?advice=true",
    "/v1/explain": "?list=true&summary=true",
    "/v1/events": "?follow=false&routine=true",
    "/v1/capture": "?format=lines",
  };
  for (const { method, path } of ACCESS_RULES.filter(({ access }) => access === "view")) {
    const named = path.replace("{name}", "nodeB").replace("{code}", "ha.error");
    const request = `${method} ${world.network.address(0)} ${named}${queries[path] ?? ""}`;
    const isEndless = path === "/v1/capture";
    const { status, text } = await curl(world, request, { token, seconds: isEndless ? 3 : 120 });
    // This cluster has no disk and no protected service.
    const isMissing = ["/v1/disks/{name}", "/v1/services/{name}/snapshots"].includes(path);
    assert.ok(isEndless || status === (isMissing ? 404 : 200), request + text);
    assert.doesNotMatch(text, new RegExp(`.{0,200}${OUTPUT}`), request);
  }
  await node.api("DELETE", "/v1/ha/resources/exec:broken");
}

async function keepsSecrets({ cluster }: World): Promise<void> {
  const node = cluster.node(0);
  const { entries } = JSON.parse(await read(node, "/v1/history?path=priv/console-logins.json"));
  const [newest, oldest] = [entries[0].txn_id, entries.at(-1).txn_id];
  const paths = ["config-export", `history/${newest}`, `config-diff?from=${oldest - 1}`];
  for (const path of [...paths, "cluster-file", "console", "past-events"]) {
    assert.doesNotMatch(await read(node, `/v1/${path}`), /scrypt|PRIVATE KEY|horse/, path);
  }
  assert.doesNotMatch(await read(node, "/v1/config-export"), /priv\/console/);
  const undo = await node.api("POST", `/v1/history/${newest}/undo`);
  assert.equal(undo.headers.get("Pentad-Problem"), "config.cannot-undo");
}

/** The node that answers at the floating address; null if none does. */
async function nodeAt(world: World, token: string): Promise<string | null> {
  const { status, text } = await curl(world, `GET ${world.floating} /v1/status`, { token });
  assert.ok(status === 0 || status === 200, text);
  return status === 0 ? null : JSON.parse(text).node.name;
}

/** Returns the index of the node that has died. */
async function survivesItsNode(world: World, token: string): Promise<number> {
  const { cluster, network, floating } = world;
  const at = NAMES.indexOf(await nodeAt(world, token) ?? "");
  await network.plug(at, false);
  await cluster.node(at).powerCut();
  await until("another node answers", async () => await nodeAt(world, token) !== null);
  await until("a node shows the takeover's phases", async () => {
    const others = cluster.nodes.filter((_, each) => each !== at);
    const reports = await Promise.all(others.map((node) => read(node, "/v1/explain?summary=true")));
    return reports.some((text) => /"takeovers":\[\{"id":"ip:front".*"fence_s":\d/.test(text));
  });
  const { samples } = JSON.parse(
    (await curl(world, `GET ${floating} /v1/samples`, { token })).text,
  );
  assert.equal(samples.at(-1).peers.length, 2);
  return at;
}

Deno.test({
  name: "the console serves logins on every node, outlives one, and keeps its secrets",
  ignore: isSkipped("the console", await namespacesMissing() ?? programsMissing("curl")),
  async fn(test) {
    const network = await Namespaces.make(NAMES.length + 1);
    const cluster = new LocalCluster({ names: NAMES, disk: false, watchdog: "process", network });
    const floating = network.address(49);
    const world = { cluster, network, floating };
    const step = async (name: string, run: () => Promise<unknown>) =>
      assert.ok(await test.step(name, async () => void await run()));
    try {
      await cluster.form("standard");
      const first = cluster.node(0);
      await first.run("ha", "add", "ip:front", "--address", `${floating}/24`, "--wait", "120");
      await step("the manual's commands work", () => followsManual(world));
      await Promise.all([addLogin(first, "bob", "change"), addLogin(first, "vera", "view")]);
      await step("its process is ordinary, and comes back", () => isOrdinaryAndComesBack(world));
      let token = await logIn(world, network.address(0), "bob");
      await step("a viewer gets no output", () => hidesOutputFromViewers(world, token));
      await step("no export, difference or undo has its files", () => keepsSecrets(world));
      await step("a new cluster key ends all sessions", async () => {
        await first.run("join", "renew-key");
        for (const at of NAMES.keys()) await answers(world, network.address(at), 401, token);
        token = await logIn(world, floating, "bob");
      });
      let dead = 0;
      await step(
        "a session outlives its node",
        async () => dead = await survivesItsNode(world, token),
      );
      const other = NAMES.indexOf(await nodeAt(world, token) ?? "");
      const one = [...NAMES.keys()].find((at) => at !== dead && at !== other) ?? 0;
      const [node, host] = [cluster.node(one), network.address(one)];
      await step("a removed node stops serving", async () => {
        const removed = cluster.node(dead);
        await node.run("node", "confirm-dead", removed.name, "--yes", "--wait", "120");
        await node.run("config", "member", "remove", removed.name);
        await removed.start();
        await until("it serves while it is cut off", () => removed.pids(PROCESS).length > 0);
        await network.plug(dead, true);
        await until("its process has ended", () => removed.pids(PROCESS).length === 0);
        await removed.powerCut();
      });
      await step("it can be turned off", async () => {
        await node.api("DELETE", "/v1/console");
        await until("the process has ended", () => node.pids(PROCESS).length === 0);
        await node.api("PUT", "/v1/console");
        Deno.writeTextFileSync(`${cluster.folder}/console.pem`, await certificateOf(node));
        await answers(world, host, 200, token);
      });
      await step("without a quorum, a login can view but not change", async () => {
        await cluster.node(other).powerCut();
        await node.until("the quorum is lost", ({ quorate }) => !quorate, LIMIT_MS);
        token = await logIn(world, host, "bob");
        assert.match(
          (await curl(world, `GET ${host} /v1/status`, { token })).text,
          /"quorate":false/,
        );
        const refused = await curl(world, `POST ${host} /v1/config-verify`, { token });
        assert.match(refused.text, /"config.no-quorum"/);
      });
    } finally {
      await cluster.close();
      await network.close();
    }
  },
});
