/** Reads the modes in which a real process has opened its files. */
import assert from "node:assert/strict";
import { findDirectDevices } from "../../../mod/proxmox/drives/direct_io.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";

const NAME = "only what a running process has open for direct I/O is found, also through a link";
const HOLD = `use Fcntl qw(:DEFAULT O_DIRECT);
sysopen(my $direct, 'direct', O_CREAT | O_RDWR | O_DIRECT) or die $!;
sysopen(my $cached, 'cached', O_CREAT | O_RDWR) or die $!;
symlink('direct', 'link');
close(STDOUT);
<STDIN>;`;

Deno.test({ name: NAME, ignore: isSkipped(NAME, programsMissing("perl")) }, async () => {
  // An older tmpfs refuses direct I/O.
  const cwd = Deno.makeTempDirSync({ dir: "/var/tmp" });
  const paths = ["link", "cached", "missing"].map((name) => `${cwd}/${name}`);
  const find = () => findDirectDevices(`${cwd}/pid`, paths);
  const look = async (): Promise<readonly string[]> => await find() ?? look();
  const holder = new Deno.Command("perl", {
    args: ["-e", HOLD],
    cwd,
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  try {
    await Array.fromAsync(holder.stdout);
    assert.deepEqual(await look(), []);
    Deno.writeTextFileSync(`${cwd}/pid`, `${holder.pid}\n`);
    assert.deepEqual(await look(), [`${cwd}/link`]);

    await holder.stdin.close();
    await holder.status;
    assert.deepEqual(await look(), []);
  } finally {
    Deno.removeSync(cwd, { recursive: true });
  }
});
