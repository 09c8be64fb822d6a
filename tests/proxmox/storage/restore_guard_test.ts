/** Which restores are checked for room. */
import assert from "node:assert/strict";
import { outputOf } from "../../../mod/host/linux/system/command.ts";
import { RESTORE_GUARD } from "../../../mod/proxmox/storage/restore_guard.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";

const NAME = "the plugin asks for room before Proxmox VE begins to replace a guest";

/** Takes the parameters of the call. */
const CALL = String.raw`use strict; use warnings;
our %method;
sub PVE::API2::Qemu::map_method_by_name {
    %method = (code => sub { print STDERR $main::is_replacing ? 'replace' : 'create' });
    return \%method;
}
sub PVE::RPCEnvironment::get { return bless {} }
sub get_user { }
sub check_any { }
sub PVE::Storage::config { }
sub PVE::Storage::check_volume_access { die if $_[4] eq 'forbidden' }
sub PVE::Storage::extract_vzdump_config { return "cores: 1\n#qmdump#map:scsi0:drive-scsi0:pentad-old:raw:\n" }
sub PVE::Storage::extract_vzdump_config_vma { return "#qmdump#map:scsi0:drive-scsi0:pentad-file:raw:\n" }
sub PVE::Storage::abs_filesystem_path { return $^X }
sub request {
    die "refused\n" if $_[2]{storage} eq 'pentad-full';
    print STDERR "$_[2]{storage} ", $_[2]{size_bytes} ? 'sized ' : '';
}
${RESTORE_GUARD}
$method{code}->({ vmid => 100, @ARGV });`;

const CASES = [
  ["archive a storage pentad", "create"],
  ["archive a force 1 storage pentad", "pentad sized replace"],
  ["archive a force 1 storage pentad-full", "refused"],
  ["archive a force 1 storage local-lvm", "replace"],
  ["archive /a force 1", "pentad-file sized replace"],
  ["archive local:a force 1", "pentad-old sized replace"],
  ["archive forbidden force 1 storage pentad", "replace"],
  ["ostemplate a force 1 restore 1 storage pentad", "pentad sized replace"],
  ["ostemplate a force 1 restore 1 storage pentad rootfs 4 mp0 local:8,mp=/a", "pentad replace"],
] as const;

/** A log of vzdump, and the MiB of data that it proves. */
const LOGS = [
  ["INFO: Total bytes written: 3145728 (3.0MiB, 1MiB/s)", 3],
  ["INFO: backup is sparse: 512.00 MiB (25%) total zero data\nINFO: transferred 2.00 GiB in", 1531],
  ["INFO: transferred 64.00 MiB in <1 seconds", 64],
  ["ERROR: interrupted", 0],
] as const;

Deno.test({ name: NAME, ignore: isSkipped(NAME, programsMissing("perl")) }, async () => {
  for (const [words, expected] of CASES) {
    const { err } = await outputOf(["perl", "-e", CALL, ...words.split(" ")]);
    assert.equal(err.trim(), expected, words);
  }

  for (const [log, expected] of LOGS) {
    const { out } = await outputOf([
      "perl",
      "-e",
      `${RESTORE_GUARD} print parse_backup_log(shift)`,
      log,
    ]);
    assert.equal(Math.round(Number(out) / 1024 ** 2), expected, log);
  }
});
