/** What one cluster exports makes an empty cluster the same, and no secret travels with it. */
import assert from "node:assert/strict";
import { parse } from "yaml";
import * as z from "zod";
import { createApp } from "../../../mod/api/app.ts";
import { cli, done } from "../world.ts";
import { type Site, withSite } from "./world.ts";

const MANUAL = Deno.readTextFileSync(
  new URL("../../../docs/reference/cluster-file.md", import.meta.url),
);
const EXAMPLE = /```yaml\n([^]*?)```/.exec(MANUAL)?.[1] ?? "";
const SECRET = "s3cr3t 'x";

/** Defines one thing of each kind with the single commands. */
async function defineAll(site: Site): Promise<void> {
  for (
    const line of [
      "disk add data --size 1536M --from vg0",
      "disk tune data --min-rate 20M",
      "disk add image --from nodeA=/dev/sdb nodeB=/dev/sdc --no-resource",
      "disk add files --every 15m --max-loss 2h --from /srv/files --on nodeB",
      "database add shop --agent heartbeat:redis --on nodeB,nodeA --address 10.0.0.6/24",
      "ha add ip:10.0.0.5 --cidr 24",
      "ha add exec:no --command true --monitor true --failure-threshold 1 --state disabled",
      "ha add exec:web --command serve --memory 512M --cores 0.5 --failback 0",
      "ha add ocf:fs --agent heartbeat:Filesystem --param mode=0755 on=no empty= version=1.10",
      "ha add container:app --image app:1 --publish 22:22 --volume /srv/a:/a --env A=1",
      "ha add group:front --members disk:data,ocf:fs,exec:web",
      "ha rules add node-affinity home --resources exec:no --nodes nodeA:2,nodeB --weight 5",
      "ha rules add ordering first --resources ocf:shop,group:front",
      "drill schedule weekly --day 2",
      "heartbeat padding off",
    ]
  ) await site.run(line);
}

async function assertSameElsewhere(text: string, applied = text, given = {}): Promise<void> {
  await withSite(async (empty) => {
    empty.given = given;
    done(await empty.apply(applied));
    assert.equal(await empty.export(), text);
    await empty.agreesWith(applied);
  });
}

Deno.test("export, apply to an empty cluster, export: the same file", async () => {
  await withSite(async (site) => {
    await defineAll(site);
    const file = await site.exported();
    const own = ["container:app", "exec:no", "exec:web", "ip:10.0.0.5", "ocf:fs"];
    assert.deepEqual(Object.keys(file.resources ?? {}), own, "nothing that pentad made");
    assert.deepEqual(Object.keys(file.rules ?? {}), ["first", "home"]);
    assert.deepEqual(file.disks?.data, {
      nodes: ["nodeA", "nodeB"],
      from: "vg0",
      size: "1536M",
      tuning: { "c-min-rate": "20M" },
    });
    assert.deepEqual(file.heartbeat, { timing: { padding: false } });
    const text = await site.export();
    assert.deepEqual(parse(text), file);
    assert.deepEqual(parse(text, { version: "1.1" }), file, "older tools read the same");
    await site.agreesWith(text);
    await assertSameElsewhere(text);
  });
});

Deno.test("what was changed about pentad's own resources and rules survives the trip", async () => {
  await withSite(async (site) => {
    await defineAll(site);
    for (
      const line of [
        "ha set ocf:shop --monitor-interval 5 --failure-threshold 1",
        "ha stop disk:files",
        "ha rules set disk-data --nodes nodeB:2,nodeA --strict 0",
        "ha rules set group-front --comment mine",
        "ha rules remove database-shop-order",
      ]
    ) await site.run(line);
    const { resources = {}, rules = {} } = await site.exported();
    assert.deepEqual(resources["ocf:shop"], { monitor_interval: 5, failure_threshold: 1 });
    assert.deepEqual(resources["disk:files"], { state: "stopped" });
    assert.deepEqual(rules["disk-data"], { nodes: ["nodeA", "nodeB:2"], strict: false });
    assert.deepEqual(rules["group-front"], { comment: "mine" });
    assert.equal(rules["database-shop-order"], false);
    await site.agreesWith(await site.export());
    await assertSameElsewhere(await site.export());
  });
});

Deno.test("files that were edited by hand are exported, and left as they are written", async () => {
  await withSite(async (site) => {
    const written = "# mine\nexec: a\n\t# why\n\tcommand  a\n\tstate enabled\n\tfailback no\n" +
      "\tstop_timeout 0\n\tcolour blue\n\nexec: b\n\tcommand b\n";
    site.node.put("ha/resources.cfg", written);
    const text = await site.export();
    await site.agreesWith(text);
    await assertSameElsewhere(text);
    done(await site.apply(text.replace("command: b", "command: c")));
    const expected = written.replace("command b", "command c").replace("command  a", "command a");
    assert.equal(site.node.text("ha/resources.cfg"), expected);

    site.node.put("ha/resources.cfg", `${written}password=${SECRET}\n`);
    await site.refuses(text, "ha.bad-file", /^"ha\/resources.cfg" line 12: (?!.*s3cr3t)/);
    assert.match((await site.cli("export")).err, /ha\.bad-file/);
  });
});

const WITH_SECRETS = `
databases:
  shop: {agent: heartbeat:redis, nodes: [nodeA, nodeB], params: {masterauth: {from_env: S}}}
resources:
  exec:dump: {command: {from_env: COMMAND}}
  ocf:app: {agent: heartbeat:Dummy, params: {env: prod, licence: {from_file: key}}}
  container:app: {image: "app:1", env: {DB_PASSWORD: {from_env: S}}}
fence_devices:
  pdu: {node: nodeB, agent: fence_apc, params: {ip: 192.0.2.1, password: {from_env: S}}}
notifications:
  box: {kind: mail, to: a@example.org, server: example.org, user: u, password: {from_env: S}}
  chat: {kind: webhook, url: {from_env: URL}, secret: {from_env: S}}
`;

function secrets(secret: string) {
  const word = secret.slice(0, 6);
  const env = { S: secret, COMMAND: `mysqldump -p${word}`, URL: `https://example.org/${word}` };
  return { env, files: { "/etc/key": `${secret}\r\n` } };
}

Deno.test("secrets arrive by reference, and no export, difference or operation shows one", async () => {
  await withSite(async (site) => {
    site.given = secrets(SECRET);
    const shown: unknown[] = [await site.apply(WITH_SECRETS, "--dry-run")];
    const stored: string[] = [];
    const { react } = site;
    site.react = (node) => {
      const open = [...node.tree.keys()].filter((path) => path.startsWith("ha/operations/"));
      stored.push(...open.map((path) => node.text(path)));
      react(node);
    };
    shown.push(done(await site.apply(WITH_SECRETS, "--json")));
    assert.match(site.node.text("priv/notifications.cfg"), /^\tpassword s3cr3t 'x$/m);
    assert.match(site.node.text("ha/resources.cfg"), /params env=prod 'licence=s3cr3t '\\''x'$/m);
    assert.equal(site.node.read("priv/pending-cluster-file"), null);
    await site.agreesWith(WITH_SECRETS);

    site.given = {};
    const text = await site.export();
    assert.equal(text.match(/: \{keep: true\}/g)?.length, 8, text);
    await site.agreesWith(text);
    await withSite((empty) => empty.refuses(text, "apply.invalid", /line \d+: .* has none/));
    await assertSameElsewhere(text, WITH_SECRETS, secrets(SECRET));

    site.given = secrets("0th3rs");
    const changed = done(await site.apply(WITH_SECRETS));
    assert.match(changed.out, /^ {4}params.licence: \(secret\) → \(secret\)$/m);
    const wrong = await site.apply("resources: {ip:x: {address: {from_env: S}}}");
    assert.match(wrong.err, /is not an IPv4/);
    const reasons = site.node.asks.map(({ reason }) => reason);
    assert.ok(stored.length > 0);
    assert.doesNotMatch(
      JSON.stringify([shown, text, changed, wrong, stored, reasons]),
      /s3cr3t|0th3rs/,
    );
  });
});

Deno.test("a secret that the single commands stored is recognized; one in the file is refused", async () => {
  await withSite(async (site) => {
    await site.run("ha add ocf:a --agent heartbeat:Dummy --param api_key=s3cr3t port=1");
    await site.run("ha add container:bb --image b --env DSN=postgres://u:s3cr3t@db/shop");
    await site.run("ha add exec:c --command", "serve --password s3cr3t");
    assert.doesNotMatch(await site.export(), /s3cr3t/);
    const entry = (value: string) =>
      `resources:\n  ocf:a:\n    agent: a:b\n    params:\n      ${value}`;
    for (
      const [value, why] of [
        ["password: s3cr3t", /line 5: ocf:a: "password" is a secret(?!.*s3cr3t)/],
        ["password: {value: s3cr3t}", /line 5: a secret does not belong(?!.*s3cr3t)/],
        ["password: {from_env: NONE}", /line 5: the environment variable NONE is not set/],
        ["password: {from_file: none}", /line 5: "\/etc\/none" does not exist/],
        ["password: {from_fil: none}", /line 5: .*did you mean "from_file"/],
      ] as const
    ) await site.refuses(entry(value), "apply.invalid", why);
  });
});

Deno.test("the manual's example is applied word for word, and fits the schema for editors", async () => {
  await withSite(async (site) => {
    site.given = { env: { SMTP_PASSWORD: "one" }, files: { "/root/ipmi-password": "two\n" } };
    assert.equal((await site.apply(EXAMPLE, "--dry-run")).code, 10);
    assert.equal(site.node.asks.length, 0);
    done(await site.apply(EXAMPLE));
    await site.agreesWith(EXAMPLE);
    const schema = z.fromJSONSchema(JSON.parse(done(await cli(["export", "--schema"])).out));
    for (const text of [EXAMPLE, await site.export()]) schema.parse(parse(text));
    assert.ok(!schema.safeParse(parse(EXAMPLE.replace("command:", "comand:"))).success);

    site.runs({ "exec:web": "nodeA" });
    const { out } = done(await site.apply(EXAMPLE.replace("8080", "8081")));
    assert.ok(MANUAL.includes(`\`\`\`\n${out}\`\`\``), out);
  });
});

Deno.test("what GET /v1/cluster-file returns can be written back", async () => {
  await withSite(async (site) => {
    await defineAll(site);
    const app = createApp(site.node);
    const put = async (body: string) =>
      await (await app.request("/v1/cluster-file", { method: "PUT", body })).json();
    const { status, changed } = await put(await (await app.request("/v1/cluster-file")).text());
    assert.deepEqual([status, changed], ["done", false]);
    const file = { resources: { "exec:a": { command: { from_file: "/etc/hostname" } } } };
    const { why } = await put(JSON.stringify({ file }));
    assert.match(why, /^\/resources\/exec:a\/command: .* only pentad apply reads/);
    for (const odd of [null, 1, [], "x", { rules: [] }, { disks: { a: 1 } }]) {
      assert.equal((await put(JSON.stringify({ file: odd, prune: true }))).code, "apply.invalid");
    }
  });
});

Deno.test("a variable is exported only if it is known to be harmless, and a key never is", async () => {
  await withSite(async (site) => {
    const hidden = [
      "APP_KEY",
      "ENCRYPTION_KEY",
      "DB_PW",
      "ERLANG_COOKIE",
      "anything",
      "SECRET_HOST",
    ];
    const open = ["TZ=Europe/Rome", "DB_HOST=db.example.org", "PUID=1000", "SIGNUPS=false"];
    const variables = [...hidden.map((name) => `${name}=s3cr3t`), "DB=u/s3cr3t@db", ...open];
    await site.run(`ha add container:bb --image b --env ${variables.join(" --env ")}`);
    await site.run("ha add ocf:a --agent heartbeat:Dummy --param bindpw=s3cr3t key=/etc/a.key");
    await site.run("ha add exec:c --command", "env JWT_KEY=s3cr3t serve");
    const text = await site.export();
    assert.doesNotMatch(text, /s3cr3t/);
    for (const each of [...open, "key=/etc/a.key"]) {
      assert.match(text, new RegExp(each.replace("=", ': "?')));
    }
    await site.agreesWith(text);
    // A file from version 0.2.0 has the values.
    const old = "resources:\n  container:bb: {image: b, env: {APP_KEY: 0th3rs}}\n";
    assert.doesNotMatch(JSON.stringify(done(await site.apply(old))), /s3cr3t|0th3rs/);
    assert.match(site.node.text("ha/resources.cfg"), /APP_KEY=0th3rs/);
  });
});

Deno.test("export says that it leaves out the settings in datacenter.cfg", async () => {
  await withSite(async (site) => {
    site.node.put("datacenter.cfg", "# nothing yet\n");
    assert.doesNotMatch(done(await site.cli("export")).err, /datacenter/);
    site.node.put("datacenter.cfg", "ha: shutdown_policy=migrate\n");
    assert.match(done(await site.cli("export")).err, /datacenter\.cfg.*left out/);
  });
});
