/** What reaches QEMU and the definition when a running drive moves, and in which order. */
import assert from "node:assert/strict";
import { DEVICE_PREFIX } from "../../../mod/base/volumes/volume.ts";
import { outputOf } from "../../../mod/host/linux/system/command.ts";
import { MOVE_GUARD } from "../../../mod/proxmox/storage/move_guard.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";

const NAME = "a guest is paused from the switch of a moved drive until its definition is written";

const THIN = "a copy onto a volume leaves out zeros, or is refused";
const VOLUME = `${DEVICE_PREFIX}vm-100-disk-0`;

/** Takes whether the guest runs, how many writes fail, and the task's steps: `NAME[=ARGUMENTS]`. */
const TASK = String.raw`use strict;
use warnings;
use JSON::PP;
BEGIN { *CORE::GLOBAL::sleep = sub { } }
my ($is_running, $failures, @steps) = @ARGV;
sub PVE::QMPClient::new { shift }
sub PVE::QMPClient::cmd {
    my $name = $_[2]{execute};
    return { running => $is_running } if $name eq 'query-status';
    $is_running = $name eq 'cont' if $name =~ /^(stop|cont)$/;
    print STDERR "$name ";
    print encode_json($_[2]{arguments} // {}), "\n";
}
sub PVE::QemuConfig::write_config { die "refused\n" if $failures-- > 0; print STDERR "write " }
${MOVE_GUARD}
guard_move() for 1, 2;
$0 = 'task UPID:qmmove:100:';
for (@steps) {
    my ($name, $text) = split(/=/);
    my $command = { execute => $name, arguments => decode_json($text // '{"target":"other"}') };
    $name eq 'write' ? PVE::QemuConfig->write_config : PVE::QMPClient->cmd(100, $command);
}`;

const CASES = [
  ["1 0 drive-mirror block-job-complete write", "drive-mirror stop block-job-complete write cont"],
  [
    "1 3 blockdev-mirror job-complete job-complete write",
    "blockdev-mirror stop job-complete job-complete write cont",
  ],
  [
    "1 0 drive-mirror job-complete block-job-cancel",
    "drive-mirror stop job-complete block-job-cancel cont",
  ],
  ["0 0 drive-mirror job-complete write", "drive-mirror job-complete write"],
  ["0 1 write", "refused"],
  ["1 0 drive-mirror block-job-cancel write", "drive-mirror block-job-cancel write"],
  ["1 0 block-commit job-complete write", "block-commit job-complete write"],
] as const;

Deno.test({ name: NAME, ignore: isSkipped(NAME, programsMissing("perl")) }, async () => {
  for (const [words, expected] of CASES) {
    const { err } = await outputOf(["perl", "-e", TASK, ...words.split(" ")]);
    assert.equal(err.trim(), expected, words);
  }
});

Deno.test({ name: THIN, ignore: isSkipped(THIN, programsMissing("perl")) }, async () => {
  const byPath = (target: string) => [`drive-mirror=${JSON.stringify({ target })}`];
  const byNode = (driver: string, filename: string) => [
    `blockdev-add=${JSON.stringify({ driver, "node-name": "new", file: { file: { filename } } })}`,
    'blockdev-mirror={"target":"new"}',
  ];
  const table = [
    [byPath(`zeroinit:${VOLUME}`), "thin"],
    [byNode("zeroinit", VOLUME), "thin"],
    [byPath("zeroinit:/dev/pve/other"), "thin"],
    [byNode("zeroinit", "/dev/zvol/rpool/other"), "thin"],
    [byPath("/dev/thick/other"), "unchanged"],
    [byNode("raw", "/dev/thick/other"), "unchanged"],
    [byPath("zeroinit:/srv/dev/other.qcow2"), "unchanged"],
    [byNode("zeroinit", "/srv/other.qcow2"), "unchanged"],
    [byPath(VOLUME), "refused"],
    [byNode("raw", VOLUME), "refused"],
  ] as const;
  for (const [steps, outcome] of table) {
    const { out, err } = await outputOf(["perl", "-e", TASK, "1", "0", ...steps]);
    assert.equal(out.includes("detect-zeroes"), outcome === "thin", out);
    assert.equal(/"buf-size":\d/.test(out), outcome === "thin", out);
    assert.equal(err.includes("[proxmox.host-changed]"), outcome === "refused", err);
  }

  // A clone, and a move that activates no volume, may copy from one plain storage to another.
  for (
    const task of [TASK.replace("UPID:qmmove", "UPID:qmclone"), TASK.replace("for 1, 2", "if 0")]
  ) {
    const { out } = await outputOf(["perl", "-e", task, "1", "0", ...byPath("zeroinit:/dev/a")]);
    assert.equal(out.trim(), '{"target":"zeroinit:/dev/a"}');
  }
});
