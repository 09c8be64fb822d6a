/** Which restores are checked for room. */
import assert from "node:assert/strict";
import { outputOf } from "../../../mod/host/linux/system/command.ts";
import { RESTORE_GUARD } from "../../../mod/proxmox/storage/restore_guard.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";

const NAME = "the plugin asks for room before Proxmox VE begins to replace a guest";

const MACHINE = `scsihw: virtio-scsi-single
scsi0: pentad:vm-100-disk-0,size=8G
scsi1: pentad-old:vm-100-disk-1,size=2048M
scsi2: pentad:vm-100-disk-2,backup=0,size=1T
ide2: none,media=cdrom
[snapshot]
scsi0: pentad:vm-100-disk-0,size=8G`;
const CONTAINER = `rootfs: local-lvm:vm-100-disk-0,size=4G
mp0: local-lvm:vm-100-disk-1,mp=/a,backup=1,size=2G
mp1: local-lvm:vm-100-disk-2,mp=/b,size=1T`;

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
sub PVE::Storage::config {
    my %pools = qw(pentad a pentad-twin a local-zfs a pentad-old b pentad-full c);
    return { ids => { server => { type => 'pbs' }, map { $_ => { pool => $pools{$_} } } keys %pools } };
}
sub name_pool { return $_[0]{pool} }
sub PVE::Storage::check_volume_access { die if $_[4] eq 'forbidden' }
sub PVE::Storage::extract_vzdump_config { return $_[1] =~ /ct/ ? '${CONTAINER}' : '${MACHINE}' }
sub PVE::Storage::extract_vzdump_config_vma { return '${MACHINE}' }
sub PVE::Storage::extract_vzdump_config_tar { return $_[0] =~ /ct/ ? '${CONTAINER}' : die }
sub PVE::Storage::abs_filesystem_path { return $_[1] eq '-' ? die : $_[1] }
sub PVE::Storage::volume_size_info { return 2**30 * ($_[1] =~ /ct/ ? 5 : 11) }
sub PVE::Tools::file_get_contents { return $_[0] =~ /log$/ ? 'Total bytes written: ' . 3 * 2**30 : '${MACHINE}' }
sub request {
    die "refused\n" if $_[2]{storage} eq 'pentad-full';
    print STDERR "$_[2]{storage}=", $_[2]{size_bytes} / 2**30, ' ';
}
${RESTORE_GUARD}
$method{code}->({ vmid => 100, @ARGV });`;

const OVER_CONTAINER = "force 1 restore 1 storage pentad ostemplate";

/** The parameters, and the GiB that each storage is asked for. Only a compressed archive has a log. */
const CASES = [
  ["archive /a.vma storage pentad", "create"],
  ["archive /a.vma.zst force 1 storage pentad", "pentad=3 replace"],
  ["archive /a.vma force 1 storage pentad-full", "refused"],
  ["archive /a.vma force 1 storage local-lvm", "replace"],
  ["archive /a.vma.zst force 1", "pentad=3 pentad-old=2 replace"],
  ["archive local:a.vma.zst force 1", "pentad=3 pentad-old=2 replace"],
  ["archive server:vm force 1", "pentad=8 pentad-old=2 replace"],
  ["archive - force 1 storage pentad", "pentad=10 replace"],
  ["archive forbidden force 1 storage pentad", "replace"],
  [`${OVER_CONTAINER} /ct.tar.zst`, "pentad=3 replace"],
  [`${OVER_CONTAINER} /ct.tar`, "pentad=6 replace"],
  [`${OVER_CONTAINER} /damaged.tar`, "pentad=0 replace"],
  [`${OVER_CONTAINER} server:ct`, "pentad=5 replace"],
  [`${OVER_CONTAINER} - rootfs 4 mp0 local:8,mp=/a mp1 /srv,mp=/b`, "pentad=4 replace"],
  [`${OVER_CONTAINER} - rootfs 4 mp0 mp=/a,volume=local-zfs:0.5`, "pentad=4.5 replace"],
  [`${OVER_CONTAINER} - rootfs 4 mp0 pentad-twin:1,mp=/a`, "pentad=5 pentad-twin=5 replace"],
] as const;

/** A log of vzdump, and the MiB of data that it allows for. */
const LOGS = [
  ["INFO: Total bytes written: 3145728 (3.0MiB, 1MiB/s)", 3],
  ["INFO: backup is sparse: 512.00 MiB (25%) total zero data\nINFO: transferred 2.00 GiB in", 1541],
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
