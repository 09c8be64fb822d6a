/** Which features a cluster uses, and the refusal to go back to a build that lacks one of them. */
import assert from "node:assert/strict";
import { FIRST_RELEASE, SECOND_RELEASE } from "../../../mod/base/build/build.ts";
import { FORMATS } from "../../../mod/base/text/formats.ts";
import { FEATURES, featuresOf, usesOf } from "../../../mod/cli/install/features.ts";
import { factsOf, useText } from "../../../mod/cli/install/going_back.ts";
import { UNIT } from "../../../mod/cli/install/places.ts";
import { versionOf } from "../../../mod/cli/install/program_file.ts";
import { runsBuild } from "../../../mod/cli/join/upgrade_all.ts";
import { cli } from "../world.ts";

interface Scene {
  readonly files?: Readonly<Record<string, string>>;
  readonly profile?: string;
  readonly settings?: string;
  readonly isWitnessServer?: boolean;
  readonly hasAllFiles?: boolean;
  readonly directMachines?: readonly string[];
}

/** A cluster that uses only what the first release has. */
const PLAIN_FILES = {
  "ha/resources.cfg": "exec: web\n\tcommand sleep 9\n\tfailure_threshold 2\n\n# ct: 100\nvm: 101\n",
  "ha/rules.cfg": "resource-affinity: apart\n\tresources exec:web,vm:101\n\taffinity negative\n",
  "priv/fence-devices.cfg": "",
};

async function usesIn(scene: Scene) {
  const { profile = "fast", settings = '\uFEFF{"api": {}}', isWitnessServer = false } = scene;
  const files: Readonly<Record<string, string>> = { ...PLAIN_FILES, ...scene.files };
  const read = (path: string) => {
    const entries = Object.keys(files).filter((each) => each.startsWith(`${path}/`))
      .map((each) => ({ path: each.split("/", path.split("/").length + 1).join("/") }));
    return Promise.resolve(entries.length > 0 ? JSON.stringify({ entries }) : files[path] ?? null);
  };
  const hasFile = () => scene.hasAllFiles ?? false;
  const listDirectMachines = () => Promise.resolve(scene.directMachines ?? []);
  const host = { settings, isWitnessServer, hasFile, listDirectMachines };
  return await usesOf(FEATURES, factsOf({ profile, read }, host));
}

function resources(text: string): Scene {
  return { files: { "ha/resources.cfg": text } };
}

/** For each feature, a cluster that uses it, and what uses it there. */
const SCENES: Readonly<Record<string, readonly [Scene, ...string[]]>> = {
  "witness": [{ files: { "priv/witness.json": "{}" } }, "priv/witness.json"],
  "witness-server": [{ isWitnessServer: true }, "this host"],
  "replicated-disks": [{ files: { "ha/disks/a": "{}", "ha/disks/b": "{}" } }, "a", "b"],
  "scheduled-copies": [{ files: { "ha/copies/home": "{}" } }, "home"],
  "databases": [{ files: { "ha/databases/shop": "{}" } }, "shop"],
  "containers": [
    resources("\uFEFFct: 100\r\n\r\ncontainer: web\r\n\timage nginx\r\n"),
    "ct:100",
    "container:web",
  ],
  "cleanup": [resources("exec: app\n\tcommand up\n\tcleanup down\n"), "exec:app"],
  "state-enabled": [resources("vm: 100\n\tstate enabled\n"), "vm:100"],
  "node-groups": [resources("vm: 100\n\tgroup licensed\n"), "vm:100"],
  "negative-node-affinity": [
    { files: { "ha/rules.cfg": "node-affinity: away\n\tnodes nodeA\n\taffinity negative\n" } },
    "node-affinity:away",
  ],
  "fence-devices": [{ files: { "priv/fence-devices.cfg": "ipmilan: a\n" } }, "ipmilan:a"],
  "notifications": [{ files: { "priv/notifications.cfg": "smtp: ops\n" } }, "smtp:ops"],
  "notification-formats": [
    { files: { "priv/notifications.cfg": "webhook: phone\n\tformat ntfy\n" } },
    "webhook:phone",
  ],
  "quiet-profile": [{ profile: "quiet" }, "quiet"],
  "access-settings": [
    { settings: '{"softdog": false, "api": {"read_token": "secret"}}' },
    "softdog",
    "api.read_token",
  ],
  "settings-comments": [{ settings: '{"name": "a", // first\n}' }, "the settings file"],
  "unconfirmed-copies": [
    {
      files: {
        "ha/disks/a": '{"unconfirmed": true}',
        "ha/disks/b": "{}",
        "ha/copies/c": '{"doubt": "restored"}',
        "ha/copies/d": "{",
      },
    },
    "a",
    "c",
  ],
  "unquoted-etags": [
    { files: { "priv/witness.json": '{"unquotedEtag": true}' } },
    "priv/witness.json",
  ],
  "built-in-postgresql-agent": [resources("ocf: shop\n\tagent heartbeat:pgsqlms\n"), "ocf:shop"],
  "built-in-database-agents": [resources("ocf: shop\n\tagent heartbeat:redis\n"), "ocf:shop"],
  "built-in-mounts": [resources("ocf: files\n\tagent heartbeat:Filesystem\n"), "ocf:files"],
  "unconfirmed-instances": [
    {
      files: {
        "ha/databases/a": '{"basis": "restored"}',
        "ha/databases/b": '{"basis": "accepted", "instances": {"nodeA": {}}}',
        "ha/databases/c": '{"instances": {"nodeA": {}, "nodeB": {"isPartial": true}}}',
      },
    },
    "a",
    "c",
  ],
  "shared-database-config": [
    resources("ocf: shop\n\tagent heartbeat:redis\n\tparams port=1 shared_config=/etc/redis\n"),
    "ocf:shop",
  ],
  "database-links": [
    { files: { "ha/databases/a": '{"addresses": {}}', "ha/databases/b": "{}" } },
    "a",
  ],
  "health-checks": [
    { files: { "ha/checks.cfg": "link: cable\n\tinterface eth0\n" } },
    "link:cable",
  ],
  "operations": [{ files: { "ha/operations/index": '{"open": ["a1"], "ended": ["b2"]}' } }, "a1"],
  "hooks": [resources("ip: 10.0.0.5\n\ton_stop tell\n"), "ip:10.0.0.5"],
  "health-url": [{ files: { "ha/health-port": "5408\n" } }, "ha/health-port"],
  "address-providers": [resources("ip: 10.0.0.5\n\tprovider tell\n"), "ip:10.0.0.5"],
  "instances": [resources("systemd: a\n\tinstances all\nsystemd: b\n\tinstances 1\n"), "systemd:a"],
  "protected-compose-projects": [resources("container: a\n\tstore /a\n"), "container:a"],
  "jobs": [{ files: { "ha/jobs/certbot.timer": "{}" } }, "certbot.timer"],
  "unmanaged-services": [
    { files: { "ha/protected.json": '[{"service": {"name": "a"}, "unmanaged": {}}, {}]' } },
    "a",
  ],
  "unfinished-updates": [{ files: { "ha/updates/group-shop": "{}" } }, "group-shop"],
  "followers": [
    { files: { "ha/rules.cfg": "resource-affinity: f\n\tresources ip:a\n\tfollows exec:b\n" } },
    "resource-affinity:f",
  ],
  "dependence": [
    { files: { "ha/rules.cfg": "ordering: a\n\tneeds 1\nordering: b\n\tescalate 1\n" } },
    "ordering:a",
    "ordering:b",
  ],
  "proxmox": [{ settings: '{"proxmox": true}' }, "this host"],
  "volumes": [{ files: { "ha/volumes/vm-100-disk-0": "{}" } }, "vm-100-disk-0"],
  "volume-labels": [{ files: { "ha/volumes/a": '{"device": "a"}', "ha/volumes/b": "{}" } }, "a"],
  "sole-owners": [{ files: { "ha/disks/a": '{"sole": {}}', "ha/disks/b": "{}" } }, "a"],
  "in-place-volumes": [{ files: { "ha/disks/a": '{"inPlace": {}}', "ha/disks/b": "{}" } }, "a"],
  "created-servers": [{
    files: {
      "ha/protected.json": JSON.stringify([
        { recipe: "created-server", service: { name: "web" } },
        { recipe: "server", service: { name: "office" } },
      ]),
    },
  }, "web"],
  "snapshots": [{ files: { "ha/disks/a": '{"hasPool": true}', "ha/disks/b": "{}" } }, "a"],
  "direct-io": [{ directMachines: ["vm:100"] }, "vm:100"],
  "direct-cache-modes": [{
    files: {
      "ha/volumes/vm-100-disk-0": "{}",
      "nodes/a/qemu-server/100.conf": "scsi0: pentad:vm-100-disk-0,cache=none\n" +
        "scsi1: pentad:vm-100-disk-1,cache=writeback\nscsi2: local-lvm:vm-100-disk-0,cache=none\n",
    },
  }, "scsi0 of vm:100"],
  "kind-server": [resources("server: office\n\taddress 10.0.0.5\n"), "server:office"],
};

Deno.test("each feature is found in a cluster that uses it, and none in a plain one", async () => {
  assert.deepEqual(await usesIn({}), []);
  assert.deepEqual(Object.keys(SCENES).sort(), FEATURES.map(({ name }) => name).sort());
  for (const [name, [scene, ...users]] of Object.entries(SCENES)) {
    const uses = await usesIn(scene);
    assert.deepEqual(uses.find(({ feature }) => feature.name === name)?.users, users, name);
  }
});

Deno.test("PostgreSQL does not prevent going back on a host that has the PAF agent", async () => {
  const scene = resources("ocf: shop\n\tagent heartbeat:pgsqlms\n");
  assert.deepEqual(await usesIn({ ...scene, hasAllFiles: true }), []);
});

Deno.test("a message names the first few users of a feature", async () => {
  const text = Array.from({ length: 7 }, (_, at) => `ct: ${100 + at}\n`).join("\n");
  assert.deepEqual((await usesIn(resources(text))).map(useText), [
    "containers (ct:100, ct:101, ct:102, ct:103, ct:104 and 2 more)",
  ]);
});

/** A fake executable that only prints this answer to `version --json`. */
function program(path: string, answer: object): string {
  const said = JSON.stringify({ schema: "pentad.version/1", formats: FORMATS, ...answer });
  Deno.writeTextFileSync(path, `#!/bin/sh\ncat <<'END'\n${said}\nEND\n`, { mode: 0o755 });
  return path;
}

async function inFolder(body: (folder: string) => Promise<void>): Promise<void> {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-features-" });
  await body(folder).finally(() => Deno.removeSync(folder, { recursive: true }));
}

Deno.test("this build reports all features, and the two releases are told apart", () =>
  inFolder(async (folder) => {
    const own = JSON.parse((await cli(["version", "--json"])).out);
    const cases = [
      [own, null, FEATURES.map(({ name }) => name)],
      [{ version: "0.1.0" }, FIRST_RELEASE.build, []],
      [{ version: "0.1.0", unit: UNIT }, SECOND_RELEASE.build, featuresOf(SECOND_RELEASE)],
      [{ version: "0.3.0", build: "src.0123abcd", features: ["x"] }, "src.0123abcd", ["x"]],
      [{ version: "0.3.0", build: "\x1b[2J", features: [] }, null, []],
    ];
    for (const [answer, ...wanted] of cases) {
      const { build, features } = await versionOf(program(`${folder}/pentad`, answer));
      assert.deepEqual([build, features], wanted);
    }
    assert.ok(featuresOf(SECOND_RELEASE).includes("witness"));
    assert.ok(!featuresOf(SECOND_RELEASE).includes("health-checks"));
  }));

Deno.test("going back is refused while a feature is in use or that is unknown, unless accepted", () =>
  inFolder(async (folder) => {
    const root = `${folder}/root`;
    const file = program(`${folder}/old`, { version: "0.1.0" });
    const run = (...words: string[]) => cli([...words, "--root", root], { file });
    const inUse = () => Deno.readLinkSync(`${root}/usr/local/bin/pentad`);
    Deno.mkdirSync(root);
    await run("install", "--name", "nodeA", "--address", "192.0.2.1");
    const own = JSON.parse((await cli(["version", "--json"])).out);
    assert.equal((await run("upgrade", program(`${folder}/new`, own))).code, 0);
    const upgraded = inUse();
    const refused = async (why: RegExp) => {
      for (const words of [["rollback"], ["upgrade", file]]) {
        const { code, err } = await run(...words);
        assert.equal(code, 7, err);
        assert.ok(err.includes("install.lacks-feature"), err);
        assert.match(err.replaceAll(/\s+/g, " "), why);
        assert.equal(inUse(), upgraded);
      }
    };

    const settings = `${root}/etc/pentad/settings.json`;
    Deno.writeTextFileSync(settings, '{"readers": "staff"}');
    await refused(/pentad 0\.1\.0\+dbb31b94 lacks settings of this node \(readers\)/);
    Deno.writeTextFileSync(settings, '{"state": "/other"}');
    Deno.mkdirSync(`${root}/other`);
    Deno.writeTextFileSync(`${root}/other/config.db`, "This is not a database. ".repeat(100));
    await refused(/it is unknown which are in use/);

    assert.equal((await run("rollback", "--accept-risk", "lose-data")).code, 2);
    const { code, err } = await run("rollback", "--accept-risk", "lose-features");
    assert.equal(code, 0, err);
    assert.equal(inUse(), "/opt/pentad/0.1.0/pentad");
  }));

Deno.test("upgrade --all skips only a node that is known to run the same build", () => {
  const next = { version: "0.2.0", build: "0123abcd" };
  assert.equal(runsBuild(next, next), "yes");
  assert.equal(runsBuild({ ...next, build: "ffffffff" }, next), "no");
  assert.equal(runsBuild({ ...next, build: null }, next), "no");
  assert.equal(runsBuild({ version: "0.1.0" }, next), "no");
  assert.equal(runsBuild(null, next), "no");
  assert.equal(runsBuild({ version: "0.1.0" }, SECOND_RELEASE), "perhaps");
});
