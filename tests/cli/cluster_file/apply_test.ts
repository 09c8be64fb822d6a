/** What `pentad apply` changes, what it says about that, and what it refuses to do. */
import assert from "node:assert/strict";
import { diskOn, putDisk, settingUp } from "../../operations/disks/world.ts";
import { checking } from "../../operations/interrupted/databases.ts";
import { manage, withHostsInTurn } from "../../operations/protect/world.ts";
import { done } from "../world.ts";
import { preparing, withSite } from "./world.ts";

const STACK = `
resources:
  exec:db: {command: db, memory: 1G}
  exec:web: {command: web}
  container:app: {image: "app:1"}
rules:
  stack: {kind: ordering, resources: [exec:db, exec:web], strict: true}
`;
const ON_A = { "exec:db": "nodeA", "exec:web": "nodeA", "container:app": "nodeA" };
const DEVICE = "fence_devices:\n  pdu: {node: nodeB, agent: fence_apc}\n";
const REST = `${DEVICE}notifications: {tell: {kind: script, command: tell}}
drills: {schedule: {every: week}}
groups: {pair: {members: [exec:db, container:app]}}
`;
const DATA = `
disks:
  data: {size: 1G, nodes: [nodeA, nodeB], from: vg0}
scheduled_copies:
  files: {nodes: [nodeA, nodeB], from: /srv/files, every: 15m}
databases:
  shop: {agent: heartbeat:redis, nodes: [nodeA, nodeB], params: {port: 6379}}
resources:
  exec:web: {command: web}
`;

Deno.test("a file is one transaction, and a second run commits nothing", async () => {
  await withSite(async (site) => {
    const planned = await site.apply(STACK + REST, "--dry-run");
    assert.equal(planned.code, 10);
    assert.match(planned.out, /^\+ resource exec:db\n {4}command: db\n {4}memory: 1G\n\+ /);
    assert.equal(site.node.asks.length, 0);
    const applied = done(await site.apply(STACK + REST));
    assert.deepEqual([applied.out, applied.err], [planned.out, "8 added\n"]);
    assert.equal(site.node.asks.length, 1);
    assert.match(site.node.asks[0]?.reason ?? "", /^apply cluster.yaml: added .*pdu.* and 5 more$/);
    const app =
      /container: app\n\tstate started\n\timage app:1@sha256:1{64}\n\tfailure_threshold 2\n/;
    assert.match(site.node.text("ha/resources.cfg"), app);
    await site.agreesWith(STACK + REST);
    await site.agreesWith(
      STACK.replace("1G", "1024M").replace("web}", "web, state: started}") + REST,
    );
    assert.match(done(await site.apply(STACK.replace(", memory: 1G", ""))).out, /1G → \(none\)/);
    assert.doesNotMatch(site.node.text("ha/resources.cfg"), /memory/);
  });
});

Deno.test("nothing is removed without --prune", async () => {
  await withSite(async (site) => {
    done(await site.apply(STACK + REST));
    const whole = await site.export();
    const small = "resources: {exec:web: {command: web}}";
    const { err } = done(await site.apply(small));
    assert.match(
      err,
      /kept without --prune: resource exec:db, .*group pair, rule stack, fence device/,
    );
    assert.equal(await site.export(), whole);
    await site.refuses(
      STACK.replace(/ {2}exec:db.*\n/, ""),
      "apply.invalid",
      /line 6: stack: "exec:db" is not in the file, so --prune would remove it/,
      "--prune",
    );
    assert.equal(done(await site.apply(small, "--prune")).err, "7 removed\n");
    assert.deepEqual(await site.exported(), {
      version: 1,
      resources: { "exec:web": { command: "web" } },
    });
  });
});

Deno.test("a pruned resource does not stay in force as its last good definition", async () => {
  await withSite(async (site) => {
    site.node.put("ha/resources.cfg", "exec: a\n\n\tcommand a\nexec: b\n\tcommand b\n");
    site.node.put("ha/resources.good", "exec: a\n\tcommand a\nexec: b\n\tcommand b\n");
    done(await site.apply("resources: {exec:a: {command: a}}", "--prune"));
    assert.doesNotMatch((await site.run("ha list")).out, /exec:b/);
  });
});

Deno.test("needs and escalate are exported, and what loses too many others is said to stop", async () => {
  await withSite(async (site) => {
    const text = STACK.replace(
      "[exec:db, exec:web]",
      "[exec:db, container:app, exec:web], needs: 1",
    );
    done(await site.apply(text));
    site.runs(ON_A);
    const stops = async (text: string) =>
      /! exec:web stops/.test((await site.apply(text, "--dry-run")).out);
    const withoutDb = text.replace("1G", "1G, state: stopped");
    assert.equal(await stops(withoutDb), false);
    assert.equal(await stops(withoutDb.replace('"app:1"', '"app:1", state: stopped')), true);
    assert.equal(await stops(text.replace("needs: 1", "needs: 3")), true);
    await site.run("ha rules set stack --needs 2");
    assert.match((await site.run("export")).out, /needs: 2/);
    await site.run("ha rules set stack --needs 0 --escalate 1");
    const { out } = await site.run("export");
    assert.deepEqual(out.match(/needs: \d|escalate: true/g), ["escalate: true"]);
    done(await site.apply(out, "--dry-run"));
  });
});

Deno.test("the difference says what stops, moves and needs a restart, and what depends on it", async () => {
  await withSite(async (site) => {
    done(await site.apply(STACK));
    site.runs(ON_A);
    const effects = async (text: string, ...options: string[]) => {
      const { out, code } = await site.apply(text, "--dry-run", ...options);
      assert.equal(code, 10);
      return out.split("\n").filter((line) => line.startsWith("! ")).join("\n");
    };
    assert.equal(await effects(STACK.replace("1G", "2G, monitor: check")), "");
    assert.match(
      await effects(STACK.replace("command: db", "command: db2")),
      /^! exec:db needs a restart: .* pentad ha restart exec:db, which also restarts exec:web$/,
    );
    assert.match(
      await effects(STACK.replace("app:1", "app:2")),
      /^! container:app needs a restart/,
    );
    assert.match(
      await effects(STACK.replace("1G", "1G, state: stopped")),
      /^! exec:db stops: .*\n! exec:web stops: it runs only while exec:db runs$/,
    );
    assert.match(
      await effects(STACK.replace(/ {2}container.*\n/, ""), "--prune"),
      /^! container:app stops: it runs on nodeA, and it is removed$/,
    );
    const home = (nodes: string) =>
      `${STACK}  home: {kind: node-affinity, resources: [exec:db], nodes: [${nodes}]}`;
    assert.equal(await effects(home("nodeA:2, nodeB")), "");
    assert.match(
      await effects(home("nodeB")),
      /^! exec:db may move: .*\n! exec:web may restart: .*$/,
    );
    const first = STACK.replace("resources:\n", "resources:\n  exec:new: {command: new}\n") +
      "groups: {pair: {members: [exec:new, container:app]}}";
    assert.equal(await effects(first.replace("new}", "new, state: stopped}")), "");
    const onB = "rules:\n  b: {kind: node-affinity, resources: [exec:new], nodes: [nodeB]}\n";
    assert.match(
      await effects(first.replace("rules:\n", onB)),
      /^! container:app may move: rule "b"/,
    );
    const apart =
      "{kind: resource-affinity, affinity: negative, resources: [exec:web, container:app]}";
    assert.match(await effects(`${STACK}  apart: ${apart}`), /exec:web may move.*\n.*app may move/);
  });
});

Deno.test("a resource that was stopped starts only if the file says so", async () => {
  await withSite(async (site) => {
    done(await site.apply(STACK));
    await site.run("ha set exec:web --state stopped");
    await site.agreesWith(STACK);
    assert.match(done(await site.apply(STACK)).err, /not started, .*: exec:web \(stopped\)/);
    const { out } = done(await site.apply(STACK.replace("web}", "web, state: started}")));
    assert.match(out, /state: stopped → started\n\n! exec:web starts/);
  });
});

Deno.test("running resources are not removed together with the rule that orders their stops", async () => {
  await withSite(async (site) => {
    done(await site.apply(STACK));
    site.runs(ON_A);
    await site.refuses(
      "version: 1",
      "apply.unsafe",
      /any order .* pentad ha stop exec:web$/,
      "--prune",
    );
    site.runs({ "exec:db": "nodeA" });
    done(await site.apply("version: 1", "--prune"));
  });
});

Deno.test("the checks of the single commands hold for a file", async () => {
  await withSite(async (site) => {
    const { node } = site;
    const one = (entry: string) => `resources:\n  ${entry}`;
    const size = { memory_bytes: 2 ** 30, cores: 2 };
    const nodes = node.document.nodes.map((each) => ({ ...each, size }) as typeof each);
    const leaving = { id: "exec:old", state: "request_stop", wanted: "removed", node: "nodeA" };
    node.document = {
      ...node.document,
      nodes,
      resources: [{ ...leaving, reason: "", detail: "" }],
    };
    node.power = { state: "off", why: "" };
    for (
      const [text, why] of [
        [one("exec:a: {command: a, memory: 2G}"), /line 2: .*the largest node/],
        [one("exec:old: {command: a}"), /line 2: .*is still being removed/],
        [one("exec:a: {command: docker run -d --restart always app}"), /line 2: /],
        [one("container:aa: {image: missing}"), /line 2: .*there is no such image/],
        [one("ocf:a: {agent: heartbeat:redis}"), /line 2: .*no record of its instances/],
        [DEVICE, /line 2: pdu: .*controls the wrong machine/],
        [
          DEVICE.replace("nodeB", "nodeb"),
          /line 2: pdu: there is no node "nodeb"; did you mean "nodeB"/,
        ],
        [
          "notifications:\n  a: {kind: mail, to: nobody, server: s}",
          /line 2: .*not an email address/,
        ],
        ["drills:\n  schedule: {every: week, day: '9'}", /line 2: .*at most 7/],
        ["disks:\n  a: {size: 1G, nodes: [nodeA, x]}", /line 2: a: there is no node "x"/],
        [DATA.replace("every: 15m", "every: 15"), /line 5: files: "every" must be a duration/],
        [DATA.replace("command: web", "comand: web"), /line 9: .*did you mean/],
        [
          `${DATA}  ocf:shop: {params: {port: 1}}`,
          /line 10: .*belongs in the entry of the database/,
        ],
        [
          `${DATA}rules: {r: {kind: ordering, resources: [disk:data, exec:x]}}`,
          /line 10: .*"exec:x"/,
        ],
      ] as const
    ) await site.refuses(text, "apply.invalid", why);
    done(await site.apply(DEVICE, "--unchecked"));
  });
});

Deno.test("--prune removes no disk, scheduled copy or database", async () => {
  await withSite(async (site) => {
    done(await site.apply(DATA));
    for (const [name, noun] of [["data", "disk"], ["files", "disk"], ["shop", "database"]]) {
      const without = DATA.replace(new RegExp(` {2}${name}:.*\n`), "");
      const why = new RegExp(`^the file lacks .* pentad ${noun} remove ${name}$`);
      await site.refuses(without, "apply.unsafe", why, "--prune");
      assert.match(done(await site.apply(without)).err, new RegExp(`--prune: [a-z ]+ ${name}\n`));
    }
    await site.agreesWith(DATA);
  });
});

Deno.test("a change that would part a definition from its data is refused", async () => {
  await withSite(async (site) => {
    done(await site.apply(DATA));
    putDisk(site.node, {
      devices: { nodeA: "/dev/vg0/pentad-data", nodeB: "/dev/vg0/pentad-data" },
    });
    await site.agreesWith(DATA.replace("1G", "1024M").replaceAll("nodeA, nodeB", "nodeB, nodeA"));
    for (
      const [from, to, why] of [
        ["1G", "512M", /line 3: data: .*shrinking it would cut off data/],
        ["1G", "2G", /line 3: .*pentad disk grow data 2G$/],
        [
          "nodeB], from: vg0",
          "nodeC], from: vg0",
          /pentad disk move data --from nodeB --to nodeC$/,
        ],
        ["vg0", "vg1", /pentad disk replace data --on nodeA=vg1$/],
        ["vg0", "vg0, network: 10.1.0.0/24", /line 3: .*other addresses/],
        ["/srv/files", "/srv/other", /line 5: files: its data is in \/srv\/files/],
        [
          "nodeB], from: /srv",
          "nodeC], from: /srv",
          /line 5: files: its copies are on nodeA, nodeB/,
        ],
        ["nodeB], params", "nodeC], params", /line 7: shop: .*pentad database remove shop/],
        ["heartbeat:redis", "heartbeat:mariadb", /line 7: shop: .*would not find its data/],
        ["port: 6379", "config: /etc/other.conf", /line 7: shop: .*would not find its data/],
      ] as const
    ) await site.refuses(DATA.replace(from, to), "apply.unsafe", why);
    const bare = "resources: {ocf:shop: {agent: heartbeat:Dummy}}";
    await site.refuses(bare, "apply.unsafe", /would not find its data/);

    const tuned = DATA.replace("vg0", "vg0, tuning: {ping-int: 5}").replace("15m", "1h")
      .replace("6379}", "6380}, address: 10.0.0.6/24");
    const before = site.node.asks.length;
    done(await site.apply(tuned));
    assert.equal(site.node.asks.length, before + 1);
    assert.deepEqual(diskOn(site.node)?.tuning, { "ping-int": "5" });
    await site.agreesWith(tuned);
  });
});

Deno.test("nothing starts before all the data is ready, and only what was shown is pruned", async () => {
  await withSite(async (site) => {
    done(await site.apply("resources: {exec:old: {command: old}}"));
    const seen: string[] = [];
    site.react = (node) => {
      const text = node.text("ha/resources.cfg");
      if (seen.push(text) === 1) node.put("ha/resources.cfg", `${text}\nexec: late\n\tcommand a\n`);
      preparing(node);
    };
    const { out } = done(await site.apply(`${DATA}  disk:files: {state: stopped}`, "--prune"));
    assert.match(out, /^\+ disk data\n[^]*^\+ database shop\n[^]*^- resource exec:old$/m);
    assert.doesNotMatch(out, /resource (disk:data|ocf:shop)|rule/);
    const [first, last] = seen.map((text) => text.replaceAll("\n\tstate", "").match(/^\w+: .*/gm));
    assert.deepEqual(first, [
      "exec: old started",
      "disk: data stopped",
      "disk: files stopped",
      "ocf: shop stopped",
    ]);
    assert.deepEqual(last, [
      "disk: data started",
      "disk: files stopped",
      "ocf: shop started",
      "exec: late",
      "exec: web started",
    ]);
  });
});

Deno.test("a disk that was ready outlives a failure, and the next run completes the file", async () => {
  await withSite(async (site) => {
    site.react = (node) => {
      settingUp()(node);
      checking({ nodeA: "the agent is missing" })(node);
    };
    const failed = await site.apply(DATA, "--json");
    assert.equal(JSON.parse(failed.err).code, "apply.incomplete");
    assert.match(
      JSON.parse(failed.err).why,
      /^database shop: nodeA: the agent is missing; .*: data$/,
    );
    assert.deepEqual(Object.keys(await site.exported()), ["version", "disks"]);
    assert.equal(site.node.read("priv/pending-cluster-file"), null);
    site.react = preparing;
    done(await site.apply(DATA));
    await site.agreesWith(DATA);
    assert.doesNotMatch(site.node.text("ha/resources.cfg"), /stopped/);
  });
});

Deno.test("a service that protect would refuse on any host is refused with its line", async () => {
  const cases = [
    ["address: 300.1.1.1", /not a valid address/],
    ["jobs: [certbot]", /such as certbot.timer/],
    ["size: big", /size/],
    ["provider: route", /needs an address/],
    ["address: 192.0.2.10, interface: a/b", /not a valid interface/],
    [`address: 192.0.2.10, provider: "route 'x"`, /quote in provider/],
    ["address: 192.0.2.10, provider: {keep: true}", /this cluster has none/],
  ] as const;
  await withSite(async (site) => {
    for (const [entry, why] of cases) {
      await site.refuses(`services: {nginx: {${entry}}}`, "apply.invalid", why);
    }
  });
});

Deno.test("the provider of a service may be a reference, and is then shown nowhere", async () => {
  const file = `services:
  nginx: {address: 192.0.2.10/24, data: [/var/www], provider: {from_env: STEP}}`;
  await withSite(async (site) => {
    withHostsInTurn(site.node);
    site.react = manage;
    site.given = { env: { STEP: "route s3cr3t" } };
    const planned = await site.apply(file, "--dry-run");
    const applied = done(await site.apply(file, "--json"));

    assert.equal(planned.code, 10);
    assert.match(site.node.text("ha/resources.cfg"), /provider route s3cr3t\n/);
    assert.doesNotMatch(JSON.stringify([planned, applied, await site.export()]), /s3cr3t/);
    await site.agreesWith(file);
    await site.agreesWith(file.replace("from_env: STEP", "keep: true"));
  });
});

Deno.test("the check of a service is shown nowhere, whatever it looks like", async () => {
  const file = `services:
  nginx: {address: 192.0.2.10/24, data: [/var/www], check: ask ann%s3cr3t}`;
  await withSite(async (site) => {
    withHostsInTurn(site.node);
    const nodes = site.node.document.nodes.map((each) => ({ ...each, version: "0.4.0" }));
    site.node.document = { ...site.node.document, nodes };
    site.react = manage;
    const planned = await site.apply(file, "--dry-run");
    const applied = done(await site.apply(file, "--json"));

    assert.match(site.node.text("ha/resources.cfg"), /check ask ann%s3cr3t\n/);
    assert.doesNotMatch(JSON.stringify([planned, applied, await site.export()]), /s3cr3t/);
    await site.agreesWith(file);
    await site.agreesWith(await site.export());
  });
});

Deno.test("an empty entry for the timing shortens no wait, and leaves the default alone", async () => {
  const steps = [
    ["", ""],
    ["padding: false", "off\n"],
    ["", "on\n"],
    ["", "on\n"],
    ["padding: auto", ""],
  ];
  await withSite(async (site) => {
    for (const [entry, stored] of steps) {
      done(await site.apply(`heartbeat: {timing: {${entry}}}`));
      assert.equal(site.node.text("ha/padding"), stored);
    }
    await site.refuses("heartbeat: {timing: {padding: long}}", "apply.invalid", /true.*false/);
  });
});
