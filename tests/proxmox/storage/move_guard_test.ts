/** What reaches QEMU and the definition when a running drive moves, and in which order. */
import assert from "node:assert/strict";
import { outputOf } from "../../../mod/host/linux/system/command.ts";
import { MOVE_GUARD } from "../../../mod/proxmox/storage/move_guard.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";

const NAME = "a guest is paused from the switch of a moved drive until its definition is written";

/** Takes the task's type, whether the guest runs, how many writes fail, and the task's steps. */
const TASK = String.raw`use strict;
BEGIN { *CORE::GLOBAL::sleep = sub { } }
my ($type, $is_running, $failures, @steps) = @ARGV;
$0 = "task UPID:pve1:0:0:0:$type:100:root\@pam:";
sub PVE::QMPClient::cmd {
    my $name = $_[2]{execute};
    return { running => $is_running } if $name eq 'query-status';
    $is_running = $name eq 'cont' if $name =~ /^(stop|cont)$/;
    print STDERR "$name ";
}
sub PVE::QemuServer::Monitor::mon_cmd { PVE::QMPClient->cmd($_[0], { execute => $_[1] }) }
sub PVE::QemuConfig::write_config { die "refused\n" if $failures-- > 0; print STDERR "write " }
${MOVE_GUARD}
guard_move() for 1, 2;
$_ eq 'write' ? PVE::QemuConfig->write_config : PVE::QemuServer::Monitor::mon_cmd(100, $_) for @steps;`;

const CASES = [
  ["qmmove 1 0 block-job-complete write", "stop block-job-complete write cont"],
  ["qmmove 1 3 job-complete job-complete write", "stop job-complete job-complete write cont"],
  ["qmmove 1 0 job-complete block-job-cancel", "stop job-complete block-job-cancel cont"],
  ["qmmove 0 0 job-complete write", "job-complete write"],
  ["qmmove 0 1 write", "refused"],
  ["qmclone 1 0 job-complete write", "job-complete write"],
] as const;

Deno.test({ name: NAME, ignore: isSkipped(NAME, programsMissing("perl")) }, async () => {
  for (const [words, expected] of CASES) {
    const { err } = await outputOf(["perl", "-e", TASK, ...words.split(" ")]);
    assert.equal(err.trim(), expected, words);
  }
});
