/** Which service a word means, and that a word which means none or several changes nothing. */
import assert from "node:assert/strict";
import { listNamedServices } from "../../../mod/explain/services/names.ts";
import { describeKind, selectService } from "../../../mod/cli/everyday/names.ts";
import type { ResourceStatus } from "../../../mod/node/view.ts";
import { done, json, withDaemon } from "../world.ts";

function makeResource(id: string, more: Partial<ResourceStatus> = {}): ResourceStatus {
  return {
    id,
    state: "started",
    wanted: "started",
    node: "nodeA",
    reason: "",
    detail: "",
    ...more,
  };
}

const OFFICE = ["disk:office", "ocf:office-fs", "server:office"];
const SHOP = ["exec:cart", "exec:shop"];
const STATUS = {
  resources: [
    ...[...OFFICE, ...SHOP, "ocf:redis", "ip:redis", "exec:web", "ip:web", "vm:101", "vm:102"]
      .map((id) => makeResource(id)),
    makeResource("vm:100", { disks: ["root"] }),
    makeResource("disk:root"),
  ],
  groups: [{ id: "group:office", members: OFFICE }, { id: "group:shop", members: SHOP }],
  services: [{
    name: "office",
    resource: "group:office",
    members: OFFICE,
    directories: [],
    inspected_by: [],
    findings: [],
  }],
  databases: [{
    name: "redis",
    writer: "nodeA",
    nodes: [],
    current: [],
    since: "",
    kept_apart: [],
    faults: [],
  }],
};
const SERVICES = listNamedServices(
  STATUS,
  new Map([
    ["group:office", ["server:office"]],
    ["ocf:redis", ["redis-server"]],
    ["vm:100", ["mail"]],
    ["vm:101", ["clone"]],
    ["vm:102", ["clone"]],
  ]),
);

Deno.test("each service is listed once, under a name that means only it", () => {
  assert.deepEqual(SERVICES.map((each) => `${each.name} ${describeKind(each, STATUS)}`), [
    ...["101 guest", "102 guest", "exec:web command", "ip:web ip", "mail guest"],
    ...["office server", "redis database", "shop command"],
  ]);
  for (const { name, id } of SERVICES) assert.equal(selectService(SERVICES, name).id, id);
});

Deno.test("a word means the whole service, unless only a member has that name", () => {
  const meanings = {
    "office": "group:office",
    "server:office": "group:office",
    "disk:office": "disk:office",
    "redis": "ocf:redis",
    "redis-server": "ocf:redis",
    "shop": "group:shop",
    "cart": "exec:cart",
    "100": "vm:100",
    "mail": "vm:100",
  };
  for (const [word, id] of Object.entries(meanings)) {
    assert.equal(selectService(SERVICES, word).id, id, word);
  }
});

Deno.test("an ambiguous name, a prefix and a typing mistake are refused with the candidates", () => {
  const refusals = {
    web: /"web" could mean "exec:web" or "ip:web"/,
    clone: /could mean "vm:101" or "vm:102"/,
    off: /named "off"; did you mean "office"\?/,
    10: /did you mean "101" or "102" or "mail"\?/,
    offise: /did you mean "office"\?/,
    OFFICE: /named "OFFICE"; did you mean "office"\?/,
    "shop.service": /named "shop.service"; did you mean "shop"\?/,
    nothing: /named "nothing"$/,
  };
  for (const [word, why] of Object.entries(refusals)) {
    assert.throws(() => selectService(SERVICES, word), why);
  }
});

Deno.test("no command changes anything for an ambiguous name or a prefix", async () => {
  await withDaemon(async ({ node, cli }) => {
    done(await cli(["ha", "add", "exec:web", "--command", "x"]));
    node.document = {
      ...node.document,
      resources: ["exec:web", "ip:web"].map((id) => makeResource(id)),
    };
    const before = node.text("ha/resources.cfg");
    const commands = ["start", "stop", "restart", "logs", "move", "status"];
    for (const command of [...commands, "ha stop", "ha remove", "ha show", "ha log"]) {
      const ambiguous = await cli([...command.split(" "), "web"]);
      assert.equal(ambiguous.code, 2, command);
      assert.match(ambiguous.err, /"exec:web" or "ip:web"/);
      assert.ok(ambiguous.err.includes("ha.ambiguous-name"));
      const prefix = await cli([...command.split(" "), "we"]);
      assert.equal(prefix.code, 9, command);
      assert.match(prefix.err, /did you mean "exec:web" or "ip:web"\?[^]*pentad list/);
    }
    assert.equal(node.text("ha/resources.cfg"), before);
  });
});

Deno.test("the options of rules take names, and a guest is found by the name in its definition", async () => {
  await withDaemon(async ({ node, cli }) => {
    done(await cli(["ha", "add", "exec:web", "--command", "x"]));
    done(await cli("ha rules add node-affinity near --resources web --nodes nodeA".split(" ")));
    assert.match(node.text("ha/rules.cfg"), /resources exec:web/);

    node.document = { ...node.document, resources: [makeResource("vm:100")] };
    node.put("nodes/nodeA/qemu-server/100.conf", "name: mail\n\n[before]\nname: older\n");
    const { services } = json(await cli(["list", "--json"])) as { services: { name: string }[] };
    assert.deepEqual(services.map(({ name }) => name), ["mail"]);
    assert.equal(JSON.parse((await cli(["status", "mail", "--json"])).out).resource, "vm:100");
    assert.equal((await cli(["status", "older"])).code, 9);
  });
});

Deno.test("status NAME warns of its own service only, and its exit code follows", async () => {
  await withDaemon(async ({ node, cli }) => {
    const failed = makeResource("exec:mail", { state: "error", reason: "it failed everywhere" });
    node.document = { ...node.document, resources: [makeResource("exec:web"), failed] };

    assert.match(done(await cli(["status", "web"])).out, /^web is running on nodeA\.\n[^!]*$/);
    const { code, out } = await cli(["status", "mail"]);
    assert.equal(code, 3);
    assert.match(out, /^mail is failing on nodeA\.\n[^]*it failed everywhere[^]*\n! .*mail/);
  });
});
