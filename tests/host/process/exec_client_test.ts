/**
 * Clients of another service under the real keeper. A fake docker and its engine keep containers
 * running when their client is killed.
 */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { boottime } from "../../../mod/host/ffi/pidfd.ts";
import { pause } from "../../../mod/host/linux/process/process_tracker.ts";
import type { ExecAction } from "../../../mod/ha/agents/action.ts";
import { AgentNode } from "../agent_world.ts";

const ID = resourceId("exec:app");
/** A client that reacts to SIGTERM exits much sooner, even on a busy host. */
const GRACE_MS = 60_000;
/** So that a container that is left over fails its test, instead of blocking it. */
const LOOKS = 500;

/**
 * Reads container names and starts each container, but not as a child of the client that named it.
 */
const ENGINE = `while read -r name; do
  setsid sleep 1000 </dev/null >/dev/null 2>&1 &
  echo $! >"$1/$name.new"; mv "$1/$name.new" "$1/$name.pid"
done <>"$1/engine"`;

/** With `deaf` among the arguments, the container ignores SIGTERM. */
const DOCKER = `#!/bin/sh
here=\${0%/*}
lives() { grep -qs '^State:.[^ZX]' "/proc/$(cat "$here/$1.pid")/status"; }
verb=$1; shift
case $verb in
run|start)
  [ "$1" != --label ] || echo "$2" >"$here/$$.label"
  case " $* " in *" deaf "*) trap '' TERM ;; *) trap 'kill "$(cat "$here/$$.pid")"' TERM ;; esac
  echo $$ >"$here/engine"
  until [ -e "$here/$$.pid" ]; do sleep 0.01; done
  while lives $$; do sleep 0.05; done ;;
ps)
  case "$*" in *created*) exit 0 ;; esac
  label=\${*##*label=}
  for each in $(grep -lxF "$label" "$here"/*.label); do
    each=\${each##*/}; ! lives "\${each%.label}" || echo "\${each%.label}"
  done ;;
stop)
  shift 2
  for each; do kill -9 "$(cat "$here/$each.pid")"; while lives "$each"; do sleep 0.01; done; done ;;
esac
`;

interface Engine {
  readonly node: AgentNode;
  /** A docker command, as an administrator would define it. */
  action(...args: readonly string[]): ExecAction;
  /** Number of running containers. */
  running(): number;
  /** Deletes the node's clean-up records, as if there had never been any. */
  forget(): void;
}

async function withEngine(body: (engine: Engine) => Promise<void>): Promise<void> {
  const node = new AgentNode([], "/nonexistent");
  const folder = Deno.makeTempDirSync({ prefix: "pentad-engine-" });
  Deno.writeTextFileSync(`${folder}/docker`, DOCKER, { mode: 0o755 });
  await new Deno.Command("mkfifo", { args: [`${folder}/engine`] }).output();
  const engine = new Deno.Command("sh", {
    args: ["-c", ENGINE, "sh", folder],
    clearEnv: true,
    env: { PATH: "/usr/bin:/bin" },
    stdin: "null",
  }).spawn();
  const pids = () =>
    [...Deno.readDirSync(folder)].filter(({ name }) => name.endsWith(".pid"))
      .map(({ name }) => Number(Deno.readTextFileSync(`${folder}/${name}`)))
      .filter((pid) => {
        try {
          return /^State:.[^ZX]/m.test(Deno.readTextFileSync(`/proc/${pid}/status`));
        } catch {
          return false;
        }
      });
  try {
    node.boot();
    await body({
      node,
      action: (...args) => ({
        kind: "exec",
        command: [`${folder}/docker`, ...args],
        monitor: null,
      }),
      running: () => pids().length,
      forget: () => Deno.removeSync(`${node.folder}/held/${ID}`),
    });
  } finally {
    await node.close();
    for (const pid of pids()) Deno.kill(pid, "SIGKILL");
    engine.kill("SIGKILL");
    await engine.status;
    Deno.removeSync(folder, { recursive: true });
  }
}

async function started({ node, running }: Engine, action: ExecAction): Promise<void> {
  assert.equal((await node.start(ID, action)).failure, null);
  while (running() === 0) await pause(10);
}

Deno.test("killing all resources also stops a killed client's container", async () => {
  await withEngine(async (engine) => {
    const { node, running, action } = engine;
    await started(engine, action("run", "app"));
    assert.deepEqual(await node.health(ID, action("run", "app")), { state: "running" });
    assert.equal((await node.killAll()).failure, null);
    assert.equal(running(), 0);
    assert.deepEqual(node.held(), []);
  });
});

Deno.test("the keeper stops a client's container at lease expiry, even if the daemon hangs", async () => {
  await withEngine(async (engine) => {
    const { node, running, action } = engine;
    await started(engine, action("run", "app"));
    await node.lease(boottime() + 300);
    await node.list();
    node.signal("SIGSTOP");
    for (let look = 0; look < LOOKS && running() > 0; look++) await pause(20);
    const left = running();
    node.signal("SIGCONT");
    assert.equal(left, 0);
  });
});

Deno.test("a stop kills a container that ignores SIGTERM", async () => {
  await withEngine(async (engine) => {
    const { node, running, action } = engine;
    await started(engine, action("run", "deaf"));
    assert.equal((await node.stop(ID, 100)).failure, null);
    assert.equal(running(), 0);
    assert.deepEqual(node.held(), []);
  });
});

Deno.test("a node is not clean while a cleanup fails, and no other node may start the resource", async () => {
  await withEngine(async (engine) => {
    const { node, action } = engine;
    const mark = `${node.folder}/may-end`;
    const cleanup = ["/bin/sh", "-c", `test -e ${mark}`];
    await started(engine, { ...action("start", "app"), cleanup });
    assert.match((await node.killAll()).failure ?? "", /"exec:app" is not cleaned up/);
    assert.deepEqual(await node.list(), [ID]);
    Deno.writeTextFileSync(mark, "");
    assert.equal((await node.killAll()).failure, null);
  });
});

Deno.test("a corrected cleanup is used if it is for the same command", async () => {
  await withEngine(async (engine) => {
    const { node, action } = engine;
    const app = { ...action("start", "app"), cleanup: ["/bin/sh", "-c", "exit 3"] };
    const cleanup = ["/bin/sh", "-c", "exit 0"];
    await started(engine, app);
    const another = { ...app, command: [...app.command, "another"], cleanup };
    for (const defined of [undefined, app, another]) {
      assert.match((await node.stop(ID, GRACE_MS, defined)).failure ?? "", /is not cleaned up/);
    }
    assert.equal((await node.stop(ID, GRACE_MS, { ...app, cleanup })).failure, null);
    assert.deepEqual(node.held(), []);
  });
});

Deno.test("a resource whose cleanup command cannot run here is not started here", async () => {
  await withEngine(async ({ node, action }) => {
    const cleanup = ["dokcer", "compose", "kill"];
    const { failure, scope } = await node.start(ID, { ...action("start", "app"), cleanup });
    assert.match(
      failure ?? "",
      /cleanup command cannot run here: "dokcer" is not an executable program/,
    );
    assert.equal(scope, "node");
    assert.deepEqual(node.held(), []);
  });
});

Deno.test("without a cleanup command, only a client's own exit proves that it has stopped", async () => {
  await withEngine(async (engine) => {
    const { node, running, action, forget } = engine;
    const app = action("start", "app");
    await started(engine, app);
    const health = await node.health(ID, app);
    assert.ok(health.state === "running" && /outlive that client/.test(health.why ?? ""));
    assert.equal((await node.stop(ID, GRACE_MS)).failure, null);
    assert.equal(running(), 0);

    await started(engine, action("start", "deaf"));
    for (const look of ["at once", "and later"]) {
      assert.match((await node.stop(ID, 100)).failure ?? "", /outlive that client/, look);
    }
    assert.match((await node.killAll()).failure ?? "", /is not cleaned up.*outlive that client/);
    assert.equal(running(), 1);
    forget();
  });
});

Deno.test("a client started by an older version is treated as having no cleanup command", async () => {
  await withEngine(async (engine) => {
    const { node, action, forget } = engine;
    const app = action("run", "app");
    await started(engine, app);
    await node.crash();
    forget();
    node.boot();
    assert.deepEqual(await node.list(), [ID]);
    const health = await node.health(ID, app);
    assert.ok(health.state === "running" && /to restart it, run/.test(health.why ?? ""));
    assert.deepEqual(node.held(), [ID]);
    assert.match((await node.killAll()).failure ?? "", /is not cleaned up/);
    forget();
  });
});
