/** Containers under the real keeper, with the real podman. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { readAction } from "../../../mod/ha/kinds.ts";
import type { ContainerAction } from "../../../mod/ha/agents/container/container.ts";
import { boottime } from "../../../mod/host/ffi/pidfd.ts";
import { readStat } from "../../../mod/host/linux/process/proc.ts";
import { pause } from "../../../mod/host/linux/process/process_tracker.ts";
import { NOT_FOUND } from "../../../mod/ha/agents/agent_driver.ts";
import { ContainerEngine, enginesMissing, IMAGE } from "../../support/container_engine.ts";
import { ImageRegistry } from "../../support/image_registry.ts";
import { AgentNode } from "../agent_world.ts";
import { LOCAL_DATA } from "../../../mod/base/problem/running_faults.ts";

const missing = await enginesMissing();
if (missing !== null) console.log(`skipped  containers: ${missing}`);

const ID = resourceId("container:shop");

interface World {
  readonly node: AgentNode;
  readonly engine: ContainerEngine;
  action(properties: Readonly<Record<string, string>>): ContainerAction;
}

function withEngine(name: string, body: (world: World) => Promise<void>): void {
  Deno.test(name, { ignore: missing !== null }, async () => {
    const engine = new ContainerEngine();
    const node = new AgentNode([], "/nonexistent");
    try {
      await engine.open();
      engine.install(node.folder);
      const image = await engine.pinned();
      const action = (properties: Readonly<Record<string, string>>) => {
        const all = "compose" in properties ? properties : { image, ...properties };
        const read = readAction({ kind: "container", name: "shop" }, new Map(Object.entries(all)));
        assert.ok(typeof read !== "string" && read.kind === "container", String(read));
        return read;
      };
      node.boot();
      await body({ node, engine, action });
    } finally {
      await node.close();
      await engine.close();
    }
  });
}

withEngine(
  "a container starts, is checked, stops, and starts again",
  async ({ node, engine, action }) => {
    const folder = `${engine.folder}/data`;
    Deno.mkdirSync(folder);
    // It writes before it sets its trap, so that an early stop cannot end it without the line.
    const shop = action({
      ...{ volumes: `${folder}:/data`, env: "'NAME=a b'" },
      command: `sh -c 'echo "$NAME" >> /data/log; trap "exit 0" TERM; while :; do sleep 0.1; done'`,
    });
    assert.deepEqual(await node.start(ID, shop), { kind: "done", tag: 1, failure: null });
    assert.deepEqual(await engine.running(), ["shop"]);
    assert.deepEqual(await node.health(ID, shop), { state: "running" });
    assert.equal((await node.stop(ID)).failure, null);
    assert.deepEqual([await engine.running(), node.held()], [[], []]);
    assert.deepEqual(await node.health(ID, shop), { state: "stopped" });
    assert.equal((await node.start(ID, shop)).failure, null);
    while (Deno.readTextFileSync(`${folder}/log`) !== "a b\na b\n") await pause(10);
  },
);

withEngine(
  "a container gets its variables unchanged, and they are in no program's arguments",
  async ({ node, engine, action }) => {
    const [folder, program] = [engine.folder, `${engine.folder}/docker`];
    const logging = Deno.readTextFileSync(program)
      .replace("\n", `\ncat /proc/$$/cmdline /proc/$PPID/cmdline >> ${folder}/arguments\n`);
    Deno.writeTextFileSync(program, logging);
    Deno.writeTextFileSync(`${folder}/own`, "DB_PASSWORD=overridden\n");
    const variables = ['DB_PASSWORD= "hunter2" $x \\n #', "PATH=/bin", "a.b-c=d=e", "EMPTY="];
    const shop = action({
      env: variables.map((each) => `'${each}'`).join(" "),
      options: `--env-file ${folder}/own`,
      command: "sleep 1000",
    });
    assert.equal((await node.start(ID, shop)).failure, null);
    const inside = Deno.readTextFileSync(`/proc/${await engine.pidOf("shop")}/environ`).split("\0");
    assert.deepEqual(variables.filter((each) => !inside.includes(each)), []);
    const seen = Deno.readTextFileSync(`${folder}/arguments`);
    assert.match(seen, /--detach/);
    assert.doesNotMatch(seen, /hunter2/);
  },
);

withEngine(
  "the keeper kills a container when the lease expires, even if the daemon hangs",
  async (world) => {
    const { node, engine, action } = world;
    assert.equal((await node.start(ID, action({ command: "sleep 1000" }))).failure, null);
    await node.lease(boottime() + 300);
    await node.list();
    node.signal("SIGSTOP");
    while ((await engine.running()).length > 0) await pause(20);
    node.signal("SIGCONT");
  },
);

withEngine("a container is killed even if its engine does not respond", async (world) => {
  const { node, engine, action } = world;
  assert.equal((await node.start(ID, action({ command: "sleep 1000" }))).failure, null);
  const pid = await engine.pidOf("shop");
  engine.crash(node.folder);
  await node.killAll();
  assert.equal(readStat(pid), null);
});

withEngine(
  "a manually started container is adopted, unless it restarts automatically",
  async (world) => {
    const { node, engine, action } = world;
    const shop = action({ command: "sleep 1000" });
    assert.equal((await node.look(ID, shop)).failure, NOT_FOUND);
    await engine.podman(
      "run",
      "--detach",
      "--name",
      "shop",
      "--restart",
      "always",
      IMAGE,
      "sleep",
      "1000",
    );
    assert.match(
      (await node.look(ID, shop)).failure ?? "",
      /restart policy "always".*docker update/,
    );
    await engine.podman("rm", "--force", "--time", "0", "shop");
    const own = await engine.podman("run", "--detach", "--name", "shop", IMAGE, "sleep", "1000");
    assert.equal((await node.look(ID, shop)).failure, null);
    assert.equal((await node.killAll()).failure, null);
    assert.deepEqual(await engine.running(), []);
    // The data that the user kept in the container is still there.
    assert.equal((await node.start(ID, shop)).failure, null);
    const names = (await engine.podman("ps", "--all", "--format", "{{.Names}}")).split("\n").sort();
    assert.deepEqual(names, ["shop", `shop-${own.slice(0, 12)}`]);
  },
);

withEngine(
  "a container's health follows its image's and the administrator's checks",
  async (world) => {
    const { node, engine, action } = world;
    const mark = `${engine.folder}/healthy`;
    const shop = action({
      ...{ command: "sleep 1000", monitor: `test -e ${mark}` },
      options: "--health-cmd 'test -e /tmp/healthy' --health-retries 1 --health-interval disable",
    });
    assert.equal((await node.start(ID, shop)).failure, null);
    assert.match(
      JSON.stringify(await node.health(ID, shop)),
      /failed.*its check failed: exit status 1/,
    );
    Deno.writeTextFileSync(mark, "");
    assert.deepEqual(await node.health(ID, shop), { state: "running" });
    await assert.rejects(engine.podman("healthcheck", "run", "shop"));
    assert.match(JSON.stringify(await node.health(ID, shop)), /the health check of container/);
    await engine.podman("kill", "shop");
    assert.deepEqual(await node.health(ID, shop), { state: "stopped" });
  },
);

withEngine("a node reports a missing image or directory", async ({ node, engine, action }) => {
  const none = { image: `localhost/none@sha256:${"0".repeat(64)}`, command: "sleep 1000" };
  assert.match((await node.start(ID, action(none))).failure ?? "", /image is not on this node/);
  const elsewhere = action({ command: "sleep 1000", volumes: `${engine.folder}/none:/data` });
  assert.match(
    (await node.look(ID, elsewhere)).failure ?? "",
    /perhaps.*none" does not exist here/,
  );
  const { failure, scope } = await node.start(ID, elsewhere);
  assert.match(failure ?? "", /^"\/.*none" does not exist here$/);
  assert.equal(scope, "node");
  assert.equal((await node.stop(ID)).failure, null);
});

withEngine(
  "a compose project is started and killed as a unit",
  async ({ node, engine, action }) => {
    const compose = `${engine.folder}/compose.yml`;
    const write = (...more: readonly string[]) => {
      const service = (
        name: string,
      ) => [
        `  ${name}:`,
        `    image: ${IMAGE}`,
        "    command: sleep 1000",
        ...more,
      ];
      const lines = ["services:", ...service("web"), ...service("db")];
      Deno.writeTextFileSync(compose, `${lines.join("\n")}\n`);
    };
    const shop = action({ compose });
    write("    restart: always");
    const refused = await node.start(ID, shop);
    assert.match(refused.failure ?? "", /restart policy "always"/);
    assert.equal(refused.scope, "everywhere");
    assert.equal((await node.stop(ID)).failure, null);
    write();
    // Its images are on this node, so nothing is fetched.
    let found = await node.look(ID, shop);
    while (/being fetched/.test(found.failure ?? "")) found = await node.look(ID, shop);
    assert.equal(found.failure, NOT_FOUND);
    assert.equal((await node.start(ID, shop)).failure, null);
    assert.equal((await engine.running()).length, 2);
    assert.deepEqual(await node.health(ID, shop), { state: "running" });
    assert.equal((await node.killAll()).failure, null);
    assert.deepEqual([await engine.running(), node.held()], [[], []]);
  },
);

withEngine("an image is fetched in advance, and only in the specified version", async (world) => {
  const { node, engine, action } = world;
  await using registry = await ImageRegistry.of(engine);
  const image = `${registry.name}@${registry.digest}`;
  const shop = action({ image, command: "sleep 1000" });
  assert.match((await node.look(ID, shop)).failure ?? "", /image is being fetched/);
  let found = await node.look(ID, shop);
  while (/being fetched/.test(found.failure ?? "")) found = await node.look(ID, shop);
  assert.equal(found.failure, NOT_FOUND);
  assert.equal((await node.start(ID, shop)).failure, null);
  assert.equal((await node.stop(ID, 0)).failure, null);
  const other = `${registry.name}@sha256:${"0".repeat(64)}`;
  const none = action({ image: other, command: "sleep 1000" });
  found = await node.look(ID, none);
  while (/being fetched/.test(found.failure ?? "")) found = await node.look(ID, none);
  assert.match(
    found.failure ?? "",
    /cannot start here: its image cannot be fetched: .*(404|unknown)/,
  );
});

/**
 * Counts the container's starts in the volume that its image declares. It sets its trap afterwards,
 * because a container's first process ignores SIGTERM until then, so no stop can come before the count.
 */
const COUNTING = `sh -c 'echo x >> /data/starts; trap "exit 0" TERM; while :; do sleep 0.1; done'`;

/** Starts the resource, and returns how often `container` has started with its current data. */
async function startAndCount(
  { node, engine }: World,
  action: ContainerAction,
  container: string,
): Promise<number> {
  assert.equal((await node.start(ID, action)).failure, null);
  const health = await node.health(ID, action);
  assert.deepEqual(health, { state: "running", why: `${LOCAL_DATA}: ${container}:/data` });
  assert.equal((await node.stop(ID)).failure, null);
  const source = '{{range .Mounts}}{{if eq .Destination "/data"}}{{.Source}}{{end}}{{end}}';
  const folder = await engine.podman("container", "inspect", "--format", source, container);
  return Deno.readTextFileSync(`${folder}/starts`).trim().split("\n").length;
}

withEngine(
  "a container keeps the volume that its image declares, and reports it",
  async (world) => {
    const { node, engine, action } = world;
    const name = await engine.buildWithVolume();
    const id = await engine.podman("image", "inspect", "--format", "{{.Id}}", name);
    const properties = { image: `${name}@sha256:${id}`, command: COUNTING };
    assert.equal(await startAndCount(world, action(properties), "shop"), 1);
    const broken = await node.start(ID, action({ ...properties, options: "--no-such-option" }));
    assert.match(broken.failure ?? "", /^start: /);
    assert.equal((await node.stop(ID)).failure, null);
    assert.equal(await startAndCount(world, action(properties), "shop"), 2);
    assert.equal(await engine.podman("ps", "--all", "--format", "{{.Names}}"), "shop");
  },
);

withEngine("a compose project keeps its volumes, and needs its directories", async (world) => {
  const { node, engine, action } = world;
  const compose = `${engine.folder}/compose.yml`;
  const db = {
    image: await engine.buildWithVolume(),
    command: COUNTING,
    volumes: ["./files:/files"],
  };
  Deno.writeTextFileSync(compose, JSON.stringify({ services: { db } }));
  const { failure, scope } = await node.start(ID, action({ compose }));
  assert.deepEqual([failure, scope], [`"${engine.folder}/files" does not exist here`, "node"]);
  Deno.mkdirSync(`${engine.folder}/files`);
  assert.equal(await startAndCount(world, action({ compose }), "shop_db_1"), 1);
  assert.equal(await startAndCount(world, action({ compose }), "shop_db_1"), 2);
});
