/** HA resources and commands through the API. */
import assert from "node:assert/strict";
import { createApp } from "../../mod/api/app.ts";
import { UPDATE_TRIES_MAX } from "../../mod/api/transact.ts";
import { FakeNode } from "./fakes/fake_node.ts";

function setUp() {
  const node = new FakeNode();
  const app = createApp(node);
  const send = async (method: string, path: string, json?: unknown, headers: HeadersInit = {}) => {
    const body = json === undefined ? {} : { body: JSON.stringify(json) };
    // A retry goes to another instance of the API, which does not have the first response.
    const server = "Idempotency-Key" in headers ? createApp(node) : app;
    const response = await server.request(path, { method, headers, ...body });
    const etag = response.headers.get("ETag") ?? "";
    return { status: response.status, body: await response.json(), etag };
  };
  return { node, send };
}

const WEB = { id: "exec:web", command: "/usr/bin/env sleep 1" };
const FILE = "ha/resources.cfg";

Deno.test("POST, PATCH and DELETE of a resource change only its own section", async () => {
  const { node, send } = setUp();
  assert.equal((await send("POST", "/v1/ha/resources", WEB)).status, 201);
  assert.equal(
    node.text(FILE),
    "exec: web\n\tstate started\n\tcommand /usr/bin/env sleep 1\n",
  );
  await send("POST", "/v1/ha/resources", { id: "exec:db", command: "db", max_restart: 3 });
  const changed = await send("PATCH", "/v1/ha/resources/exec%3Aweb", { state: "stopped" });
  assert.equal(changed.body.wanted, "stopped");
  await send("PATCH", "/v1/ha/resources/exec:db", { max_restart: null });
  assert.equal(
    node.text(FILE),
    "exec: web\n\tstate stopped\n\tcommand /usr/bin/env sleep 1\n\n" +
      "exec: db\n\tstate started\n\tcommand db\n",
  );
  assert.equal((await send("DELETE", "/v1/ha/resources/exec:web")).status, 200);
  const { body } = await send("GET", "/v1/ha/resources");
  assert.deepEqual(body.resources.map((each: { id: string }) => each.id), ["exec:db"]);
});

Deno.test("duplicate, unknown and invalid resources, and injected line breaks, are refused", async () => {
  const { send } = setUp();
  await send("POST", "/v1/ha/resources", WEB);
  const code = async (...ask: Parameters<typeof send>) => (await send(...ask)).body.code;
  assert.equal(await code("POST", "/v1/ha/resources", WEB), "ha.exists");
  assert.equal(await code("GET", "/v1/ha/resources/exec:none"), "ha.no-such-resource");
  assert.equal(await code("DELETE", "/v1/ha/resources/..%2F..%2Fx"), "ha.no-such-resource");
  assert.equal(await code("POST", "/v1/ha/resources", { id: "vm:1" }), "ha.bad-resource");
  assert.equal(await code("POST", "/v1/ha/resources", { id: "exec:x" }), "ha.bad-resource");
  const evil = { id: "exec:x", command: "a\n\nexec: y\n\tcommand b" };
  assert.equal(await code("POST", "/v1/ha/resources", evil), "api.bad-request");
  const early = { id: "exec:x", command: "a", comment: "a\u2028b\u0085" };
  assert.equal(await code("POST", "/v1/ha/resources", early), "api.bad-request");
});

Deno.test("an image is stored with its digest, and refused if it does not exist", async () => {
  const { node, send } = setUp();
  const shop = { id: "container:shop", image: "nginx:1" };
  assert.equal((await send("POST", "/v1/ha/resources", shop)).status, 201);
  assert.match(node.text(FILE) ?? "", /image nginx:1@sha256:1{64}\n/);
  const missing = { image: "missing:1" };
  const refused = await send("PATCH", "/v1/ha/resources/container:shop", missing);
  assert.equal(refused.body.code, "ha.cannot-run-container");
  assert.match(refused.body.detail as string, /there is no such image/);
  assert.match(node.text(FILE) ?? "", /image nginx:1@/);
});

const RECORD = "exec: web\n\tcommand old\nexec: db\n\tcommand db\n";
const FAULTY =
  "# ours\nexec: web\n\tcommand new\n\tstaet stopped\n\n# why\nexec db\n\tcommand db\n\n" +
  "lxc: 101\n\nexec: ok\n\tcommand x\n\tnote y\n";

Deno.test("GET lists the resources in force, and the file and line of each error", async () => {
  const { node, send } = setUp();
  node.put(FILE, FAULTY);
  node.put("ha/resources.good", RECORD);
  const { body } = await send("GET", "/v1/ha/resources");
  const told = body.resources.map((each: Record<string, string>) => `${each.id} ${each.remarks}`);
  assert.match(told[0], /^exec:web .*resources.cfg line 4: exec:web keeps its last good .*"staet"/);
  assert.match(told[1], /^lxc:101 ha\/resources.cfg line 10: .* named ct:NUMBER/);
  assert.match(told[2], /^exec:ok "note" has no effect here/);
  assert.match(
    told[3],
    /^exec:db ha\/resources.cfg no longer defines this resource; its last valid definition stays in force/,
  );
  assert.deepEqual(
    body.faults.map(({ file, line }: { file: string; line: number }) => `${file} ${line}`),
    [`${FILE} 4`, `${FILE} 10`, `${FILE} 7`],
  );
  node.put(FILE, "exec: web\n\tcommand x\n");
  assert.deepEqual(
    (await send("GET", "/v1/ha/resources")).body.faults,
    [],
    "as soon as it is mended",
  );
});

Deno.test("a change preserves an invalid line elsewhere; an ineffective removal is refused", async () => {
  const { node, send } = setUp();
  node.put(FILE, FAULTY);
  node.put("ha/resources.good", RECORD);
  const ok = await send("PATCH", "/v1/ha/resources/exec:ok", { state: "stopped" });
  assert.deepEqual([ok.status, ok.body.wanted], [200, "stopped"]);
  assert.equal(node.text(FILE), `${FAULTY}\tstate stopped\n`);
  const web = await send("PATCH", "/v1/ha/resources/exec:web", { state: "stopped" });
  assert.equal(web.body.code, "ha.bad-resource");
  assert.match(
    web.body.detail as string,
    /"staet" is unknown; did you mean "state".*section at line 2/,
  );
  const gone = await send("DELETE", "/v1/ha/resources/exec:ok");
  assert.equal(gone.body.code, "ha.bad-file");
  assert.match(gone.body.detail as string, /resources.cfg" line 7: "exec …"/);
  node.put(FILE, FAULTY.replace("exec db", "exec: db"));
  assert.equal((await send("DELETE", "/v1/ha/resources/exec:db")).status, 200);
});

Deno.test("a file emptied by a failed save is not overwritten; the error lists what is in force", async () => {
  const { node, send } = setUp();
  node.put("ha/resources.good", RECORD);
  for (const text of ["", "\n"]) {
    node.put(FILE, text);
    const added = await send("POST", "/v1/ha/resources", WEB);
    assert.equal(added.body.code, "ha.bad-file");
    const why = /exec:web and 1 more stay in force.*missing or empty/;
    assert.match(added.body.detail as string, why);
  }
  const changed = await send("PATCH", "/v1/ha/resources/exec:db", { state: "stopped" });
  assert.equal(changed.body.code, "ha.bad-file");
  node.put(FILE, RECORD);
  for (const id of ["exec:web", "exec:db"]) {
    assert.equal((await send("DELETE", `/v1/ha/resources/${id}`)).status, 200);
  }
  assert.deepEqual((await send("GET", "/v1/ha/resources")).body.resources, []);
});

Deno.test("a file truncated by a save is not rewritten without its missing sections", async () => {
  const { node, send } = setUp();
  node.put("ha/resources.good", RECORD);
  const cut = RECORD.slice(0, RECORD.indexOf("\n", RECORD.indexOf("command")) - 1);
  const orders = [
    ["POST", "", { ...WEB, id: "exec:new" }],
    ["PATCH", "/exec:web", { state: "stopped" }],
    ["DELETE", "/exec:web", undefined],
  ] as const;
  for (const [method, path, body] of orders) {
    node.put(FILE, cut);
    const { body: { code, detail } } = await send(method, `/v1/ha/resources${path}`, body);
    assert.equal(code, "ha.bad-file");
    assert.match(detail, /exec:db stays in force.*the file ends in the middle of a section/);
    assert.equal(node.text(FILE), cut);
  }
  assert.equal((await send("DELETE", "/v1/ha/resources/exec:db")).status, 200);
});

Deno.test("a removal takes effect although a typo in the file may hide other sections", async () => {
  const { node, send } = setUp();
  node.put("ha/resources.good", RECORD);
  node.put(FILE, `${RECORD}exce: new\n\tcommand x\n`);
  assert.equal((await send("DELETE", "/v1/ha/resources/exec:db")).status, 200);
  const ids = async () => {
    const { body } = await send("GET", "/v1/ha/resources");
    return body.resources.map(({ id }: { id: string }) => id);
  };
  assert.deepEqual(await ids(), ["exec:web", "exce:new"]);
  node.put(FILE, "exce: web\n\tcommand x\n");
  assert.deepEqual(await ids(), ["exce:web", "exec:web"], "what is missing stays in force");
  assert.equal((await send("DELETE", "/v1/ha/resources/exec:web")).status, 200);
  assert.deepEqual(await ids(), ["exce:web"]);
});

Deno.test("a change that loses a race is retried on the new content, up to a limit", async () => {
  const { node, send } = setUp();
  node.put(FILE, "");
  let rivals = 2;
  node.meddle = () => {
    if (rivals-- > 0) node.put(FILE, `exec: rival${rivals}\n\tcommand x\n`);
  };
  assert.equal((await send("POST", "/v1/ha/resources", WEB)).status, 201);
  assert.match(node.text(FILE), /rival0[^]*exec: web/);
  assert.equal(new Set(node.asks.map((ask) => ask.request)).size, 3, "each try has its own id");
  node.asks.length = 0;
  node.meddle = () => node.put(FILE, "");
  const lost = await send("POST", "/v1/ha/resources", { ...WEB, id: "exec:b" });
  assert.equal(lost.body.code, "api.busy");
  assert.equal(node.asks.length, UPDATE_TRIES_MAX);
});

Deno.test("another client's write right after the file was read is not lost", async () => {
  const { node, send } = setUp();
  const read = node.read.bind(node);
  const rival = "exec: rival\n\tcommand x\n";
  const orders = [
    ["POST", "", { ...WEB, id: "exec:new" }],
    ["PATCH", "/exec:db", { state: "stopped" }],
    ["DELETE", "/exec:db", undefined],
  ] as const;
  for (const [method, path, body] of orders) {
    node.put(FILE, RECORD);
    let isFirst = true;
    node.read = (at) => {
      const bytes = read(at);
      if (at === FILE && isFirst) node.put(FILE, `${RECORD}${rival}`);
      if (at === FILE) isFirst = false;
      return bytes;
    };
    const { status } = await send(method, `/v1/ha/resources${path}`, body);
    assert.ok(status === 200 || status === 201, `${method}: ${status}`);
    assert.match(node.text(FILE), /exec: rival/, method);
  }
});

Deno.test("retrying an addition whose response was lost succeeds", async () => {
  const { node, send } = setUp();
  const key = { "Idempotency-Key": "00000000000000bb" };
  await send("POST", "/v1/ha/resources", WEB, key);
  const version = node.entry(FILE)?.version;
  assert.equal((await send("POST", "/v1/ha/resources", WEB, key)).status, 201);
  assert.equal(node.entry(FILE)?.version, version);
  const other = { ...WEB, command: "other" };
  assert.equal((await send("POST", "/v1/ha/resources", other, key)).body.code, "ha.exists");
});

Deno.test("retrying a removal whose response was lost succeeds", async () => {
  const { node, send } = setUp();
  const device = {
    name: "pdu",
    node: "nodeB",
    agent: "fence_apc",
    parameters: { ip: "192.0.2.1" },
  };
  for (
    const [path, id, added, code] of [
      ["/v1/ha/resources", "exec:web", WEB, "ha.no-such-resource"],
      ["/v1/fence-devices", "pdu", { ...device, unchecked: true }, "ha.no-such-fence-device"],
    ] as const
  ) {
    const keyOf = (digits: string) => ({
      "Idempotency-Key": digits.padStart(16, id === "pdu" ? "a" : "b"),
    });
    const [first, second] = [keyOf("01"), keyOf("02")];
    for (const status of [201, 201]) {
      assert.equal((await send("POST", path, added, first)).status, status, path);
    }
    for (const status of [200, 200]) {
      assert.equal((await send("DELETE", `${path}/${id}`, undefined, second)).status, status, path);
    }
    assert.equal((await send("DELETE", `${path}/${id}`)).body.code, code);
    // A lagging replica does not treat a newly added resource as removed.
    const { barrier } = node;
    node.barrier = async () => {
      node.barrier = barrier;
      await send("POST", path, added);
    };
    assert.equal((await send("DELETE", `${path}/${id}`, undefined, keyOf("03"))).status, 200);
    assert.equal((await send("DELETE", `${path}/${id}`)).body.code, code);
  }
});

Deno.test("a device keeps its parameters when an error in its section is corrected", async () => {
  const { node, send } = setUp();
  const file = "priv/fence-devices.cfg";
  const put = (lines: string) => {
    node.put(file, `fence: pdu\n\tnode nodeB\n\tagent fence_apc\n${lines}`);
  };
  const patch = (json: unknown) => send("PATCH", "/v1/fence-devices/pdu", json);
  put("\ttimeout 600\n\tparams ip=192.0.2.1 password=x\n");
  assert.equal((await patch({ timeout: 60, parameters: {} })).status, 200);
  assert.match(node.text(file), /\ttimeout 60\n\tparams ip=192\.0\.2\.1 password=x\n/);
  put("\ttimeout 600\n\tparams ip=192.0.2.1 password=x\n");
  assert.equal((await patch({ timeout: 60, parameters: { ip: null, plug: "2" } })).status, 200);
  assert.match(node.text(file), /\tparams password=x plug=2\n/);
  put("\tparams password='x\n");
  const before = node.text(file);
  const refused = await patch({ parameters: { plug: "2" }, unchecked: true });
  assert.equal(refused.body.code, "ha.bad-fence-device");
  assert.match(refused.body.detail, /a quote is not closed/);
  assert.equal(node.text(file), before);
});

Deno.test("migrate and maintenance append one command each; ineligible targets are refused", async () => {
  const { node, send } = setUp();
  await send("POST", "/v1/ha/resources", WEB);
  const move = (id: string, to: string) =>
    send("POST", `/v1/ha/resources/${id}/migrate`, { node: to });
  assert.equal((await move("exec:web", "nodeB")).status, 202);
  assert.equal((await send("POST", "/v1/nodes/nodeB/maintenance", { on: true })).status, 202);
  assert.equal((await send("POST", "/v1/nodes/nodeB/maintenance", { on: false })).status, 202);
  assert.equal(
    node.text("ha/crm_commands"),
    "migrate exec:web nodeB\nmaintenance nodeB on\nmaintenance nodeB off\n",
  );
  node.put(
    "ha/rules.cfg",
    "node-affinity: home\n\tresources exec:web\n\tnodes nodeA\n\tstrict 1\n",
  );
  const ruled = await move("exec:web", "nodeB");
  assert.equal(ruled.body.code, "ha.cannot-move");
  assert.match(String(ruled.body.detail), /rule "home" allows "exec:web" to run only on nodeA/);
  node.put("ha/rules.cfg", "");
  await send("PATCH", "/v1/ha/resources/exec:web", { state: "stopped" });
  const rests = await move("exec:web", "nodeB");
  assert.equal(rests.body.code, "ha.cannot-move");
  assert.match(String(rests.body.detail), /wanted state of "exec:web" is stopped/);
  await send("PATCH", "/v1/ha/resources/exec:web", { state: "started" });
  assert.equal((await move("exec:none", "nodeB")).body.code, "ha.no-such-resource");
  assert.equal((await move("exec:web", "nodeZ")).body.code, "ha.no-such-node");
  node.document = {
    ...node.document,
    nodes: node.document.nodes.map((each) => each.self ? each : { ...each, state: "down" }),
  };
  assert.equal((await move("exec:web", "nodeB")).body.code, "ha.node-unfit");
  assert.equal((await send("POST", "/v1/nodes/nodeA/confirm-dead", {})).body.code, "ha.not-dead");
  assert.equal((await send("POST", "/v1/nodes/nodeB/confirm-dead", {})).status, 202);
  node.document.quorate = false;
  const alone = await send("POST", "/v1/nodes/nodeB/confirm-dead", {});
  assert.match(String(alone.body.why), /pentad config force-single/);
  node.document.quorate = true;
  assert.deepEqual(node.calls.at(-1), { dead: "nodeB" });
});

Deno.test("resources are validated as the manager would, and errors list the known kinds", async () => {
  const { node, send } = setUp();
  const post = async (json: unknown) => (await send("POST", "/v1/ha/resources", json)).body;
  const why = async (json: unknown) => {
    const { code, detail } = await post(json);
    assert.equal(code, "ha.bad-resource");
    return detail as string;
  };
  assert.match(
    await why({ id: "lxc:1" }),
    /"lxc" is unknown; Proxmox VE containers are named ct:NUMBER/,
  );
  assert.match(
    await why({ id: "docker:1" }),
    /"docker" is unknown; known kinds are exec, ip, ocf, systemd, vm/,
  );
  assert.match(await why({ id: "ip:web" }), /"web" is not an IPv4 or IPv6 address/);
  assert.match(await why({ id: "ip:10.0.0.5", cidr: 64 }), /not a prefix length from 1 to 32/);
  assert.match(await why({ id: "ocf:x", agent: "Dummy" }), /must be PROVIDER:TYPE/);
  assert.match(await why({ id: "ocf:x", agent: "a:b", params: "x" }), /of the form NAME=VALUE/);
  assert.match(
    await why({ id: "exec:x", command: "a", address: "10.0.0.5" }),
    /"address" applies only to resources of kind ip/,
  );
  assert.equal(node.text(FILE), "");
  assert.equal((await send("POST", "/v1/ha/resources", { id: "ip:10.0.0.5" })).status, 201);
  const moved = await send("PATCH", "/v1/ha/resources/ip:10.0.0.5", { address: "10.0.0.300" });
  assert.equal(moved.body.code, "ha.bad-resource");
  assert.equal(node.text(FILE), "ip: 10.0.0.5\n\tstate started\n");
});

Deno.test("a resource's output is returned by the queried node", async () => {
  const { send } = setUp();
  await send("POST", "/v1/ha/resources", WEB);
  const { body } = await send("GET", "/v1/ha/resources/exec:web/output");
  assert.deepEqual(body, {
    ...{ schema: "pentad.output/1", id: "exec:web", node: "nodeA", output: "hello\n" },
  });
  assert.equal(
    (await send("GET", "/v1/ha/resources/exec:none/output")).body.code,
    "ha.no-such-resource",
  );
});

Deno.test("resources beyond the manager's limit are refused, and the limit is stated", async () => {
  const { node, send } = setUp();
  const names = Array.from({ length: 10_000 }, (_, at) => `exec: r${at}\n\tcommand x\n`);
  node.put(FILE, names.join("\n"));
  const { body } = await send("POST", "/v1/ha/resources", WEB);
  assert.equal(body.code, "ha.too-many");
  assert.match(
    body.detail as string,
    /already has 10000 resources, and a file can have at most 10000/,
  );
  assert.equal(node.text(FILE), names.join("\n"));
});

Deno.test("a command whose work outlives it needs a cleanup; old definitions stay editable", async () => {
  const { node, send } = setUp();
  const shop = { id: "exec:shop", command: "docker compose up" };
  const refused = await send("POST", "/v1/ha/resources", shop);
  assert.equal(refused.body.code, "ha.bad-resource");
  assert.match(String(refused.body.detail), /outlive that client.*"cleanup"/);
  const cleanup = "docker compose kill";
  assert.equal((await send("POST", "/v1/ha/resources", { ...shop, cleanup })).status, 201);
  assert.deepEqual((await send("GET", "/v1/ha/resources")).body.faults, []);
  const without = await send("PATCH", "/v1/ha/resources/exec:shop", { cleanup: null });
  assert.equal(without.body.code, "ha.bad-resource");

  node.put(FILE, "exec: old\n\tcommand docker compose up\n");
  const change = async (json: unknown) =>
    (await send("PATCH", "/v1/ha/resources/exec:old", json)).status;
  assert.equal(await change({ comment: "from before" }), 200);
  assert.equal(await change({ command: "docker compose up --quiet-pull" }), 400);
  assert.equal(await change({ cleanup }), 200);
});

Deno.test("a name in the wrong letter case gets a suggestion, or is added with a warning", async () => {
  const { send } = setUp();
  await send("POST", "/v1/ha/resources", WEB);
  const why = async (...ask: Parameters<typeof send>) => {
    const { body: { code, why } } = await send(...ask);
    return `${code}: ${why}`;
  };
  const meant = 'did you mean "exec:web"?';
  const path = "/v1/ha/resources/exec:WEB";
  assert.equal(
    await why("GET", path),
    `ha.no-such-resource: there is no resource "exec:WEB"; ${meant}`,
  );
  assert.ok((await why("PATCH", path, { state: "stopped" })).endsWith(meant));
  assert.ok((await why("DELETE", path)).endsWith(meant));
  const rule = { id: "only", kind: "node-affinity", resources: ["exec:Web"], nodes: ["nodeA"] };
  assert.ok((await why("POST", "/v1/ha/rules", rule)).endsWith(meant));
  assert.equal((await send("POST", "/v1/ha/resources", { ...WEB, id: "exec:Web" })).status, 201);
  const { body } = await send("GET", "/v1/ha/resources");
  assert.deepEqual([body.resources.length, body.faults], [2, []]);
  assert.equal(
    (await send("PATCH", "/v1/ha/resources/exec:Web", { state: "stopped" })).status,
    200,
  );
  assert.equal((await send("POST", "/v1/ha/resources", { ...WEB, id: "exec:db" })).status, 201);
  const { ha } = (await send("GET", "/v1/status")).body;
  assert.deepEqual(
    ha.remarks.map(({ file, line }: { file: string; line: number }) => [file, line]),
    [
      [FILE, 5],
    ],
  );
});

const RESOURCES = "/v1/ha/resources";
const BY_HAND = "exec: web\n\tstate enabled\n\tcommand sleep 1\n\tmax_restart 2\n\tcores 0.5\n" +
  "\tfailback no\n\tstop_timeout 0\n\tpriority 7\n\tcomment 12\n\tgroup fast\n";

Deno.test("the properties that GET returns are accepted by POST and PATCH", async () => {
  const { node, send } = setUp();
  node.put(FILE, BY_HAND);
  const { properties } = (await send("GET", `${RESOURCES}/exec:web`)).body;
  assert.equal(properties.max_restart, "2");
  // Older daemons know neither `enabled` nor `no`, so the usual spellings are written.
  const expected = { ...properties, state: "started", failback: "0" };
  const copy = await send("POST", RESOURCES, { id: "exec:copy", ...properties });
  assert.deepEqual(copy.body.properties, expected);
  const same = await send("PATCH", `${RESOURCES}/exec:web`, properties);
  assert.deepEqual(same.body.properties, expected);
});

Deno.test("a number in text form is checked too", async () => {
  const { node, send } = setUp();
  node.put(FILE, BY_HAND);
  const wrong = [
    [{ max_restart: "two" }, /"max_restart": must be a whole number/],
    [{ max_restart: "2\n\tstate stopped" }, /"max_restart": must be a whole number/],
    [{ max_restart: 1.5 }, /"max_restart": must be a whole number/],
    [{ max_restart: 101 }, /"max_restart": Too big/],
    [{ max_restart: "1.5" }, /max_restart "1.5" is not a number from 0/],
    [{ failback: "7" }, /failback "7" is neither 0 nor 1/],
    [{ cores: "5000" }, /cores "5000" must be a positive number up to 4096/],
    [{ state: "running" }, /"state": Invalid option/],
  ] as const;
  for (const [change, why] of wrong) {
    assert.match((await send("PATCH", `${RESOURCES}/exec:web`, change)).body.detail, why);
  }
  assert.equal(node.text(FILE), BY_HAND);
});

Deno.test("If-Match refuses to change or remove a resource after a change since it was read", async () => {
  const { node, send } = setUp();
  const path = `${RESOURCES}/exec:web`;
  await send("POST", RESOURCES, WEB);
  const read = async () => ({ "If-Match": (await send("GET", path)).etag });
  const first = await read();
  assert.equal((await send("PATCH", path, { comment: "one" }, first)).status, 200);
  const text = node.text(FILE);
  for (const headers of [first, { "If-Match": '"412"' }]) {
    const refused = await send("PATCH", path, { comment: "two" }, headers);
    assert.deepEqual([refused.status, refused.body.code], [412, "config.version-mismatch"]);
    assert.equal((await send("DELETE", path, undefined, headers)).status, 412);
  }
  assert.equal(node.text(FILE), text);
  assert.equal((await send("PATCH", path, { comment: "two" }, { "If-Match": "*" })).status, 200);
  const last = await read();
  assert.equal((await send("DELETE", path, undefined, last)).status, 200);
  assert.equal((await send("DELETE", path, undefined, last)).status, 404);
});

Deno.test("If-Match is checked again after a lost race, and lets a retry through", async () => {
  const { node, send } = setUp();
  const path = `${RESOURCES}/exec:web`;
  await send("POST", RESOURCES, WEB);
  const stale = { "If-Match": (await send("GET", path)).etag };
  node.meddle = () => node.put(FILE, "exec: web\n\tcommand rival\n");
  assert.equal((await send("PATCH", path, { comment: "late" }, stale)).status, 412);
  node.meddle = () => {};
  const { etag } = await send("GET", path);
  const headers = { "If-Match": etag, "Idempotency-Key": "0123456789abcdef" };
  for (const _ of ["first", "retry"]) {
    assert.equal((await send("PATCH", path, { comment: "once" }, headers)).status, 200);
  }
});

Deno.test("a command to the manager that changes nothing says so", async () => {
  const table = [
    ["/v1/ha/arm", {}, "false"],
    ["/v1/ha/disarm", {}, "true"],
    ["/v1/nodes/nodeB/maintenance", { on: false }, "false"],
    ["/v1/nodes/nodeB/maintenance", { on: true }, "true"],
  ] as const;
  for (const [path, json, changed] of table) {
    const app = createApp(new FakeNode());
    const answer = await app.request(path, { method: "POST", body: JSON.stringify(json) });
    assert.equal(answer.headers.get("Pentad-Changed"), changed, `${path} ${JSON.stringify(json)}`);
  }
});
