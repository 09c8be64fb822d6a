/** The modes that reach QEMU, for each line of a definition and each kind of mapping. */
import assert from "node:assert/strict";
import { DEVICE_PREFIX } from "../../../mod/base/volumes/volume.ts";
import { outputOf } from "../../../mod/host/linux/system/command.ts";
import { MIGRATION_DIRECTORY } from "../../../mod/proxmox/guests/migration_calls.ts";
import { DIRECT_MODES } from "../../../mod/proxmox/storage/direct_modes.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { type DriveModes, formatDrive, makeNodes, readModes } from "./qemu_drives.ts";

/** Takes a command line or a request to the monitor as JSON, and prints what QEMU would get. */
const TASK = String.raw`use strict;
use warnings;
use JSON::PP;
sub read_output {
    return "QEMU emulator version $ENV{QEMU}" if "@_" eq 'kvm --version';
    return $_[-1] =~ /copying/ ? '0 8 crypt cipher_null-ecb - 0 147:0 0' : '0 8 linear 147:0 0';
}
sub PVE::QemuServer::run_command { print encode_json($_[0]) }
sub PVE::QMPClient::cmd { print encode_json($_[2]{arguments}) }
sub PVE::QemuConfig::load_config { return { pending => { scsi0 => $ENV{LINE} } } }
${DIRECT_MODES}
adapt_modes() for 1, 2;
my $given = decode_json($ARGV[0]);
ref($given) eq 'ARRAY' ? PVE::QemuServer::run_command($given) : PVE::QMPClient->cmd(100, $given);`;

/** The device, the modes in its line, and those of a machine that boots. */
const STARTS = [
  ["pentad_copying", "writethrough threads", "none io_uring"],
  ["pentad_copying", "none native", "none native"],
  ["pentad_copying", "directsync io_uring", "directsync io_uring"],
  ["pentad_copying", "writeback threads", "writeback threads"],
  ["pentad_copying", "writethrough io_uring", "writethrough threads"],
  ["pentad_copying", "unsafe threads", "unsafe threads"],
  ["pentad_linear", "writethrough threads", "writethrough threads"],
  ["pentad_linear", "none io_uring", "writeback threads"],
  ["pentad_linear", "directsync native", "writethrough threads"],
  ["pentad_copying-but-gone", "writethrough threads", "writethrough threads"],
  ["plain_copying", "writethrough threads", "writethrough threads"],
  ["plain_linear", "none io_uring", "none io_uring"],
] as const;

interface Host {
  readonly folder: string;
  /** The version of its QEMU. */
  qemu: string;
  send<Given>(given: Given, line?: string): Promise<Given>;
}

function testOnHost(name: string, test: (host: Host) => Promise<void>): void {
  Deno.test({ name, ignore: isSkipped(name, programsMissing("perl")) }, async () => {
    const folder = Deno.makeTempDirSync();
    const program = TASK.replaceAll(DEVICE_PREFIX, `${folder}/pentad_`)
      .replaceAll(MIGRATION_DIRECTORY, folder).replace("/proc/sys/kernel", folder);
    const send = async (given: unknown, LINE = "") => {
      const command = ["perl", "-e", program, JSON.stringify(given)];
      const { out, err } = await outputOf(command, { env: { LINE, QEMU: host.qemu } });
      assert.equal(err, "");
      return JSON.parse(out);
    };
    const host: Host = { folder, qemu: "9.2.0", send };
    try {
      for (const [device] of STARTS.filter(([each]) => !each.endsWith("gone"))) {
        Deno.writeTextFileSync(`${folder}/${device}`, "");
      }
      await test(host);
    } finally {
      Deno.removeSync(folder, { recursive: true });
    }
  });
}

/** Returns the modes of the drive, which must be the same for old and new machine versions. */
async function start(
  host: Host,
  device: string,
  modes: string,
  ...more: string[]
): Promise<string> {
  const [cache = "", aio = ""] = modes.split(" ");
  const drive: DriveModes = { path: `${host.folder}/${device}`, cache, aio };
  const [old, recent] = await Promise.all([9, 10].map(async (version) => {
    const command = ["kvm", "-id", "100", "-daemonize", ...formatDrive(drive, version), ...more];
    return readModes(await host.send(command));
  }));
  assert.deepEqual(old, recent);
  return `${old?.cache} ${old?.aio}`;
}

testOnHost("a machine gets direct I/O on a volume only if its mapping copies", async (host) => {
  for (const [device, line, expected] of STARTS) {
    assert.equal(await start(host, device, line), expected, `${device} ${line}`);
  }

  Deno.writeTextFileSync(`${host.folder}/io_uring_disabled`, "2\n");
  assert.equal(await start(host, "pentad_copying", "writethrough threads"), "none threads");
});

testOnHost(
  "QEMU 10 gets io_uring in place of threads, unless the host forbids it",
  async (host) => {
    host.qemu = "10.0.3";
    for (const [device, line, before] of STARTS) {
      const expected = device.startsWith("pentad") ? before.replace("threads", "io_uring") : before;
      assert.equal(await start(host, device, line), expected, `${device} ${line}`);
    }

    Deno.writeTextFileSync(`${host.folder}/io_uring_disabled`, "2\n");
    assert.equal(
      await start(host, "pentad_linear", "writethrough threads"),
      "writethrough threads",
    );
  },
);

testOnHost("a resumed guest gets no write cache that it does not know of", async (host) => {
  const resume = (option: string) =>
    start(host, "pentad_copying", "writethrough threads", option, "state");
  const announce = (vmid: number, keys: string) =>
    Deno.writeTextFileSync(`${host.folder}/${vmid}.ticket.1`, keys);

  announce(101, "scsi0\n");
  assert.equal(await resume("-incoming"), "directsync io_uring");
  for (
    const [keys, cache] of [["", "directsync"], ["scsi1\n", "directsync"], [
      "sata0 scsi0\n",
      "none",
    ]]
  ) {
    announce(100, `${keys}`);
    assert.equal(await resume("-incoming"), `${cache} io_uring`, keys);
  }
  assert.equal(await resume("-loadstate"), "directsync io_uring");
});

testOnHost(
  "a drive that is attached or moved gets direct I/O only if its mapping copies",
  async (host) => {
    const table = [
      ["pentad_copying", "writethrough", true],
      ["pentad_copying", "writeback", false],
      ["pentad_copying", "none", true],
      ["pentad_linear", "writethrough", false],
      ["pentad_linear", "none", false],
    ] as const;
    for (const [device, cache, isDirect] of table) {
      const drive = { path: `${host.folder}/${device}`, cache, aio: "threads" };
      const send = (execute: string, given: object) =>
        host.send<unknown>({ execute, arguments: given }, `cache=${cache}`).then(JSON.stringify);

      const nodes = await send("blockdev-add", makeNodes(drive));
      assert.deepEqual(nodes.match(/"direct":\w+/g), Array(2).fill(`"direct":${isDirect}`), nodes);
      const line = `drive_add auto "${formatDrive(drive, 9)[1]}"`;
      const added = await send("human-monitor-command", { "command-line": line });
      assert.equal(added.includes("cache=none"), isDirect, added);
      const mirror = await send("drive-mirror", { target: `json:{"x-next":"${drive.path}"}` });
      assert.equal(mirror.includes("direct"), device === "pentad_linear", mirror);
    }
  },
);
