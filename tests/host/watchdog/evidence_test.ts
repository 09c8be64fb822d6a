/** What shows that softdog, or a hardware watchdog, would reset a host. */
import assert from "node:assert/strict";
import { dirname } from "node:path";
import { findResetObstacle } from "../../../mod/cli/drill/watchdog.ts";
import { awaitReset, readMeasurement } from "../../../mod/host/linux/watchdog/reset_measurement.ts";
import { noteSoftdog, softdogFault } from "../../../mod/host/linux/watchdog/softdog_action.ts";
import { healthy } from "../../api/fakes/healthy.ts";

type Files = Readonly<Record<string, string>>;

const BOOT = "proc/sys/kernel/random/boot_id";

/** The files of a host, in a temporary directory. */
class Host implements Disposable {
  readonly root = Deno.makeTempDirSync({ prefix: "pentad-watchdog-" });
  readonly note = `${this.root}/note`;

  constructor(files: Files) {
    this.write({ [BOOT]: "second", "proc/sys/kernel/osrelease": "6.1", ...files });
  }

  write(files: Files): void {
    for (const [path, text] of Object.entries(files)) {
      Deno.mkdirSync(dirname(`${this.root}/${path}`), { recursive: true });
      Deno.writeTextFileSync(`${this.root}/${path}`, `${text}\n`);
    }
  }

  [Symbol.dispose](): void {
    Deno.removeSync(this.root, { recursive: true });
  }
}

/** What Linux 6.1 logs when softdog starts. */
function started({ noboot = 0, panic = 0, command = "<not set>", priority = 6 } = {}): string {
  const head = `<${priority}>[    7.123456] softdog:`;
  return `${head} initialized. soft_noboot=${noboot} soft_margin=60 sec soft_panic=${panic} ` +
    `(nowayout=0)\n${head}              soft_reboot_cmd=${command} soft_active_on_boot=0\n`;
}

Deno.test("softdog counts only if its parameters are known, and let it reset the host", () => {
  const log = (text: string) => ({ "dev/kmsg": text });
  const builtIn = (line: string) => ({
    "lib/modules/6.1/modules.builtin": "kernel/drivers/watchdog/softdog.ko",
    "proc/cmdline": line,
  });
  const table: readonly (readonly [Files, RegExp | null])[] = [
    [log(started()), null],
    [log(started({ noboot: 1 })), /soft_noboot=1/],
    [log(started({ noboot: -1 })), /soft_noboot=1/],
    [log(started({ noboot: 1 }) + started()), null],
    [log(started() + started({ noboot: 1 })), /soft_noboot=1/],
    [log(started({ noboot: 1 }) + started({ priority: 14 })), /soft_noboot=1/],
    [log(started({ panic: 1 })), /soft_panic=1/],
    [{ ...log(started({ panic: 1 })), "proc/sys/kernel/panic": "0" }, /soft_panic=1/],
    [{ ...log(started({ panic: 1 })), "proc/sys/kernel/panic": "10" }, null],
    [{ ...log(started({ panic: 1 })), "sys/kernel/kexec_crash_loaded": "1" }, null],
    [log(started({ command: "bootloader" })), /soft_reboot_cmd/],
    [{ "proc/cmdline": "quiet" }, /does not say/],
    [log("<6>softdog: initialized. in a format of the future"), /does not say/],
    [builtIn("quiet"), null],
    [builtIn("quiet softdog.soft_noboot=0"), null],
    [builtIn("quiet softdog.soft_noboot=1"), /soft_noboot=1/],
    [builtIn('"softdog.soft-noboot=1" quiet'), /soft_noboot=1/],
    [builtIn("softdog.soft_panic=1"), /soft_panic=1/],
  ];
  for (const [files, expected] of table) {
    using host = new Host(files);
    assert.match(softdogFault(host) ?? "works", expected ?? /^works$/, JSON.stringify(files));
  }
});

Deno.test("the note outlasts the kernel's log, but neither the module nor the boot", () => {
  const module = { "sys/module/softdog/refcnt": "0" };
  const changes: readonly (readonly [(host: Host) => void, RegExp])[] = [
    [() => {}, /^works$/],
    [(host) => host.write({ [BOOT]: "third" }), /does not say/],
    [(host) => Deno.truncateSync(host.note, Deno.statSync(host.note).size - 9), /does not say/],
    [(host) => {
      Deno.renameSync(`${host.root}/sys/module/softdog`, `${host.root}/unloaded`);
      host.write(module);
    }, /does not say/],
  ];
  for (const [change, expected] of changes) {
    using host = new Host({ ...module, "dev/kmsg": started() });
    noteSoftdog(host);
    host.write({ "dev/kmsg": "<4>the firewall has dropped a packet" });
    change(host);
    assert.match(softdogFault(host) ?? "works", expected);
  }
});

const FILE = "state/watchdog-drill.json";
const RECORD = { version: 1, identity: "iTCO_wdt", seconds: 5, board: " X11 ", boot: "first" };

Deno.test("a drill's record counts only if this board was reset, and not before the timeout", () => {
  const table: readonly (readonly [object, number | null | undefined])[] = [
    [{ resetMs: 9800 }, 9800],
    [{ resetMs: null, boot: "second" }, null],
    [{ resetMs: 9800, boot: "second" }, undefined],
    [{ resetMs: 2000 }, undefined],
    [{ resetMs: 9800, board: " X12 " }, undefined],
    [{ resetMs: 9800, version: 2 }, undefined],
    [{ resetMs: "9800" }, undefined],
    [{ resetMs: 9800, seconds: 0 }, undefined],
  ];
  for (const [fields, expected] of table) {
    const record = JSON.stringify({ ...RECORD, ...fields });
    using host = new Host({ [FILE]: record, "sys/class/dmi/id/board_name": "X11" });
    assert.equal(readMeasurement("/state", host.root)?.resetMs, expected, record);
  }
  for (const damaged of ["", "null", '{"version": 1, "ide']) {
    using host = new Host({ [FILE]: damaged });
    assert.equal(readMeasurement("/state", host.root), null);
  }
});

Deno.test("an interrupted drill leaves the earlier result as it was", async () => {
  const earlier = { ...RECORD, resetMs: 9800 };
  using host = new Host({ [FILE]: JSON.stringify(earlier) });
  const read = () => JSON.parse(Deno.readTextFileSync(`${host.root}/${FILE}`));
  const interrupted = new AbortController();
  const device = { file: { keepAlive: () => true }, identity: "IPMI", seconds: 5 };
  const drill = awaitReset(`${host.root}/state`, device, interrupted.signal);
  while (read().identity !== "IPMI") await new Promise((wake) => setTimeout(wake, 10));
  interrupted.abort();
  await drill;
  assert.deepEqual(read(), earlier);
});

Deno.test("the drill resets only a host whose node is in maintenance, and runs nothing", () => {
  const status = healthy();
  const settings = { name: "nodeA", watchdog: "auto" } as const;
  const nodes = status.nodes.map((node) => ({ ...node, state: "maintenance" as const }));
  const drained = { ...status, nodes, resources: [] };
  assert.equal(findResetObstacle(drained, settings), null);
  assert.match(findResetObstacle({ ...status, resources: [] }, settings) ?? "", /node drain/);
  assert.match(findResetObstacle({ ...status, nodes }, settings) ?? "", /is still on nodeA/);
  assert.match(findResetObstacle(drained, { ...settings, name: "nodeB" }) ?? "", /another node/);
  assert.match(findResetObstacle(drained, { ...settings, watchdog: "process" }) ?? "", /no device/);
});
