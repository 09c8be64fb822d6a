/** What the hand-over reads and writes on a host, without systemd. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { UNIT } from "../../../mod/cli/install/places.ts";
import { withOrder, withoutOrder } from "../../../mod/host/linux/fs/pmxcfs.ts";
import { portsOf, withoutRules, withRules } from "../../../mod/proxmox/host/firewall_rules.ts";
import { KeyCopy } from "../../../mod/proxmox/host/key_copy.ts";
import { withPveKeys } from "../../../mod/proxmox/host/node_keys.ts";
import { hostObstacles, watchdogObstacle } from "../../../mod/proxmox/host/obstacles.ts";
import { mustBeKnownPve, pveVersion } from "../../../mod/proxmox/host/version.ts";

const VERSION_FILE = "/usr/share/perl5/PVE/pvecfg.pm";
const WATCHDOG = "/sys/class/watchdog/watchdog0";

function rootWith(files: Readonly<Record<string, string>>) {
  const root = Deno.makeTempDirSync({ prefix: "pentad-pve-host-" });
  for (const [path, text] of Object.entries(files)) {
    Deno.mkdirSync(`${root}${path.slice(0, path.lastIndexOf("/"))}`, { recursive: true });
    Deno.writeTextFileSync(`${root}${path}`, text);
  }
  const remove = () => Deno.removeSync(root, { recursive: true });
  return { root, settings: `${root}/settings.json`, home: "", [Symbol.dispose]: remove };
}

function versionFile(version: string): string {
  return `sub package {\n    return 'x';\n}\nsub version {\n    return '${version}';\n}\n`;
}

Deno.test("only versions 8 and 9 of Proxmox VE are served", () => {
  const table = [["7.4-19", false], ["8.4.21", true], ["9.0.0~8", true], ["10.0", false]] as const;
  for (const [version, isKnown] of table) {
    using host = rootWith({ [VERSION_FILE]: versionFile(version) });
    assert.equal(pveVersion(host.root)?.text, version);
    if (isKnown) mustBeKnownPve(host.root);
    else assert.throws(() => mustBeKnownPve(host.root), { message: new RegExp(version) });
  }
  using other = rootWith({});
  assert.equal(pveVersion(other.root), null);
  assert.throws(() => mustBeKnownPve(other.root), /names no version/);
});

Deno.test("a host is refused if the hand-over would reset it, lock root out or lose a unit", async () => {
  const sound = {
    [VERSION_FILE]: versionFile("9.1.1"),
    "/etc/ssh/sshd_config": "Include /etc/ssh/sshd_config.d/*.conf\r\n",
    [`${WATCHDOG}/nowayout`]: "0\n",
    "/etc/systemd/system/pve-cluster.service.d/nice.conf": "[Service]\nNice=-5\n",
  };
  const table: readonly (readonly [Record<string, string>, RegExp])[] = [
    [{}, /^$/],
    [{ [`${WATCHDOG}/nowayout`]: "1\n" }, /watchdog0 cannot be stopped/],
    [{ "/etc/ssh/sshd_config": "#Include /etc/ssh/sshd_config.d/*.conf\n" }, /add "Include/],
    [{ "/etc/systemd/system/corosync.service": "[Unit]\n" }, /corosync.service" changes a unit/],
  ];
  for (const [files, wanted] of table) {
    using host = rootWith({ ...sound, ...files });
    const reasons = (await hostObstacles(host)).map(({ why }) => why);
    assert.match(reasons.filter((why) => !why.startsWith("systemd is not")).join(), wanted);
  }
});

Deno.test("HA may be armed only with a watchdog", async () => {
  const device = { [`${WATCHDOG}/identity`]: "iTCO_wdt\n" };
  const softdog = { [`${WATCHDOG}/identity`]: "Software Watchdog\n" };
  const loadable = {
    "/proc/modules": "",
    "/proc/sys/kernel/osrelease": "6.8\n",
    "/lib/modules/6.8/modules.dep": "kernel/drivers/watchdog/softdog.ko:\n",
  };
  const table = [
    [{ watchdog: "auto" }, { ...device, ...loadable }, undefined],
    [{ watchdog: "auto" }, device, "proxmox.no-watchdog"],
    [{ watchdog: "auto", softdog: false }, device, undefined],
    [{ watchdog: "auto" }, { ...softdog, ...loadable }, undefined],
    [{ watchdog: "auto" }, softdog, "proxmox.no-watchdog"],
    [{ watchdog: "process" }, {}, undefined],
    [{ watchdog: "none" }, device, "proxmox.no-watchdog"],
    [{ watchdog: "auto" }, {}, "proxmox.no-watchdog"],
  ] as const;
  for (const [choice, files, code] of table) {
    const settings = { name: "pve1", links: ["192.0.2.1:5415"], peer: "192.0.2.1:5406", ...choice };
    using host = rootWith({ ...files, "/settings.json": JSON.stringify(settings) });
    assert.equal((await watchdogObstacle(host))?.code, code);
  }
});

Deno.test("pentad's unit loses its order on Proxmox VE, and gets it back", () => {
  assert.doesNotMatch(withoutOrder(UNIT), /^After=/m);
  assert.equal(withoutOrder(withoutOrder(UNIT)), withoutOrder(UNIT));
  assert.equal(withOrder(withoutOrder(UNIT)), UNIT);
});

Deno.test("pentad's firewall rules come first, and change no other line", async () => {
  const nodes = [{ links: ["[2001:db8::1]:5415", "192.0.2.1:5416"], peer: "192.0.2.1:5406" }];
  const ports = portsOf([...nodes, ...nodes]);
  const line = fc.constantFrom("", "[OPTIONS]", "enable: 1", "[RULES]", "[rules]\r", "IN DROP\r");
  await fc.assert(fc.property(fc.array(line), (lines) => {
    const text = lines.join("\n");
    const opened = withRules(text, ports);
    assert.equal(withRules(opened, ports), opened);
    const first = /^\[rules\]\s+(.*) -log/im.exec(opened)?.[1];
    assert.equal(first, "IN ACCEPT -p udp -dport 5415:5416");
    assert.equal(opened.match(/ACCEPT/g)?.length, 4);
    const words = (file: string) =>
      file.split(/\s+/).filter((each) => !/^(\[rules\])?$/i.test(each));
    assert.deepEqual(words(withoutRules(opened)), words(text));
  }));
});

Deno.test("no line of pentad restricts the key through which Proxmox VE migrates", () => {
  const [ours, theirs] = [
    "no-port-forwarding ssh-rsa AAA pentad:pve1\n",
    "ssh-rsa AAA root@pve1\n",
  ];
  const others = "no-port-forwarding ssh-ed25519 BBB pentad:pve2\nssh-rsa CCC admin\r\n";
  const table = [
    [ours, theirs],
    [ours + others + theirs, others + theirs],
    [`#${theirs}${ours}`, `#${theirs}${theirs}`],
    [`# ${ours}${others}`, `# ${ours}${others}`],
  ] as const;
  for (const [text, wanted] of table) assert.equal(withPveKeys(text), wanted);
});

Deno.test("the copy of root's keys follows the tree, once the tree has had the file", async () => {
  using host = rootWith({ "/keys": "old" });
  const path = `${host.root}/keys`;
  const said: string[] = [];
  const copy = new KeyCopy(path, (text) => said.push(text));
  await copy.set(null);
  assert.equal(Deno.readTextFileSync(path), "old");
  await Promise.all(["first", "second"].map((keys) => copy.set(encodeText(keys))));
  assert.equal(Deno.readTextFileSync(path), "second");
  Deno.mkdirSync(`${path}.new`);
  await copy.set(null);
  await copy.write();
  assert.equal(said.length, 1);
  Deno.removeSync(`${path}.new`);
  await copy.write();
  assert.equal(Deno.readTextFileSync(path), "");
  await new KeyCopy(`${host.root}/absent`, assert.fail).set(encodeText("keys"));
  assert.throws(() => Deno.statSync(`${host.root}/absent`));
});
