/** What `protect` and `unprotect` refuse, plan and define, on hosts that are played. */
import assert from "node:assert/strict";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import { judgeHostName, reportGap } from "../../../mod/base/requirements/classify.ts";
import type { Requirement } from "../../../mod/base/requirements/requirement.ts";
import { openOperations, readOperation } from "../../../mod/operations/journal.ts";
import { isOperationPath } from "../../../mod/base/tree_paths.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { Pair, setNode } from "../interrupted/pair.ts";
import { withProtected, withUnmanaged } from "../interrupted/protect.ts";
import { type FakeHost, manage, REQUEST, withHosts, type World } from "./world.ts";

interface Ended {
  readonly code: string | undefined;
  readonly why: string;
  readonly notes: readonly string[];
  readonly result: { readonly plan: readonly string[]; readonly plan_id: string };
}

async function ended(pair: Pair, path: string, body: object, watch = () => {}): Promise<Ended> {
  pair.react = (node) => {
    manage(node);
    watch();
  };
  const first = await (await pair.nodeA.request("POST", path, body)).json();
  await pair.until(() => openOperations(pair.node).length === 0);
  const last = typeof first.id === "string" ? readOperation(pair.node, first.id) : first;
  const { code, why = first.why ?? first.detail ?? "" } = last.problem ?? first;
  return { code, why, notes: last.notes ?? [], result: last.result };
}

function pictureOf(node: FakeNode, { hosts, disk }: World): unknown {
  const files = [...node.tree.keys()].filter((path) => !isOperationPath(path))
    .map((path) => [path, node.text(path).trim()]).filter(([, text]) => text !== "");
  return structuredClone({ files, hosts, disk });
}

type Refusal = readonly [
  what: string,
  code: string,
  why: RegExp,
  prepare: (world: World, node: FakeNode) => unknown,
  input?: object,
];

const UNREADY = "ha.hosts-unready";

function onStandby(script: string, output: string): (world: World) => unknown {
  return ({ hosts }) => Object.assign(hosts.nodeB?.outputs ?? {}, { [script]: output });
}

function changeStandby(change: Partial<FakeHost>): (world: World) => unknown {
  return ({ hosts }) => Object.assign(hosts.nodeB ?? {}, change);
}

const WRITER = JSON.stringify({ path: "/var/www", name: "ftpd (process 7)", usage: "writes" });

const REFUSALS: readonly Refusal[] = [
  [
    "a missing package",
    UNREADY,
    /^nodeB: nginx is not installed; on nodeB, run apt-get install nginx$/,
    changeStandby({ versions: {} }),
  ],
  [
    "a missing tool",
    UNREADY,
    /on nodeB, run apt-get install --no-install-recommends drbd-utils$/,
    onStandby('command -v "$program"', "drbdadm\n"),
  ],
  [
    "a watchdog that systemd holds",
    UNREADY,
    /^nodeB: held; on nodeB, free it; or .* --waive watchdog$/,
    (_, node) => {
      setNode(node, "nodeB", { armed: false });
      node.callMember = (_name, call) => {
        const isAsked = call.kind === "try-host" && call.trial.watchdog;
        const findings = isAsked ? [{ key: "watchdog", what: "held", remedy: "free it" }] : [];
        return Promise.resolve({
          outcome: "done",
          text: JSON.stringify({ findings, states: [], firewall: null }),
        });
      };
    },
  ],
  [
    "a unit that each host needs",
    "ha.cannot-protect",
    /its own ssh.service; protect the whole server instead: on nodeA, run pentad protect server:/,
    ({ hosts }) =>
      Object.assign(hosts.nodeA?.outputs ?? {}, {
        'systemctl show -- "$1"': "Id=ssh.service\nLoadState=loaded",
      }),
  ],
  [
    "a Quadlet's volume",
    "ha.cannot-protect",
    /can write to volume:db, which would not move/,
    ({ hosts }) =>
      Object.assign(hosts.nodeA?.outputs ?? {}, {
        'systemctl show -- "$1"': "Id=nginx.service\nLoadState=loaded\nActiveState=active\n" +
          "ExecStart={ argv[]=/usr/bin/podman run -v /var/www/a:/a -v /srv/b:/b:ro -v db:/db app ; }",
      }),
  ],
  [
    "another version",
    UNREADY,
    /1\.26 instead of 1\.22\.1-9; .* install the version that nodeA has/,
    changeStandby({ versions: { nginx: "1.26" } }),
  ],
  [
    "a missing user",
    UNREADY,
    / useradd --system --uid 33 .* www-data$/,
    changeStandby({ users: {} }),
  ],
  [
    "a user ID of another user",
    UNREADY,
    /ID 34 instead of 33; .*same IDs\n.* run pentad protect server:main --address 192.0.2.10\/24$/,
    changeStandby({ users: { "www-data": "34", bob: "33" } }),
  ],
  [
    "a nested mount on the standby",
    UNREADY,
    /on nodeB, run umount '\/var\/www\/a b'/,
    onStandby("findmnt", "mount /var/www/a b\n"),
  ],
  [
    "a writer on the standby",
    UNREADY,
    /^nodeB: ftpd .* writes to/,
    onStandby("list-users", WRITER),
  ],
  [
    "a directory behind a user's link",
    "ha.untrusted-link",
    /^it is a link; .* name that instead/,
    ({ hosts }) =>
      Object.assign(hosts.nodeA?.outputs ?? {}, {
        "resolve-directories": '{"refusal": "it is a link"}',
      }),
  ],
  [
    "a host in maintenance",
    "ha.cannot-protect",
    /nodeA is in maintenance/,
    (_, node) => setNode(node, "nodeA", { state: "maintenance" }),
  ],
  [
    "an address in use",
    UNREADY,
    /^nodeA: it is taken; on nodeA, choose\nnodeB: it is/,
    (_, node) =>
      node.checkAddress = () => Promise.resolve({ what: "it is taken", remedy: "choose" }),
  ],
  ["an invalid address", "cli.usage", /not a valid address/, () => {}, {
    address: "192.0.2.10/33",
  }],
  ["a disk that is too small", "ha.cannot-protect", /do not fit on a disk of 4 MiB/, () => {}, {
    size: "4M",
  }],
  ["a disk inside the data", "ha.cannot-protect", /inside "\/var\/www"/, () => {}, {
    place: "/var/www/disks",
  }],
  ["a device as the place", "cli.usage", /volume group or a directory/, () => {}, {
    place: "/dev/sdb",
  }],
  [
    "a service that is stopped here",
    "ha.cannot-protect",
    /is not running on this host/,
    ({ hosts }) => Object.assign(hosts.nodeA ?? {}, { isActive: false }),
  ],
  [
    "a node that is down",
    "ha.cannot-protect",
    /nodeB is down/,
    (_, node) => setNode(node, "nodeB", { state: "down" }),
  ],
  [
    "a released daemon",
    "ha.cannot-protect",
    /nodeB runs an older version/,
    (_, node) => setNode(node, "nodeB", { version: "0.1.0+1da4955c" }),
  ],
  [
    "a resource of the same name",
    "ha.exists",
    /ip:nginx/,
    (_, node) => node.put("ha/resources.cfg", "ip: nginx\n\taddress 192.0.2.99\n"),
  ],
  ["a plan that has changed", "ha.cannot-protect", /since the plan was shown/, () => {}, {
    plan_id: "0",
  }],
];

for (const [what, code, why, prepare, input] of REFUSALS) {
  Deno.test(`protect refuses ${what}, and changes nothing`, async () => {
    using pair = new Pair();
    const world = withHosts(pair.node);
    prepare(world, pair.node);
    const before = pictureOf(pair.node, world);
    const refused = await ended(pair, "/v1/protect", { ...REQUEST, ...input });
    assert.equal(refused.code, code, refused.why);
    assert.match(refused.why, why);
    assert.deepEqual(pictureOf(pair.node, world), before);
  });
}

Deno.test("a fetch that is refused leaves no archive in the tree", async () => {
  const cases = [
    ["nodeB", "/etc/shadow", "0.4.0", /a file that hosts may share/],
    ["nodeA", "/etc/nginx", "0.4.0", /on the host that lacks them/],
    ["nodeB", "/etc/nginx", "0.3.0", /too old/],
    ["nodeB", "/etc/nginx", "0.4.0", /^nodeA: No room$/],
  ] as const;
  for (const [source, item, version, why] of cases) {
    using pair = new Pair();
    const world = withHosts(pair.node);
    for (const name of ["nodeA", "nodeB"]) setNode(pair.node, name, { version });
    const failure = new ProblemError("ha.task-failed", "inspecting the host: No room");
    pair.node.askInspector = ({ name }) =>
      name === "packItems" ? Promise.resolve("archive") : Promise.reject(failure);

    const before = pictureOf(pair.node, world);
    const refused = await ended(pair, "/v1/services/fetch", { source, items: [item] });
    assert.equal(refused.code, "ha.cannot-fetch");
    assert.match(refused.why, why);
    assert.deepEqual(pictureOf(pair.node, world), before);
  }
});

Deno.test("a plan says that a takeover would not find the data, and names the whole server", async () => {
  using pair = new Pair();
  withHosts(pair.node);
  const ask = pair.node.askInspector;
  pair.node.askInspector = async (question) => {
    const answer = await ask(question);
    if (question.name !== "survey") return answer;
    const requirements = judgeHostName(
      ["/var/www/queue@nodeA/log"],
      "nodeA",
      Object(question.args[0]),
    );
    return { ...Object(answer), requirements };
  };

  const { result } = await ended(pair, "/v1/protect", { ...REQUEST, plan_only: true });
  assert.match(
    result.plan.join("\n"),
    /start without that data\n.* run pentad protect server:main/,
  );
});

Deno.test("a plan recommends the whole server once for what the footprint cannot see", async () => {
  const recommend = async (requirements: readonly Requirement[], options: object = {}) => {
    using pair = new Pair();
    withHosts(pair.node);
    const ask = pair.node.askInspector;
    pair.node.askInspector = async (question) => {
      const answer = await ask(question);
      return question.name === "survey" ? { ...Object(answer), requirements } : answer;
    };
    const { result } = await ended(pair, "/v1/protect", {
      ...REQUEST,
      ...options,
      plan_only: true,
    });
    return result.plan.filter((line: string) => line.includes("whole server"));
  };
  const advice = "it is unknown whether the service would work after a takeover, so protect " +
    "the whole server instead";
  const hint = reportGap("/home", "it may use /home", "run pentad protect nginx --config /home");
  const hidden = reportGap("observation", "nginx.service cannot be observed");

  for (const doubts of [[hint], [hidden], [hint, hidden]]) {
    assert.deepEqual(await recommend(doubts), [
      `${advice}: on nodeA, run pentad protect server:main --address 192.0.2.10/24`,
    ]);
  }
  assert.deepEqual(await recommend([hint], { address: undefined }), [
    `${advice}, with pentad protect server:NAME and an unused address in the hosts' subnet`,
  ]);

  const known = { ...hint, kind: "unreplicated" } as Requirement;
  const starting = reportGap("closed:tcp/80", "it has not opened its port", "wait for its start");
  for (const others of [[], [known], [starting]]) assert.deepEqual(await recommend(others), []);
  assert.deepEqual(await recommend([hint], { waive: ["/home"] }), []);
});

Deno.test("an empty directory on the standby is not kept, so it is in no later plan's way", async () => {
  using pair = new Pair();
  const { directories = {} } = withHosts(pair.node).hosts.nodeB ?? {};
  directories["/var/www"] = "";
  const { result } = await ended(pair, "/v1/protect", REQUEST);
  assert.match(result.plan.join("\n"), /kept as \/var\/www.before-pentad on nodeA$/m);
  assert.equal(directories["/var/www.before-pentad"], undefined);
});

Deno.test("protect does what it has planned, and the same request again changes nothing", async () => {
  using pair = new Pair();
  const { node } = pair;
  const world = withHosts(node);
  const before = pictureOf(node, world);
  const { result } = await ended(pair, "/v1/protect", { ...REQUEST, plan_only: true });
  assert.deepEqual(pictureOf(node, world), before);
  assert.match(result.plan.join("\n"), /kept as \/var\/www.before-pentad on nodeA and nodeB/);
  const done = await ended(pair, "/v1/protect", { ...REQUEST, plan_id: result.plan_id });
  assert.deepEqual([done.code, done.result], [undefined, result]);
  const members =
    "disk:nginx,ocf:nginx-files,ocf:nginx-etc-nginx,ocf:nginx-var-www,ip:nginx,systemd:nginx";
  assert.ok(node.text("ha/rules.cfg").includes(members), node.text("ha/rules.cfg"));
  assert.match(node.text("ha/rules.cfg"), /nodes nodeA,nodeB\n/);
  assert.deepEqual(world.disk, { "etc/nginx": "settings of nodeA", "var/www": "site of nodeA" });
  assert.equal(world.hosts.nodeB?.directories["/var/www.before-pentad"], "site of nodeB");
  const after = pictureOf(node, world);
  assert.match((await ended(pair, "/v1/protect", REQUEST)).notes.join(), /nothing changes/);
  assert.equal(
    (await ended(pair, "/v1/protect", { ...REQUEST, address: "192.0.2.11/24" })).code,
    "ha.exists",
  );
  assert.deepEqual(pictureOf(node, world), after);
});

Deno.test("a cluster file has the service, and is refused while a call of protect is due", async () => {
  using pair = new Pair();
  withProtected(pair.node);
  const { file } = await (await pair.nodeA.request("GET", "/v1/cluster-file")).json();
  const { nginx } = file.services;
  assert.deepEqual([nginx.address, nginx.data], [REQUEST.address, REQUEST.data]);
  const apply = async (services: object, isDry: boolean) =>
    await (await pair.nodeA.request("PUT", "/v1/cluster-file", {
      file: { services },
      dry_run: isDry,
    })).json();
  for (const same of [nginx, {}, { data: ["/var/www/html"], size: "1M" }]) {
    assert.deepEqual((await apply({ nginx: same }, false)).result.changes, []);
  }
  for (
    const due of [{ nginx: { data: ["/srv/uploads"] } }, { nginx: { size: "9G" } }, { smbd: {} }]
  ) {
    assert.equal((await apply(due, true)).result.changes.length, 1);
    assert.equal((await apply(due, false)).code, "apply.unsafe");
  }
});

Deno.test("a service that does not start on the disk runs as before, and the volumes stay", async () => {
  using pair = new Pair();
  const world = withHosts(pair.node);
  world.failing = "systemd:nginx";
  const before = structuredClone(world.hosts);
  const { code, why, notes } = await ended(pair, "/v1/protect", REQUEST);
  assert.equal(code, "ha.task-failed");
  assert.match(why, /systemd:nginx does not start/);
  assert.match(notes.join("\n"), /nodeA keeps its copy of the disk/);
  for (const host of Object.values(before)) host.hasVolume = true;
  assert.deepEqual([world.hosts, world.wrongs, pair.node.document.resources], [before, [], []]);
});

Deno.test("unprotect leaves the present data, without the other node, and only once", async () => {
  using pair = new Pair();
  const world = withProtected(pair.node);
  pair.kill("nodeB");
  assert.equal((await ended(pair, "/v1/unprotect", { service: "nginx.service" })).code, undefined);
  const { isActive, isEnabled, directories } = world.hosts.nodeA ?? assert.fail();
  assert.deepEqual([isActive, isEnabled, directories["/var/www"]], [true, true, "newer site"]);
  assert.deepEqual([world.wrongs, pair.node.document.resources], [[], []]);
  assert.equal(
    (await ended(pair, "/v1/unprotect", { service: "nginx" })).code,
    "ha.cannot-unprotect",
  );
});

Deno.test("unprotect refuses a group with members that somebody has added", async () => {
  using pair = new Pair();
  withProtected(pair.node);
  await pair.nodeA.request("POST", "/v1/ha/resources", { id: "systemd:php" });
  await pair.nodeA.request("PATCH", "/v1/ha/groups/nginx", { add_members: ["systemd:php"] });
  const { why } = await ended(pair, "/v1/unprotect", { service: "nginx" });
  assert.match(why, /--remove-members systemd:php$/);
});

Deno.test("protect that is cancelled while the group starts keeps the group", async () => {
  using pair = new Pair();
  const { node } = pair;
  withHosts(node);
  const { id } = await (await pair.nodeA.request("POST", "/v1/protect", REQUEST)).json();
  const isStarting = () => node.text("ha/resources.cfg").includes("systemd: nginx");
  pair.react = () => isStarting() || manage(node);
  await pair.until(isStarting);
  await pair.nodeB.request("DELETE", `/v1/operations/${id}`);
  pair.react = manage;
  await pair.until(() => openOperations(node).length === 0);
  assert.equal(readOperation(node, id)?.status, "done");
});

for (
  const [path, body, prepare] of [["/v1/protect", REQUEST, withHosts], ["/v1/unprotect", {
    service: "nginx",
  }, withProtected]] as const
) {
  Deno.test(`${path} stops nothing if another writer has appeared during the first copy`, async () => {
    using pair = new Pair();
    const { node } = pair;
    const host = prepare(node).hosts.nodeA ?? assert.fail();
    const run = node.runOnHost;
    node.runOnHost = (job) => {
      if (job.name.endsWith("copying the files")) host.outputs["list-users"] = WRITER;
      return run(job);
    };
    let wasDown = false;
    const { why } = await ended(pair, path, body, () => {
      wasDown ||= !host.isActive &&
        node.document.resources.find(({ id }) => id === "systemd:nginx")?.state !== "started";
    });
    assert.match(why, /ftpd .* writes to \/var\/www/);
    assert.equal(wasDown, false);
  });
}

Deno.test("an address without a prefix gets that of the host's subnet", async () => {
  using pair = new Pair();
  const { outputs } = withHosts(pair.node).hosts.nodeA ?? assert.fail();
  outputs["ip -oneline"] =
    "1: lo inet 127.0.0.1/8\n2: a inet6 fe80::1/64\n2: a inet 192.0.2.1/25\n3: b inet 10.0.0.1/30";
  const { result } = await ended(pair, "/v1/protect", { ...REQUEST, address: "192.0.2.10" });
  assert.ok(result.plan.includes("clients reach it at 192.0.2.10/25"));
});

Deno.test("a service without a disk prefers its host until it has started or failed", async () => {
  for (
    const [address, failing] of [[undefined, null], [REQUEST.address, null], [
      REQUEST.address,
      "systemd:nginx",
    ]] as const
  ) {
    using pair = new Pair();
    const { node } = pair;
    const world = withHosts(node);
    world.failing = failing;
    Object.assign(world.hosts.nodeA ?? {}, { directories: {} });
    let first = "";
    const { code } = await ended(pair, "/v1/protect", { service: "nginx", address }, () => {
      if (node.document.resources.length > 0) first ||= node.text("ha/rules.cfg");
    });
    assert.equal(code, failing === null ? undefined : "ha.task-failed");
    assert.match(first, /node-affinity: nginx-first-start\n[^]*nodes nodeA\n/);
    assert.doesNotMatch(node.text("ha/rules.cfg"), /node-affinity/);
  }
});

const MORE = { service: "nginx", data: ["/srv/uploads"] };

Deno.test("protect again adds a directory before the address, and unprotect returns it", async () => {
  using pair = new Pair();
  const world = withProtected(pair.node);
  const { result } = await ended(pair, "/v1/protect", { ...MORE, plan_only: true });
  assert.equal((await ended(pair, "/v1/protect", { ...MORE, plan_id: result.plan_id })).why, "");
  assert.match(
    pair.node.text("ha/rules.cfg"),
    /ocf:nginx-var-www,ocf:nginx-srv-uploads,ip:nginx,systemd:nginx/,
  );
  assert.match(pair.node.text("ha/rules.cfg"), /nodes nodeA,nodeB\n/);
  assert.equal(world.disk?.["var/www"], "newer site");
  pair.kill("nodeB");
  assert.match((await ended(pair, "/v1/protect", MORE)).notes.join(), /nothing changes/);
  await ended(pair, "/v1/unprotect", { service: "nginx" });
  assert.deepEqual([world.hosts.nodeA?.directories["/srv/uploads"], world.wrongs], [
    "uploads of nodeA",
    [],
  ]);
});

Deno.test("a change is taken back by the host that takes over during its copy", async () => {
  using pair = new Pair();
  const { node } = pair;
  const world = withProtected(node);
  setNode(node, "nodeB", { version: "0.4.0" });
  const before = pictureOf(node, world);

  let host = "nodeA";
  const run = node.runOnHost;
  node.runOnHost = (job) => {
    if (job.name === "nginx: copying what has changed") {
      pair.kill("nodeA");
      host = "nodeB";
    }
    return run(job);
  };
  const { why } = await ended(pair, "/v1/protect", MORE, () => {
    const resources = node.document.resources.map((each) => ({ ...each, node: host }));
    node.document = { ...node.document, resources };
  });

  assert.match(why, /has moved to nodeB .* pentad ha relocate group:nginx nodeA$/);
  assert.deepEqual(pictureOf(node, world), before);
});

Deno.test("a change after which the service does not start is taken back", async () => {
  using pair = new Pair();
  const world = withProtected(pair.node);
  const picture = () =>
    structuredClone([world.hosts, pair.node.document.resources, pair.node.text("ha/rules.cfg")]);
  const before = picture();
  world.failing = "ocf:nginx-srv-uploads";
  assert.match((await ended(pair, "/v1/protect", MORE)).why, /srv-uploads does not start/);
  assert.deepEqual(picture(), before);
  assert.doesNotMatch(pair.node.text("ha/protected.json"), /uploads/);
  Object.assign(world.hosts.nodeA?.directories ?? {}, {
    "/var/lib/pentad-services/nginx/srv/uploads": "newer",
  });
  assert.match((await ended(pair, "/v1/protect", MORE)).why, /is left from an earlier change/);
});

Deno.test("a change is refused if it would cover a directory, fill the disk or meet an old node", async () => {
  using pair = new Pair();
  const { directories, outputs } = withProtected(pair.node).hosts.nodeA ?? assert.fail();
  outputs["df -B1"] = "Used\n799000000 1000000000 200 65536\n";
  assert.match((await ended(pair, "/v1/protect", MORE)).why, /would fill its disk; .* --size 2G/);
  delete outputs["df -B1"];
  Object.assign(directories, { "/srv": "" });
  await ended(pair, "/v1/protect", MORE);
  const outer = { service: "nginx", data: ["/srv"] };
  assert.match((await ended(pair, "/v1/protect", outer)).why, /"\/srv\/uploads" moves already/);
  setNode(pair.node, "nodeB", { version: "0.2.0+7b807da8" });
  assert.match((await ended(pair, "/v1/protect", outer)).why, /nodeB runs an older version/);
});

Deno.test("a waiver excuses a lack in the plan, is recorded, and can be revoked", async () => {
  using pair = new Pair();
  changeStandby({ users: {} })(withHosts(pair.node));
  const waived = () => JSON.parse(pair.node.text("ha/requirements/group-nginx")).waived;
  await ended(pair, "/v1/protect", { ...REQUEST, waive: ["user:*"] });
  assert.deepEqual(waived(), ["user:*"]);
  const change = { service: "nginx", waive: ["/srv/old"], revoke: ["user:*"] };
  await ended(pair, "/v1/protect", { ...change, plan_only: true });
  assert.deepEqual(waived(), ["user:*"]);
  await ended(pair, "/v1/protect", change);
  assert.deepEqual(waived(), ["/srv/old"]);
});

Deno.test("after ha remove, protect refers to unprotect, which returns the data", async () => {
  using pair = new Pair();
  const world = withProtected(pair.node);
  const host = world.hosts.nodeA ?? assert.fail();
  await ended(pair, "/v1/ha/groups/nginx/remove", {});
  assert.deepEqual(pair.node.document.resources, []);
  assert.match((await ended(pair, "/v1/protect", REQUEST)).why, /pentad unprotect nginx$/);
  world.failing = "copying the files";
  assert.equal((await ended(pair, "/v1/unprotect", { service: "nginx" })).code, "ha.task-failed");
  world.failing = null;
  for (const each of Object.values(world.hosts)) {
    each.isActive = true;
    assert.match(
      (await ended(pair, "/v1/unprotect", { service: "nginx" })).why,
      /runs with other data/,
    );
    each.isActive = false;
  }
  assert.equal((await ended(pair, "/v1/unprotect", { service: "nginx" })).why, "");
  assert.deepEqual([host.isActive, host.directories["/var/www"], world.wrongs], [
    true,
    "newer site",
    [],
  ]);
});

Deno.test("what the inspection has found is taken in by protect alone, but not with any option", async () => {
  using pair = new Pair();
  const { node } = pair;
  withProtected(node);
  node.put(
    "ha/requirements/group-nginx",
    JSON.stringify({ footprint: { candidates: ["/srv/uploads"] } }),
  );
  node.askInspector = () => Promise.reject(new ProblemError("ha.task-failed", "it was asked"));
  assert.equal(
    (await ended(pair, "/v1/protect", { service: "nginx", waive: ["/srv/old"] })).why,
    "",
  );
  for (
    const options of [REQUEST, { waive: ["/srv/old"] }, { size: "1M" }, { recover_on: "death" }]
  ) {
    const { why, result } = await ended(pair, "/v1/protect", { service: "nginx", ...options });
    assert.deepEqual([why, result.plan], ["", []]);
  }
  for (const empty of [{}, { with: [], data: [], revoke: [], disk: false }]) {
    const { why } = await ended(pair, "/v1/protect", { service: "nginx", ...empty });
    assert.match(why, /it was asked/);
  }
});

Deno.test("a service of 0.2.0 gets private mounts from protect alone, but not from its first command", async () => {
  using pair = new Pair();
  const { node } = pair;
  withProtected(node);
  const [plan] = JSON.parse(node.text("ha/protected.json"));
  delete plan.service.layout;
  node.put("ha/protected.json", JSON.stringify([plan]));
  node.put("ha/requirements/group-nginx", '{"footprint": {"isolable": ["nginx.service"]}}');

  assert.deepEqual((await ended(pair, "/v1/protect", REQUEST)).result.plan, []);
  const { notes } = await ended(pair, "/v1/protect", { service: "nginx" });
  assert.match(notes.join(), /PrivateMounts/);
});

Deno.test("only the address keeps the provider's token", async () => {
  using pair = new Pair();
  const { node } = pair;
  withHosts(node);
  const request = { ...REQUEST, provider: "route --token s3cr3t" };
  assert.equal((await ended(pair, "/v1/protect", request)).why, "");
  assert.match((await ended(pair, "/v1/protect", request)).notes.join(), /nothing changes/);
  assert.equal((await ended(pair, "/v1/protect", { ...request, data: ["/srv/uploads"] })).why, "");

  const holders = [...node.tree.keys()].filter((path) => node.text(path).includes("s3cr3t"));
  assert.deepEqual(holders, ["ha/resources.cfg"]);
});

function upgradeNodes(node: FakeNode): void {
  const nodes = node.document.nodes.map((each) => ({ ...each, version: "0.4.0" }));
  node.document = { ...node.document, nodes };
}

Deno.test("only the address keeps the check, and the verdict waits for a new one", async () => {
  using pair = new Pair();
  const { node } = pair;
  withHosts(node);
  const protect = (more: object) => ended(pair, "/v1/protect", { ...REQUEST, ...more });
  const find = (text: string) => [...node.tree.keys()].filter((at) => node.text(at).includes(text));
  assert.match((await protect({ check: "true" })).why, /would ignore --check/);
  upgradeNodes(node);
  assert.match((await protect({ check: "true", address: undefined })).why, /needs --address/);

  for (const check of ["ask bob%s3cr3t", "ask ann%s3cr3t"]) {
    assert.equal((await protect({ check })).why, "");
    assert.match((await protect({ check })).notes.join(), /nothing changes/);
    assert.deepEqual(find(check), ["ha/resources.cfg"]);
    assert.deepEqual(find("has not passed yet"), ["ha/requirements/group-nginx"]);
  }
  await protect({ check: "" });
  assert.deepEqual([...find("s3cr3t"), ...find("has not passed yet")], []);
});

Deno.test("unprotect succeeds only if the plain service opens its ports", async () => {
  const cases = [
    ["tcp/*:80", /^$/],
    ["tcp/192.0.2.10:80", /TCP port 80 of 192.0.2.10, which goes away/],
    ["", /^it is a plain service on nodeA, but it does not listen on TCP port 80/],
  ] as const;
  for (const [sockets, why] of cases) {
    using pair = new Pair();
    const { node } = pair;
    const { hosts } = withHosts(node);
    await ended(pair, "/v1/protect", REQUEST);
    upgradeNodes(node);
    Object.assign(hosts.nodeA?.outputs ?? {}, { sockets });
    const lists = { members: [], directories: [], inspected_by: [], findings: [] };
    const service = { name: "nginx", resource: "group:nginx", ports: ["tcp/*:80"], ...lists };
    node.document = { ...node.document, services: [service] };

    const body = { service: "nginx", ...sockets === "" && { timeout_s: 5 } };
    assert.match((await ended(pair, "/v1/unprotect", body)).why, why);
  }
});

Deno.test("the plan promises no takeover without padding beside a node of 0.2.0", async () => {
  for (const [version, wait] of [["0.3.0", /waits 20.2 s/], ["0.2.0", /waits 1 m 0 s/]] as const) {
    using pair = new Pair();
    const { node } = pair;
    withHosts(node);
    setNode(node, "nodeB", { version });
    const { cluster } = node.document;
    node.document = { ...node.document, cluster: cluster && { ...cluster, profile: "standard" } };
    const { result } = await ended(pair, "/v1/protect", { ...REQUEST, plan_only: true });
    assert.match(result.plan.join(), wait);
  }
});

Deno.test("a job is added in place and once, or refused with the reason", async () => {
  using pair = new Pair();
  const world = withProtected(pair.node);
  const hosts = structuredClone(world.hosts);
  const add = (...jobs: string[]) => ended(pair, "/v1/protect", { service: "nginx", jobs });
  assert.deepEqual((await add("/etc/cron.d/dump")).notes, [
    "the job /etc/cron.d/dump runs only where nginx runs",
  ]);
  assert.match((await add("/etc/cron.d/dump")).notes.join(), /nothing changes/);
  assert.deepEqual(world.hosts, hosts);
  assert.match(
    (await add("/etc/cron.daily/dump")).why,
    /is taken by the job .etc.cron.d.dump of nginx/,
  );
  assert.match(
    (await add("/var/spool/cron/crontabs/alice")).why,
    /move its lines to .etc.cron.d.nginx/,
  );
  assert.match((await add("/etc/cron.d/../passwd")).why, /name a timer/);
  assert.match((await add("gone.timer")).why, /on nodeA, systemd cannot load/);
  assert.equal((await ended(pair, "/v1/jobs/gone/run", {})).code, "ha.no-job");
  const { document } = pair.node;
  pair.node.document = {
    ...document,
    nodes: document.nodes.map((each) => ({ ...each, version: "0.2.0" })),
  };
  assert.match((await add("certbot.timer")).why, /nodeB is away, or too old/);
});

Deno.test("the plan offers recover_on storage, which all members get at first or later", async () => {
  using pair = new Pair();
  const { node } = pair;
  withHosts(node);
  const protect = (more: object) => ended(pair, "/v1/protect", { ...REQUEST, ...more });
  const count = (pattern: RegExp) => node.text("ha/resources.cfg").match(pattern)?.length ?? 0;
  const { result } = await protect({ plan_only: true });
  assert.match(
    result.plan.join("\n"),
    /waits [\d.]+ s, or [\d.]+ s with --recover-on storage; a host/,
  );
  assert.equal((await protect({ recover_on: "storage" })).why, "");
  assert.equal(count(/recover_on storage/g), count(/^\w+: /gm));
  node.askInspector = () => assert.fail("the service is not to be touched");
  assert.deepEqual((await protect({})).result.plan, []);
  assert.equal((await protect({ recover_on: "death" })).why, "");
  assert.equal(count(/recover_on/g), 0);
  assert.match((await protect({ recover_on: "storage" })).notes.join(), / s instead of /);
  assert.equal(count(/recover_on storage/g), count(/^\w+: /gm));
  assert.deepEqual((await protect({ recover_on: "storage" })).result.plan, []);
  const { file } = await (await pair.nodeA.request("GET", "/v1/cluster-file")).json();
  const compare = async (file: object) =>
    await (await pair.nodeA.request("PUT", "/v1/cluster-file", { file, dry_run: true })).json();
  assert.equal(file.services.nginx.recover_on, "storage");
  assert.deepEqual((await compare(file)).result.changes, []);
  file.services.nginx.recover_on = "death";
  assert.equal((await compare({ services: file.services })).result.changes.length, 1);
  assert.match(JSON.stringify(await compare(file)), /listed with another recover_on/);
});

const [UNMANAGE, MANAGE] = ["/v1/services/nginx/unmanage", "/v1/services/nginx/manage"];

Deno.test("an unmanaged service is pinned, and has a copy from while it was stopped", async () => {
  using pair = new Pair();
  const { hosts } = withUnmanaged(pair.node);
  assert.deepEqual([hosts.nodeA?.isActive, hosts.nodeA?.isEnabled], [true, false]);
  assert.equal(hosts.nodeA?.directories.kept, "newer site");
  assert.match(pair.node.text("ha/rules.cfg"), /^\s+nodes nodeA$/m);
  assert.match((await ended(pair, UNMANAGE, {})).notes.join(), /already; nothing changes/);
  assert.match((await ended(pair, MANAGE, {})).notes.join(), /before-unmanage/);
  using before = new Pair();
  withProtected(before.node);
  for (const path of ["ha/rules.cfg", "ha/resources.cfg", "ha/protected.json"]) {
    assert.equal(pair.node.text(path), before.node.text(path));
  }
});

Deno.test("what would harm an unmanaged service is refused, and changes nothing", async () => {
  const refusals: readonly Refusal[] = [
    ["/v1/unprotect", "ha.service-unmanaged", /on nodeA/, () => {}, { service: "nginx" }],
    ["/v1/protect", "ha.service-unmanaged", /on nodeA/, () => {}, {
      service: "nginx",
      data: ["/srv/uploads"],
    }],
    ["/v1/services/shop/manage", "ha.cannot-hand-over", /services: nginx$/, () => {}],
    [UNMANAGE, "storage.would-lose", /half restored/, () => {}, { node: "nodeB" }],
    [
      MANAGE,
      "ha.cannot-hand-over",
      /older/,
      (_, node) => setNode(node, "nodeB", { version: "0.2.0" }),
    ],
    [MANAGE, UNREADY, /apt-get install nginx$/, changeStandby({ versions: {} })],
    [
      UNMANAGE,
      "ha.cannot-hand-over",
      /confirm-dead nodeA/,
      (_, node) => setNode(node, "nodeA", { state: "down" }),
      { node: "nodeB", accept_loss: true },
    ],
  ];
  for (const [path, code, why, prepare, input = {}] of refusals) {
    using pair = new Pair();
    const world = withUnmanaged(pair.node);
    prepare(world, pair.node);
    const before = pictureOf(pair.node, world);
    const answer = await ended(pair, path, input);
    assert.equal(answer.code, code, `${path}: ${answer.why}`);
    assert.match(answer.why, why);
    assert.deepEqual(pictureOf(pair.node, world), before);
  }
});

Deno.test("the default size fits the standby's room, and a size that was asked for stays", async () => {
  for (
    const [size, expected] of [[undefined, /disk of 512 MiB/], ["1G", /disk of 1 GiB/]] as const
  ) {
    using pair = new Pair();
    withHosts(pair.node);
    pair.node.callMember = (name, call) => {
      const roomBytes = name === "nodeB" ? 7e8 : 7e9;
      const isFull = call.kind === "try-host" && (call.trial.volume?.size ?? 0) > roomBytes;
      const report = { findings: [], states: [], firewall: null, ...isFull && { roomBytes } };
      return Promise.resolve({ outcome: "done", text: JSON.stringify(report) });
    };

    const { result } = await ended(pair, "/v1/protect", { ...REQUEST, size, plan_only: true });
    assert.match(result.plan.join("\n"), expected);
  }
});
