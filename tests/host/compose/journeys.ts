/** What the tests do to a compose project on two hosts with real engines. @module */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { resourceId } from "../../../mod/base/id.ts";
import { NOT_FOUND, UNABLE } from "../../../mod/ha/agents/agent_driver.ts";
import type { ContainerAction } from "../../../mod/ha/agents/container/container.ts";
import { readAction } from "../../../mod/ha/kinds.ts";
import { Draft } from "../../../mod/operations/draft.ts";
import type { Cluster } from "../../../mod/operations/operation.ts";
import type { Details } from "../../../mod/operations/protect/compose/details.ts";
import { COMPOSE_HANDOVER } from "../../../mod/operations/protect/compose/handover.ts";
import { COMPOSE_RECIPE } from "../../../mod/operations/protect/compose/recipe.ts";
import {
  containerOf,
  protectTasks,
  unprotectTasks,
} from "../../../mod/operations/protect/compose/tasks.ts";
import { UPDATE } from "../../../mod/operations/protect/compose/update.ts";
import { rootOf } from "../../../mod/operations/protect/group/members.ts";
import type { Transfer } from "../../../mod/operations/protect/handover/handover.ts";
import type { Script } from "../../../mod/operations/protect/host_calls.ts";
import type { Plan } from "../../../mod/operations/protect/plan.ts";
import { plansIn, writeRecord } from "../../../mod/operations/protect/record.ts";
import { hostTask, type Task } from "../../../mod/operations/protect/task.ts";
import { healthy } from "../../api/fakes/healthy.ts";
import { ComposeHost, type DebianEngine } from "./compose_host.ts";
import { BUILD_IMAGES, type Shape } from "./shapes.ts";

const ID = resourceId("container:project");
const ROOT = rootOf({ service: { name: "project" } });
const START_MS = 900_000;
const STOP_MS = 60_000;

/** Defines `inside SERVICE COMMAND…`. */
const INSIDE = `of() { docker ps --all --quiet --filter "label=com.docker.compose.service=$1"; }
inside() { container=$(of "$1"); shift; docker exec "$container" "$@"; }`;
const POLICIES = "docker inspect --format '{{.HostConfig.RestartPolicy.Name}}' $(docker ps -aq)";

function clusterOf({ name }: ComposeHost, files = emptyTree()): Cluster {
  const status = healthy();
  return {
    files,
    status: { ...status, node: { name, id: 1, boot: "" } },
    now: Date.now(),
    waitedMs: 0,
    isOverdue: false,
    isRepeat: false,
    isDryRun: false,
    note: () => {},
    localDate: String,
  };
}

function emptyTree(): Draft {
  return new Draft({ entry: () => null, read: () => null, list: () => [] });
}

function actionOf(plan: Plan<Details>): ContainerAction {
  const given = Object.entries(containerOf(plan).properties).filter(([, value]) => value !== null);
  const properties = new Map(given.map(([key, value]) => [key, String(value)]));
  const action = readAction({ kind: "container", name: "project" }, properties);
  assert.ok(typeof action !== "string" && action.kind === "container", String(action));
  return action;
}

/** Adds a line to each place with data. Returns all lines, with the owner and mode of the place. */
async function write(host: ComposeHost, { data }: Shape, line: string): Promise<string> {
  const script = `${INSIDE}
line=$1; shift
for place; do
  inside "\${place%%:*}" sh -c 'cd "$1"; [ -e log ] || { busybox chown 999:998 .; busybox chmod 750 .; }
    echo "$2" >>log; echo $(busybox stat -c "%u %g %a" .; cat log)' sh "\${place#*:}" "$line"
done`;
  return await host.sh(script, line, ...data);
}

async function mustHave(host: ComposeHost, shape: Shape, lines: string): Promise<void> {
  const written = await write(host, shape, lines.split(" ").at(-1) ?? "");
  assert.deepEqual(written.split("\n"), shape.data.map(() => `999 998 750 ${lines}`));
  assert.equal(await host.sh("docker ps --quiet | wc -l"), String(shape.running));
}

function inWeb(host: ComposeHost, script: string): Promise<string> {
  return host.sh(`${INSIDE}\ninside web sh -c "$1"`, script);
}

/** As after a power cut just before the end of each task was recorded. */
function twice(tasks: readonly Task[]): readonly Task[] {
  return tasks.flatMap((each) => [each, each]);
}

function findComposeFile(shape: Shape, folder: string): string {
  return `${folder}/${Object.keys(shape.files).find((path) => /compose\.ya?ml$/.test(path))}`;
}

async function inspect(host: ComposeHost, file: string): Promise<Plan<Details>> {
  const request = { service: file, data: [], config: [] };
  const service = await host.answer(COMPOSE_RECIPE.inspect(request, clusterOf(host)));
  const plan = { recipe: "compose", request, service, address: null, hosts: {}, disk: null };
  return { ...plan, source: "nodeA", standby: "nodeB" } as Plan<Details>;
}

/** Takes the host's tasks of `service unmanage` and `manage`, with `script` between them. */
async function workByHand(
  host: ComposeHost,
  plan: Plan<Details>,
  script: string,
): Promise<Plan<Details>> {
  const task = (run: Script) => hostTask(plan, { name: "by hand", node: host.name, run });
  await host.take(
    [false, true].map((runs) => task(COMPOSE_HANDOVER.release(plan, runs))),
    clusterOf(host),
  );
  await host.sh(`${INSIDE}\n${script}`);
  const given = { plan, stamp: "now" } as Transfer<Details>;
  const service = await host.answer(COMPOSE_HANDOVER.inspect(given, clusterOf(host)));
  const transfer = { ...given, plan: { ...given.plan, service } };
  const tasks = COMPOSE_HANDOVER.adopt?.(transfer, task(COMPOSE_HANDOVER.stop(plan))) ?? [];
  await host.take(twice(tasks.filter(({ node }) => node !== undefined)), clusterOf(host));
  return transfer.plan;
}

/** Takes the steps of `ha update` up to the restart, and returns the plan that it has recorded. */
async function update(host: ComposeHost, plan: Plan<Details>): Promise<Plan<Details>> {
  const files = emptyTree();
  const { store, engine } = containerOf(plan).properties;
  files.write(
    "ha/resources.cfg",
    encodeText(`container: project\n\tstore ${store}\n\tengine ${engine}\n`),
  );
  writeRecord(files, plan);
  let state: unknown = { phase: "reading", plan, pulls: true };
  for (;;) {
    const step = await host.answer(UPDATE.steps?.next(state, clusterOf(host, files)) ?? {});
    assert.ok(!("problem" in step), JSON.stringify(step));
    if ("result" in step) return plansIn(files)[0] as Plan<Details>;
    if ("state" in step) state = step.state;
  }
}

/** It goes into a store, fails over, is updated and becomes a plain one again. */
export async function runLifeCycle(
  shape: Shape,
  folder: string,
  [a, b]: readonly [ComposeHost, ComposeHost],
  t: Deno.TestContext,
) {
  const file = findComposeFile(shape, folder);
  // The standby has older images by the same names, to which the update goes back.
  await b.sh(BUILD_IMAGES, "two");
  await b.sh("for each in app db; do docker tag localhost/$each:1 localhost/$each:two; done");
  await a.sh(BUILD_IMAGES, "one");
  await a.sh(`cd "$1/project"; ${shape.up}`, folder);
  await mustHave(a, shape, "plain");
  const secret = await inWeb(a, 'echo "$SECRET"');
  let plan = await inspect(a, file);
  const action = actionOf(plan);
  const image =
    plan.service.details.layout.images.findLast(({ name }) => /\/(app|db):1$/.test(name))?.name ??
      "";
  const must = async (name: string, body: () => Promise<void>) =>
    assert.ok(await t.step(name, body));
  const start = async (host: ComposeHost) =>
    assert.equal((await host.node.start(ID, action, START_MS)).failure, null);

  await must("the plan holds no secret, and the other host lacks nothing", async () => {
    assert.doesNotMatch(JSON.stringify(plan), /word|from a file/);
    assert.deepEqual(await b.answer(COMPOSE_RECIPE.inspectHost?.(plan, clusterOf(b)) ?? []), []);
    assert.equal((await b.node.look(ID, action)).failure, NOT_FOUND);
  });
  await must("another container that mounts the project's data is named", async () => {
    const other = `docker run --detach --name other --label com.docker.compose.project=elsewhere \\
      --stop-signal KILL --volume "$1:/data" localhost/app:1 sleep 9999`;
    await a.sh(other, `${folder}/project`);
    await assert.rejects(inspect(a, file), /container "other" has a bind mount of/);
    await a.sh("docker rm --force other");
  });
  await must("an undo after the start brings back the original", async () => {
    const { prepare, stop } = protectTasks(plan);
    await a.take([...prepare, ...stop], clusterOf(a));
    await start(a);
    await write(
      a,
      { ...shape, data: shape.data.filter((place) => place.startsWith("db:")) },
      "undone",
    );
    assert.equal((await a.node.stop(ID, STOP_MS)).failure, null);
    await a.take(twice(stop).toReversed(), clusterOf(a), "undo");
    await mustHave(a, shape, "plain again");
    assert.match(await a.sh(POLICIES), /always|unless-stopped/);
  });
  await must("it runs from the store, and the engine knows no restart policy", async () => {
    plan = await inspect(a, file);
    const { prepare, stop } = protectTasks(plan);
    await a.take(prepare, clusterOf(a));
    await mustHave(a, shape, "plain again late");
    await a.take(twice(stop), clusterOf(a));
    await start(a);
    await mustHave(a, shape, "plain again late a");
    assert.doesNotMatch(await a.sh(POLICIES), /always|unless-stopped|on-failure/);
    assert.deepEqual(await a.node.health(ID, action), { state: "running" });
  });
  await must("a new daemon restarts a container that has crashed, and only that", async () => {
    await a.node.crash();
    await a.node.boot().list();
    await a.sh(`${INSIDE}\ndocker kill "$(of web)"; docker wait "$(of web)"`);
    assert.match(JSON.stringify(await a.node.health(ID, action)), /"restarted [\w-]*web[\w-]*"/);
    assert.deepEqual(await a.node.health(ID, action), { state: "running" });
  });
  await must(
    "a host without the images takes over, despite an edit that is half done",
    async () => {
      assert.equal((await a.node.killAll()).failure, null);
      assert.equal(
        await a.sh('docker ps --all --quiet; grep -F "/.compose/" /proc/self/mountinfo || :'),
        "",
      );
      const text = Deno.readTextFileSync(file);
      Deno.writeTextFileSync(file, "services: [");
      await start(b);
      Deno.writeTextFileSync(file, text);
      await mustHave(b, shape, "plain again late a b");
      assert.equal(await inWeb(b, 'cat /version; echo "$SECRET"'), `one\n${secret}`);
      assert.equal(await b.sh('docker run --rm "$1" cat /version', image), "one");
    },
  );
  await must(
    "an update takes older images and new volumes, but no data outside the disk",
    async () => {
      const text = Deno.readTextFileSync(file);
      const withVolume = (source: string) =>
        text.replace(/^volumes:\n/m, "volumes:\n  fresh:\n").replace(
          /^services:\n/m,
          `services:\n  seed: {image: "localhost/app:1", command: [sh], volumes: ["${source}:/seeded"]}\n`,
        );
      plan = { ...plan, source: "nodeB", standby: "nodeA" };
      await b.sh("for each in app db; do docker tag localhost/$each:two localhost/$each:1; done");
      Deno.writeTextFileSync(file, withVolume("/srv/elsewhere"));
      await assert.rejects(update(b, plan), /\/srv\/elsewhere is not on the project's disk/);
      Deno.writeTextFileSync(file, withVolume("fresh"));
      plan = await update(b, plan);
      assert.equal((await b.node.stop(ID, STOP_MS)).failure, null);
      await start(b);
      await mustHave(b, shape, "plain again late a b new");
      assert.equal(await inWeb(b, "cat /version"), "two");
      assert.equal(await b.sh('stat -c %u "$1"/.compose/volumes/project_fresh/file', ROOT), "472");
    },
  );
  await must("a volume that its administrator has recreated comes into the store", async () => {
    assert.equal((await b.node.stop(ID, STOP_MS)).failure, null);
    plan = await workByHand(
      b,
      plan,
      `docker rm --force $(of seed); docker volume rm project_fresh; docker volume create project_fresh
      docker run --rm --volume project_fresh:/to localhost/app:1 sh -c 'echo restored >/to/file'`,
    );
    await start(b);
    const files =
      'cd "$1"/.compose; cat volumes/project_fresh/file replaced/now/project_fresh/file';
    assert.equal(await b.sh(files, ROOT), "restored\nseed");
  });
  await must("unprotect leaves the user's own project with the present data", async () => {
    const { prepare, stopped, start } = unprotectTasks(plan);
    assert.deepEqual(
      (await b.answer(COMPOSE_RECIPE.inspectWayBack?.(plan) ?? assert.fail())).lacks,
      [],
    );
    await b.take(prepare, clusterOf(b));
    await mustHave(b, shape, "plain again late a b new last");
    assert.equal((await b.node.stop(ID, STOP_MS)).failure, null);
    await b.take(stopped, clusterOf(b));
    await b.sh('umount "$1"', ROOT);
    await b.take(twice(start), clusterOf(b));
    await mustHave(b, shape, "plain again late a b new last free");
    assert.match(await b.sh(POLICIES), /always|unless-stopped/);
    assert.equal(await inWeb(b, "cat /version"), "two");
  });
}

/** Makes podman's storage forget a container that its database has, as a power cut can. */
const DAMAGE = `${INSIDE}
root=$(docker info --format '{{.Store.GraphRoot}}')
python3 -c 'import json, sys
kept = [each for each in json.load(open(sys.argv[1])) if not each["id"].startswith(sys.argv[2])]
json.dump(kept, open(sys.argv[1], "w"))' "$root/vfs-containers/containers.json" "$(of web)"
! docker container inspect "$(of web)"`;

/** A damaged container is replaced only if nothing runs, and if the data is in the store. */
export async function recoverFromDamage(shape: Shape, folder: string, host: ComposeHost) {
  const file = findComposeFile(shape, folder);
  await host.sh(BUILD_IMAGES, "one");
  await host.sh(`cd "$1/project"; ${shape.up}`, folder);
  await mustHave(host, shape, "before");
  const plan = await inspect(host, file);
  await host.take(Object.values(protectTasks(plan)).flat(), clusterOf(host));
  const stored = actionOf(plan);
  const look = async (action: ContainerAction) => (await host.node.look(ID, action)).failure ?? "";
  assert.equal((await host.node.start(ID, stored, START_MS)).failure, null);
  assert.equal((await host.node.stop(ID, STOP_MS)).failure, null);
  await host.sh(DAMAGE);

  await host.sh(`${INSIDE}\ndocker start "$(of db)"`);
  assert.match(await look(stored), /engine is not responding/);
  await host.sh(`${INSIDE}\ndocker stop --time 0 "$(of db)"`);

  const plain = { ...stored, runs: { compose: file } };
  assert.ok((await look(plain)).startsWith(`${UNABLE}the engine cannot read`));
  assert.match((await host.node.start(ID, plain, START_MS)).failure ?? "", /engine cannot read/);

  assert.equal(await look(stored), NOT_FOUND);
  assert.equal((await host.node.start(ID, stored, START_MS)).failure, null);
  await mustHave(host, shape, "before after");
  assert.equal((await host.node.stop(ID, STOP_MS)).failure, null);
}

/** It is protected on the first host, runs on both, and becomes a plain one on the second. */
export async function goThereAndBack(
  shape: Shape,
  folder: string,
  [a, b]: readonly [ComposeHost, ComposeHost],
) {
  const lines: string[] = [];
  const mustServe = async (host: ComposeHost) => {
    lines.push(host.name);
    await mustHave(host, shape, lines.join(" "));
    assert.equal(await inWeb(host, 'echo "$(cat /said) $BUILT"'), "pa$word 1");
  };
  await a.sh(BUILD_IMAGES, "one");
  await a.sh(`cd "$1/project"; ${shape.up}`, folder);
  await mustServe(a);
  const plan = await inspect(a, `${folder}/project/compose.yaml`);
  assert.deepEqual(await b.answer(COMPOSE_RECIPE.inspectHost?.(plan, clusterOf(b)) ?? []), []);
  await a.take(Object.values(protectTasks(plan)).flat(), clusterOf(a));
  for (const [at, host] of [a, b, a, b].entries()) {
    assert.equal((await host.node.start(ID, actionOf(plan), START_MS)).failure, null);
    await mustServe(host);
    assert.deepEqual(await host.node.health(ID, actionOf(plan)), { state: "running" });
    if (at < 3) assert.equal((await host.node.stop(ID, STOP_MS)).failure, null);
  }
  // As after a takeover by version 0.2.0, which named no image.
  await b.sh("docker rmi localhost/db:1");
  assert.deepEqual(
    (await b.answer(COMPOSE_RECIPE.inspectWayBack?.(plan) ?? assert.fail())).lacks,
    [],
  );
  const { prepare, stopped, start } = unprotectTasks(plan);
  await b.take(prepare, clusterOf(b));
  assert.equal((await b.node.stop(ID, STOP_MS)).failure, null);
  await b.take([...stopped, ...start], clusterOf(b));
  await mustServe(b);
}

export async function withProject(
  shape: Shape,
  engines: readonly DebianEngine[],
  body: (folder: string, hosts: readonly [ComposeHost, ComposeHost]) => Promise<void>,
): Promise<void> {
  // What is below /tmp counts as the host's own.
  const folder = Deno.makeTempDirSync({ dir: "/var/tmp", prefix: "pentad-compose-" });
  const hosts = [
    new ComposeHost("nodeA", engines[0]),
    new ComposeHost("nodeB", engines[1]),
  ] as const;
  try {
    for (const [path, text] of Object.entries({ ...shape.files, "disk/.keep": "" })) {
      Deno.mkdirSync(`${folder}/${path.slice(0, path.lastIndexOf("/"))}`, { recursive: true });
      Deno.writeTextFileSync(`${folder}/${path}`, text);
    }
    await Promise.all(hosts.map((host) => host.open(ROOT, `${folder}/disk`)));
    await body(folder, hosts);
  } finally {
    await Promise.all(hosts.map((host) => host.close()));
    Deno.removeSync(folder, { recursive: true });
  }
}
