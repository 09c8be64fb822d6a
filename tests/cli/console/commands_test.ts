/** The command that the console shows for a change sends the same request as the console. */
import assert from "node:assert/strict";
import { problemResponse } from "../../../mod/api/http/problem_json.ts";
import { splitWords } from "../../../mod/base/text/words.ts";
import type { ApiRequest } from "../../../mod/console/browser/api/request.ts";
import {
  entriesOf,
  type Field,
  type OpenApi,
  type Texts,
} from "../../../mod/console/browser/changes/fields.ts";
import {
  type Change,
  commandName,
  commandText,
  type Task,
} from "../../../mod/console/browser/changes/task.ts";
import * as cluster from "../../../mod/console/browser/changes/tasks/cluster.ts";
import * as definitions from "../../../mod/console/browser/changes/tasks/definitions.ts";
import * as hosts from "../../../mod/console/browser/changes/tasks/hosts.ts";
import * as services from "../../../mod/console/browser/changes/tasks/services.ts";
import { serviceNamed } from "../../../mod/console/browser/services/service.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";
import { threeNodes } from "../../operations/drills/victim.ts";
import { cli, done, withDaemon, type World } from "../world.ts";

/** What a shell would change, if the command did not quote it. */
const AWKWARD = `-x it's "$HOME" \\ \`id\`; <b>ä</b>`;
const TASKS = { ...cluster, ...definitions, ...hosts, ...services };
const NOT_TASKS = ["progressOf", "targetsOf"];

/** Fields that the command line always sends, with the values that the API assumes without them. */
const DEFAULTS: Readonly<Record<string, unknown>> = { profile: "standard", disk: null, with: [] };

type Use = readonly [task: Task, texts?: Texts];

/** Fills in every field of a form. */
function filled(task: Task, api: OpenApi, given: Texts): Use {
  const texts = fieldsOf(task, api, given).map((field) => [field.name, exampleOf(field)]);
  return [task, { ...Object.fromEntries(texts), ...given }];
}

function exampleOf({ type, choices, schema }: Field): string {
  if (type === "choice") return choices.at(-1) ?? "";
  if (type === "switch") return "on";
  if (type === "list") return "/srv/one\n/srv/it's two";
  if (type === "words") return `a=1\nb=${AWKWARD}`;
  return schema.type === "string" ? AWKWARD : String(schema.maximum);
}

function fieldsOf({ form }: Task, api: OpenApi, texts: Texts): readonly Field[] {
  const { main = [], more = [] } = form?.fields(api, { ...form.initial, ...texts }) ?? {};
  return [...main, ...more];
}

/** Every task by the name under which it is exported, in each of its variants. */
function usesOf(status: StatusDocument, api: OpenApi): Record<string, readonly Use[]> {
  const both = ["exec:web", "group:app"].map((id) => serviceNamed(status, id) ?? assert.fail(id));
  const database = { ...both[0] ?? assert.fail(), id: "ocf:shop" };
  const withDatabase = { ...status, databases: [{ name: "shop" }] } as never;
  const kinds = fieldsOf(TASKS.ADD_TASK, api, {})[0]?.choices ?? [];
  assert.ok(kinds.includes("container") && !kinds.includes("disk"));
  const stored = { agent: "a:b", params: "keep=1 drop=2 alter='x y'", comment: "old" };
  return {
    ADD_TASK: kinds.map((kind) => filled(TASKS.ADD_TASK, api, { kind, name: "100" })),
    editTask: [
      filled(TASKS.editTask("container:web", {}, api), api, { instances: "all" }),
      [TASKS.editTask("ocf:db", stored, api), { params: "keep=1\nalter=z z\nnew=3", comment: "" }],
    ],
    GROUP_TASK: [[TASKS.GROUP_TASK, { name: "new", members: "exec:a\n exec:b \n" }]],
    protectTask: ["nginx", "server:office"].map((service) =>
      filled(TASKS.protectTask("nodeA"), api, { service })
    ),
    growServerTask: [filled(TASKS.growServerTask("office"), api, {})],
    changeServiceTask: [filled(TASKS.changeServiceTask("nginx"), api, {})],
    unprotectTask: [[TASKS.unprotectTask("nginx")]],
    snapshotTask: [{}, { name: "before" }].map((texts) => [TASKS.snapshotTask("office"), texts]),
    startTask: both.map((each) => [TASKS.startTask(each)]),
    stopTask: both.map((each) => [TASKS.stopTask(each)]),
    restartTask: both.map((each) => [TASKS.restartTask(each)]),
    removeTask: both.map((each) => [TASKS.removeTask(each)]),
    moveTask: [
      ...both.map((each): Use => [TASKS.moveTask(each, status)]),
      [TASKS.moveTask(database, withDatabase)],
    ],
    UPDATE_TASK: [[TASKS.UPDATE_TASK, { reboot: "never", command: "dnf -y upgrade" }]],
    drainTask: [[TASKS.drainTask("nodeB")]],
    endMaintenanceTask: [{}, { stay: "on" }].map((
      texts,
    ) => [TASKS.endMaintenanceTask("nodeB"), texts]),
    confirmDeadTask: [[TASKS.confirmDeadTask("nodeB")]],
    rehearseTask: [[TASKS.rehearseTask("nodeB")]],
    drillTask: ["kill", "cut", "hang"].map((failure) =>
      filled(TASKS.drillTask("nodeB"), api, { failure })
    ),
    addHostTask: [[TASKS.addHostTask(status), { minutes: "5" }]],
    WITNESS_TASK: [[TASKS.WITNESS_TASK, { ticket: "pentad-witness-abc def" }]],
    INIT_TASK: [[TASKS.INIT_TASK, { name: "prod" }]],
    JOIN_TASK: [[TASKS.JOIN_TASK, { ticket: "good" }]],
    ARM_TASK: [[TASKS.ARM_TASK]],
    replaceCopyTask: [[TASKS.replaceCopyTask("data", "nodeB")]],
    undoTask: [[TASKS.undoTask(0x7f3e)]],
    cancelTask: [[TASKS.cancelTask("00112233", "disk add data")]],
  };
}

/** Runs the command as it is shown. Its change is recorded and refused, so the cluster stays as it is. */
async function requestOf(change: Change, { directory }: World, client: Deno.HttpClient) {
  const sent: ApiRequest[] = [];
  const path = `${directory}/${crypto.randomUUID()}.sock`;
  await using _proxy = Deno.serve({ path, onListen() {} }, async (request) => {
    const { pathname, search } = new URL(request.url);
    const method = request.method as ApiRequest["method"];
    if (method === "GET") return await fetch(`http://localhost${pathname}${search}`, { client });
    sent.push({ method, path: pathname + search, body: JSON.parse(await request.text() || "{}") });
    return problemResponse({ code: "api.bad-request", why: "it was recorded" }, "");
  });
  const [program, ...words] = splitWords(commandText(change)) ?? [];
  assert.equal(program, "pentad");
  const { err } = await cli(["--socket", path, ...words], { input: change.input ?? "" });
  assert.equal(sent.length, 1, `${commandText(change)}: ${err}`);
  return sent[0] ?? assert.fail();
}

/** Leaves out what makes no difference to the change. */
function essenceOf({ method, path, body = {} }: ApiRequest) {
  const fields = Object.entries(body).filter(([name, value]) =>
    name !== "timeout_s" && value !== false &&
    JSON.stringify(value) !== JSON.stringify(DEFAULTS[name])
  );
  return { method, path: decodeURIComponent(path), body: Object.fromEntries(fields) };
}

Deno.test("each task of the console sends the same request as its equivalent command", async () => {
  await withDaemon(async (world) => {
    threeNodes(world.node, "nodeA");
    done(await world.cli(["ha", "add", "exec:a", "--command", "a"]));
    done(await world.cli(["ha", "add", "exec:b", "--command", "b"]));
    done(await world.cli(["ha", "add", "group:app", "--members", "exec:a,exec:b"]));
    using client = Deno.createHttpClient({ proxy: { transport: "unix", path: world.socket } });
    const read = async (path: string) =>
      (await fetch(`http://localhost${path}`, { client })).json();
    const api: OpenApi = await read("/v1/openapi.json");
    const uses = usesOf(await read("/v1/status"), api);
    assert.deepEqual([...Object.keys(uses), ...NOT_TASKS].sort(), Object.keys(TASKS).sort());
    for (const [task, given = {}] of Object.values(uses).flat()) {
      const texts = { ...task.form?.initial, ...given };
      const fields = fieldsOf(task, api, texts);
      for (const name of Object.keys(given)) {
        assert.ok(
          fields.some((field) => field.name === name),
          `${task.title} has no field ${name}`,
        );
      }
      const change = task.change(entriesOf(fields, texts));
      const own = change.request ?? change.dryRun ?? assert.fail(task.title);
      assert.deepEqual(essenceOf(own), essenceOf(await requestOf(change, world, client)));
      assert.ok(!commandName(change).includes("HOME"), "viewers see the name in the history");
    }
  });
});
