/**
 * `pentad check` on hosts simulated by files, network paths, daemons and other hosts, each with a
 * fault.
 */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import {
  type CheckupOptions,
  type HostFacts,
  hostFacts,
} from "../../../mod/host/linux/system/checkup.ts";
import { clusterFindings } from "../../../mod/cli/check/cluster_findings.ts";
import { readFar } from "../../../mod/cli/check/remote_host.ts";
import { exitOfFindings, type Finding } from "../../../mod/cli/check/finding.ts";
import { hostFindings, type HostMeans } from "../../../mod/cli/check/host_findings.ts";
import {
  addressFindings,
  knownFindings,
  nameFindings,
  wayFindings,
} from "../../../mod/cli/check/network_findings.ts";
import { healthy } from "../../api/fakes/healthy.ts";
import { cli, withDaemon } from "../world.ts";

const MEANS: HostMeans = {
  state: "/state",
  mount: "/etc/pve",
  watchdog: "auto",
  softdog: true,
  daemon: false,
};
const SOUND_SOFTDOG = {
  "/sys/class/watchdog/watchdog1/identity": "Software Watchdog\n",
  "/dev/kmsg": "<6>softdog: initialized. soft_noboot=0 soft_margin=60 sec soft_panic=0\n",
};
const ROOT_MOUNT = "20 1 8:1 / / rw - ext4 /dev/sda1 rw";

/**
 * A healthy host, simulated in a directory; `files` replaces some of its files, and null removes
 * one.
 */
function lookAt(
  files: Readonly<Record<string, string | null>>,
  ask: Partial<CheckupOptions> = {},
  prepare: (root: string) => void = () => {},
): HostFacts {
  const root = Deno.makeTempDirSync({ prefix: "pentad-check-" });
  const all: Record<string, string | null> = {
    "/dev/fuse": "",
    "/sys/fs/cgroup/cgroup.controllers": "cpu\n",
    "/proc/pressure/io": "some\n",
    "/proc/swaps": "Filename Type Size\n",
    "/proc/self/mountinfo": `${ROOT_MOUNT}\n`,
    "/sys/power/state": "\n",
    "/sys/class/watchdog/watchdog0/identity": "iTCO_wdt\n",
    "/sys/class/watchdog/watchdog0/state": "inactive\n",
    "/sys/class/net/eth0/mtu": "1500\n",
    "/proc/7/comm": "init\n",
    "/proc/modules": "",
    "/proc/sys/kernel/osrelease": "6.1\n",
    "/lib/modules/6.1/modules.dep": "kernel/drivers/watchdog/softdog.ko:\n",
    ...files,
  };
  try {
    Deno.mkdirSync(`${root}/state`, { mode: 0o700 });
    for (const [path, text] of Object.entries(all)) {
      if (text === null) continue;
      Deno.mkdirSync(`${root}${path.slice(0, path.lastIndexOf("/"))}`, { recursive: true });
      Deno.writeTextFileSync(`${root}${path}`, text);
    }
    prepare(root);
    const plain = { state: "/state", mount: "/etc/pve", disks: [], secrets: [] };
    const facts = hostFacts({ root, ...plain, ...ask });
    const left = [...Deno.readDirSync(`${root}/state`)].map(({ name }) => name);
    assert.deepEqual(left.filter((name) => name.startsWith(".")), [], "nothing is left behind");
    // Use fixed values: how full and fast this machine's disk is must not affect the tests.
    assert.ok((facts.freeBytes ?? 0) > 0 && (facts.syncMs ?? -1) >= 0, "both were measured");
    return { ...facts, freeBytes: 90 * 1024 ** 3, syncMs: 1 };
  } finally {
    Deno.removeSync(root, { recursive: true });
  }
}

/** `level check` of each fault. The test's own host may have no time synchronization. */
function ills(facts: HostFacts, means: Partial<HostMeans> = {}): string[] {
  const found = hostFindings({ ...facts, clockKept: true }, { ...MEANS, ...means });
  for (const { level, fix, what } of found) assert.equal(level === "ok", fix === "", what);
  return found.filter(({ level }) => level !== "ok").map(({ level, check }) => `${level} ${check}`);
}

Deno.test("a correctly configured host has nothing to fix", () => {
  const facts = lookAt({});
  assert.deepEqual(ills(facts), Deno.uid() === 0 ? [] : ["warn user"]);
  assert.equal(facts.store?.type, "ext4");
});

Deno.test("with another cluster manager running, a missing watchdog needs no change to the host", () => {
  const facts = lookAt({
    "/sys/class/watchdog/watchdog0/identity": null,
    "/sys/class/watchdog/watchdog0/state": null,
    "/proc/9/comm": "corosync\n",
  });
  const found = hostFindings(facts, MEANS).find(({ check }) => check === "watchdog");
  assert.match(found?.what ?? "", /^there is no watchdog \("corosync" is running/);
  assert.match(found?.fix ?? "", /^once corosync has stopped, pentad checks for a watchdog again/);
});

Deno.test("each problem on a host yields one finding with a remedy", () => {
  const mountOn = (target: string, type: string, source: string) => ({
    "/proc/self/mountinfo": `${ROOT_MOUNT}\n21 20 0:9 / ${target} rw - ${type} ${source} rw\n`,
  });
  const table: readonly (readonly [Record<string, string | null>, string, Partial<HostMeans>?])[] =
    [
      [{ "/dev/fuse": null }, "fail fuse"],
      [{ "/sys/fs/cgroup/cgroup.controllers": null }, "warn cgroup"],
      [{ "/proc/pressure/io": null }, "warn pressure"],
      [{ "/proc/swaps": "Filename\n/dev/sda2 partition\n" }, "warn swap"],
      [{ "/sys/power/state": "freeze mem disk\n" }, "warn sleep"],
      [
        {
          "/sys/class/watchdog/watchdog0/identity": null,
          "/sys/class/watchdog/watchdog0/state": null,
        },
        "warn watchdog",
      ],
      [{ "/sys/class/watchdog/watchdog0/identity": "Software Watchdog\n" }, "warn watchdog"],
      [{ "/sys/class/watchdog/watchdog0/identity": "iamt_wdt\n" }, "warn watchdog"],
      [
        {
          ...{ "/sys/class/watchdog/watchdog0/identity": null },
          "/sys/class/watchdog/watchdog0/state": null,
          "/sys/class/misc/watchdog/dev": "10:130\n",
          "/sys/module/ipmi_watchdog/parameters/action": "none\n",
        },
        "warn watchdog",
      ],
      [{ "/sys/class/watchdog/watchdog0/state": "active\n" }, "fail watchdog"],
      [{ "/etc/systemd/system.conf": "#x\nRuntimeWatchdogSec=30s\n" }, "fail watchdog"],
      [{ "/etc/systemd/system.conf.d/a.conf": " RuntimeWatchdogSec = 30 \n" }, "fail watchdog"],
      [{ "/proc/9/comm": "watchdog-mux\n" }, "fail watchdog"],
      [{}, "warn watchdog", { watchdog: "none" }],
      [{ "/proc/9/comm": "corosync\n", ...SOUND_SOFTDOG }, "fail others"],
      [mountOn("/state", "tmpfs", "tmpfs"), "fail file-system"],
      [mountOn("/state", "nfs4", "nas:/x"), "fail file-system"],
      [mountOn("/etc/pve", "fuse.sshfs", "nas:/x"), "fail mount"],
      [mountOn("/etc/pve", "fuse.pentad", "pentad"), "fail mount"],
    ];
  for (const [files, wanted, means] of table) {
    assert.deepEqual(ills(lookAt(files), means), [wanted], JSON.stringify(files));
  }
});

Deno.test("the watchdog's finding says what the proof of death rests on", () => {
  const noModules = { "/proc/sys/kernel/modules_disabled": "1\n" };
  const toothless = SOUND_SOFTDOG["/dev/kmsg"].replace("noboot=0", "noboot=1");
  const drill = (resetMs: number | null) => ({
    "/proc/sys/kernel/random/boot_id": "second\n",
    "/state/watchdog-drill.json": JSON.stringify({
      version: 1,
      identity: "iTCO_wdt",
      seconds: 5,
      board: "  ",
      boot: "first",
      resetMs,
    }),
  });
  const table: readonly (readonly [Record<string, string>, Partial<HostMeans>, RegExp])[] = [
    [{}, {}, /^ok .* rests on softdog, with "iTCO_wdt" beside it/],
    [{ ...SOUND_SOFTDOG, ...noModules }, {}, /^ok .* rests on softdog/],
    [{ ...SOUND_SOFTDOG, "/dev/kmsg": toothless }, {}, /^warn silence does not .*soft_noboot=1/],
    [{ ...SOUND_SOFTDOG, "/dev/kmsg": "" }, {}, /^warn silence does not .*log does not say/],
    [noModules, {}, /^warn silence does not .*"iTCO_wdt" alone proves nothing/],
    [{ ...noModules, ...drill(9800) }, {}, /^ok .* rests on "iTCO_wdt", .* within 9.8 s/],
    [{ ...noModules, ...drill(9800) }, { profile: "fast" }, /^warn silence does not/],
    [{}, { softdog: false }, /^warn .* rests on "iTCO_wdt" alone, with a timeout of 5 s/],
    [drill(null), { softdog: false }, /^warn silence does not .*did not reset this host/],
  ];
  for (const [files, means, expected] of table) {
    const found = hostFindings(lookAt(files), { ...MEANS, ...means });
    const { level, what } = found.find(({ check }) => check === "watchdog") ?? {};
    assert.match(`${level} ${what}`, expected);
  }
});

Deno.test("the IPMI watchdog is found although the kernel lists it separately", () => {
  const facts = lookAt({
    "/sys/class/watchdog/watchdog0/identity": null,
    "/sys/class/watchdog/watchdog0/state": null,
    "/sys/class/misc/watchdog/dev": "10:130\n",
    "/sys/module/ipmi_watchdog/parameters/action": "reset\n",
  });
  assert.deepEqual(facts.watchdogs.map(({ name, identity }) => [name, identity]), [
    ["watchdog", "IPMI"],
  ]);
  assert.deepEqual(ills(facts, {}), []);
});

Deno.test("the watchdog and mount of a running pentad are not reported as conflicts", () => {
  const facts = lookAt({
    "/sys/class/watchdog/watchdog0/state": "active\n",
    "/etc/systemd/system.conf": "RuntimeWatchdogSec=30s\n",
    "/etc/systemd/system.conf.d/z.conf": "RuntimeWatchdogSec=off\n",
    "/proc/self/mountinfo": `${ROOT_MOUNT}\n22 20 0:9 / /etc/pve rw - fuse.pentad pentad rw\n`,
  });
  assert.deepEqual(ills(facts, { daemon: true }), []);
});

Deno.test("disk space and latency are rated by their effect on a node", () => {
  const facts = lookAt({});
  const [gib, mib] = [1024 ** 3, 1024 ** 2];
  for (
    const [freeBytes, syncMs, wanted] of [
      [gib, 1, ["warn space"]],
      [200 * mib, 1, ["fail space"]],
      [90 * gib, 60, ["warn latency"]],
      [90 * gib, 1500, ["fail latency"]],
      [null, null, []],
    ] as const
  ) assert.deepEqual(ills({ ...facts, freeBytes, syncMs }), wanted);
});

Deno.test("a secret readable by others is a failure, with the command that fixes it", () => {
  const secrets = [
    { path: "/state", forbidden: 0o077 },
    { path: "/state/node.json", forbidden: 0o077 },
    { path: "/etc/settings.json", forbidden: 0o027 },
    { path: "/not/there", forbidden: 0o077 },
  ];
  const files = { "/state/node.json": "{}", "/etc/settings.json": "{}" };
  const modes = (node: number, settings: number) =>
    lookAt(files, { secrets }, (root) => {
      Deno.chmodSync(`${root}/state/node.json`, node);
      Deno.chmodSync(`${root}/etc/settings.json`, settings);
    });
  assert.deepEqual(ills(modes(0o600, 0o640)), []);
  assert.deepEqual(ills(modes(0o640, 0o644)), ["fail modes", "fail modes"]);
  assert.deepEqual(ills(modes(0o600, 0o660)), ["fail modes"]);
  const [node] = hostFindings(modes(0o644, 0o640), MEANS).filter(({ check }) => check === "modes");
  assert.equal(node?.fix, 'run chmod 0600 "/state/node.json"');
  const facts = modes(0o600, 0o640);
  const foreign = facts.modes.map((each) => ({ ...each, owner: 1000 }));
  assert.equal(ills({ ...facts, modes: foreign }).length, 3);
});

Deno.test("a disk in the settings must exist and be a device", () => {
  const facts = lookAt({ "/dev/sdx": "" }, { disks: ["/dev/sdx", "/dev/sdy"] });
  assert.deepEqual(ills(facts), ["fail disk", "fail disk"]);
});

Deno.test("non-local addresses, host names, and links that share an interface are reported", () => {
  const here = [
    { name: "eth0", address: "192.0.2.1" },
    { name: "eth0", address: "198.51.100.1" },
    { name: "eth1", address: "2001:db8:0:0::1" },
  ];
  const mtus = new Map([["eth0", 1500], ["eth1", 1400]]);
  const levels = (links: readonly string[], peer: string, bind = { links, peer }) =>
    addressFindings({ links, peer, bind }, here, mtus).filter(({ level }) => level !== "ok")
      .map(({ level, check }) => `${level} ${check}`);
  assert.deepEqual(levels(["192.0.2.1:5405"], "192.0.2.1:5406"), []);
  assert.deepEqual(levels(["192.0.2.9:5405"], "192.0.2.1:5406"), ["fail address"]);
  assert.deepEqual(levels(["nodea:5405"], "192.0.2.1:5406"), ["warn address"]);
  assert.deepEqual(levels(["192.0.2.1:5405", "198.51.100.1:5405"], "192.0.2.1:1"), ["warn links"]);
  assert.deepEqual(levels(["[2001:db8::1]:5405"], "192.0.2.1:5406"), ["fail mtu"]);
  const behindRouter = (host: string) =>
    levels(["203.0.113.1:1"], "203.0.113.1:1", { links: [`${host}:1`], peer: `${host}:1` });
  assert.deepEqual(behindRouter("192.0.2.1"), []);
  assert.deepEqual(behindRouter("192.0.2.9"), ["fail address"]);
  assert.deepEqual(behindRouter("0.0.0.0"), ["warn address"]);
  const bound = { links: ["192.0.2.1:1"], peer: "192.0.2.1:1" };
  assert.deepEqual(levels(["nodea:1"], "192.0.2.1:1", bound), ["warn address"]);
  const foreign = { links: ["203.0.113.1:1"], peer: "203.0.113.1:1" };
  assert.match(addressFindings({ ...foreign, bind: foreign }, here, mtus)[0]?.fix ?? "", /"bind"/);
});

Deno.test("settings that disagree with the cluster spec are reported", () => {
  const known = { name: "nodeA", links: ["192.0.2.1:5405"], peer: "192.0.2.1:5406" };
  const ill = (settings: typeof known) =>
    knownFindings(settings, known, true).filter(({ level }) => level !== "ok").map(({ check }) =>
      check
    );
  assert.deepEqual(ill(known), []);
  assert.deepEqual(ill({ ...known, name: "nodeX" }), ["known-name"]);
  assert.deepEqual(ill({ ...known, peer: "192.0.2.9:5406" }), ["known-address"]);
  assert.deepEqual(ill({ name: "x", links: [], peer: "" }), ["known-address", "known-name"]);
  const links = ["192.0.2.9:5405", "198.51.100.9:5405"];
  const [moved] = knownFindings({ ...known, links, peer: "192.0.2.9:5406" }, known, false);
  const told = "--link 192.0.2.9:5405 198.51.100.9:5405 --peer 192.0.2.9:5406";
  assert.ok(moved?.fix.endsWith(`pentad node readdress nodeA ${told}`), moved?.fix);
});

Deno.test("a path that passes only small packets is a failure; an unresponsive one is a warning", () => {
  const way = "nodeB over 192.0.2.2";
  const levelOf = (answers: boolean, wide: boolean) =>
    wayFindings([{ way, answers, wide }]).map(({ level }) => level)[0];
  assert.deepEqual([levelOf(true, true), levelOf(true, false), levelOf(false, false)], [
    ...["ok", "fail", "warn"],
  ]);
});

Deno.test("a path with a smaller MTU than this host's is reported with both sizes", () => {
  const facts = { way: "nodeB over 192.0.2.2", answers: true, wide: true };
  const found = (takes: number) => wayFindings([{ ...facts, size: { sends: 9000, takes } }])[0];
  assert.equal(found(9000)?.level, "ok");
  assert.equal(found(1500)?.level, "warn");
  assert.match(found(1500)?.what ?? "", /nodeB over 192\.0\.2\.2 .*1500 bytes.* 9000/);
});

Deno.test("check reports the warnings of status, plus version and key mismatches", () => {
  const levels = (findings: readonly Finding[]) =>
    findings.filter(({ level }) => level !== "ok").map(({ level, check }) => `${level} ${check}`);
  const facts = { status: healthy(), version: "1.0.0", unsealed: 0, aloof: [] };
  assert.deepEqual(levels(clusterFindings(facts, "1.0.0")), []);
  assert.deepEqual(levels(clusterFindings({ ...facts, unsealed: 3 }, "1.1.0")), [
    ...["warn version", "warn key"],
  ]);
  const aloof = ["nodeB"];
  assert.deepEqual(levels(clusterFindings({ ...facts, aloof }, "1.0.0")), ["warn removed"]);
  const alone = { ...healthy(), quorate: false };
  const found = levels(clusterFindings({ ...facts, status: alone }, "1.0.0"));
  assert.ok(found.includes("fail config.no-quorum"), found.join());
  const [nodeA, nodeB] = healthy().nodes;
  assert.ok(nodeA !== undefined && nodeB !== undefined);
  const far = { ...healthy(), nodes: [nodeA, { ...nodeB, rtt_ms: 80 }] };
  assert.deepEqual(levels(clusterFindings({ ...facts, status: far }, "1.0.0")), ["warn link"]);
});

Deno.test("check works without a daemon or settings, and its exit code reflects that", async () => {
  const bare = await cli(["check", "--json", "--socket", "/nonexistent/api.sock"]);
  const { schema, findings } = JSON.parse(bare.out) as { schema: string; findings: Finding[] };
  assert.equal(schema, "pentad.check/1");
  const level = (check: string) => findings.find((each) => each.check === check)?.level;
  assert.deepEqual([level("settings"), level("daemon")], ["warn", "warn"]);
  assert.equal(bare.code, exitOfFindings(findings));
  assert.ok([1, 3].includes(bare.code));
  const files = { s: '{ "name": "nodeA", "linksss": [] }' };
  const wrong = await cli(["check", "--settings", "s", "--socket", "/nonexistent/x"], { files });
  assert.equal(wrong.code, 1);
  assert.match(wrong.out, /^fail\tsettings\t.*linksss.*fix: correct it/m);
  assert.doesNotMatch(wrong.out, /\/var\/lib\/pentad/, "the defaults may not apply to this host");
  const quiet = await cli(["check", "-q", "--settings", "s", "--socket", "/nonexistent/x"], {
    files,
  });
  assert.match(quiet.out, /^fail\tsettings\t.*linksss/m);
  assert.doesNotMatch(quiet.out, /fix: /);
  for (const path of [`${import.meta.filename}/s`, "s".repeat(5000)]) {
    const nowhere = await cli(["check", "--settings", path, "--socket", "/nonexistent/x"]);
    assert.match(nowhere.out, /^warn\tsettings\t.*does not exist/m, nowhere.err);
  }
});

Deno.test("check queries the daemon of a cluster, with or without quorum", async () => {
  await withDaemon(async ({ node, cli }) => {
    const found = async () =>
      JSON.parse((await cli(["check", "--json"])).out).findings as Finding[];
    const at = (findings: readonly Finding[], check: string) =>
      findings.find((each) => each.check === check)?.level;
    assert.equal(at(await found(), "quorum"), "ok");
    node.document = { ...node.document, quorate: false };
    const without = await found();
    assert.equal(at(without, "daemon"), "ok");
    assert.equal(at(without, "config.no-quorum"), "fail");
    assert.equal((await cli(["check"])).code, 1);
  });
});

Deno.test("check reports a member that accepts connections but sends no beats, pulse or not", async () => {
  await withDaemon(async ({ node, cli }) => {
    const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    const described = node.describe();
    const nodeB = {
      name: "nodeB",
      links: ["192.0.2.2:5405"],
      peer: `127.0.0.1:${listener.addr.port}`,
    };
    node.describe = () => ({ ...described, nodes: [...described.nodes, nodeB] });
    const { document } = node;
    for (const state of ["online", "unknown", "isolated", "down"]) {
      const nodes = document.nodes.map((each) => each.self ? each : { ...each, state });
      node.document = { ...document, nodes };
      const { out } = await cli(["check"]);
      const isSilent = state === "isolated" || state === "down";
      assert.equal(/^warn\tremoved\tnodeB: /m.test(out), isSilent, state);
    }
    listener.close();
  });
});

Deno.test("findings from another host are rejected if malformed or too large", async () => {
  const finding = { check: "clock", level: "warn", what: "w", fix: "f" };
  const whole = { schema: "pentad.check/1", host: "nodeB", time_ms: 1, findings: [finding] };
  assert.deepEqual(readFar({ ...whole, more: 1 })?.findings, [finding]);
  for (
    const bad of [
      ...[null, 7, "x", [], {}, { ...whole, schema: "x" }, { ...whole, host: 1 }],
      ...[{ ...whole, time_ms: "1" }, { ...whole, time_ms: NaN }, { ...whole, findings: {} }],
      { ...whole, findings: Array(501).fill(finding) },
      { ...whole, findings: [{ ...finding, level: "good" }] },
      { ...whole, findings: [{ ...finding, what: "x".repeat(2001) }] },
      { ...whole, findings: [null] },
    ]
  ) assert.equal(readFar(bad), null);
  await fc.assert(fc.property(fc.jsonValue(), (value) => {
    readFar(value);
  }));
});

Deno.test("a generic name such as localhost is reported, with how to change it", () => {
  assert.deepEqual(nameFindings("nodeA", null), []);
  const fixes = [null, { name: "prod" }].map((cluster) =>
    nameFindings("localhost", cluster)[0]?.fix
  );
  assert.deepEqual(fixes, [
    'set "name" in the settings, then run systemctl restart pentad',
    "run pentad node rename localhost NAME",
  ]);
});

Deno.test("on a Proxmox VE host, no finding advises stopping it or touching its files", () => {
  const programs = {
    "/proc/8/comm": "pmxcfs\n",
    "/proc/9/comm": "corosync\n",
    "/proc/10/comm": "watchdog-mux\n",
  };
  const mounts = `${ROOT_MOUNT}\n31 20 0:40 / /etc/pve rw - fuse /dev/fuse rw\n`;
  const running = lookAt({ ...programs, "/proc/self/mountinfo": mounts });
  const stopped = lookAt({ "/usr/bin/pmxcfs": "" });
  assert.deepEqual(ills(running), ["fail watchdog", "fail mount", "warn others"]);
  assert.deepEqual(ills(stopped), ["fail mount", "warn others"]);
  assert.deepEqual(ills(stopped, { mount: "/etc/pentad-cluster" }), ["warn others"]);
  for (const { fix } of [running, stopped].flatMap((facts) => hostFindings(facts, MEANS))) {
    assert.doesNotMatch(fix, /stop|disable|unmount|umount|move/);
  }
  const mountFix = (facts: HostFacts) =>
    hostFindings(facts, { ...MEANS, proxmox: true, daemon: false })
      .find(({ check }) => check === "mount")?.fix ?? "";
  assert.equal(mountFix(stopped), "run systemctl start pentad");
  for (const { fix } of hostFindings(running, { ...MEANS, proxmox: true })) {
    assert.doesNotMatch(fix, /pentad adopt/);
  }
  assert.match(mountFix(running), /run pentad install/);
  const uninstalled = lookAt({ "/var/lib/pve-cluster/config.db": "" });
  assert.deepEqual(ills(uninstalled), []);
});
