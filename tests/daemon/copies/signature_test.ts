/** Which real devices count as empty. */
import assert from "node:assert/strict";
import { signatureOf } from "../../../mod/daemon/copies/identity.ts";
import { must } from "../../../scripts/lab/shell.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { loopMissing } from "../../support/small_disk.ts";

const NAME = "a partition is empty until it has a file system, and its disk never is";
const missing = loopMissing() ?? programsMissing("sfdisk", "partx", "mkfs.ext4");

Deno.test({ name: NAME, ignore: isSkipped(NAME, missing) }, async () => {
  await using cleanup = new AsyncDisposableStack();
  const image = cleanup.adopt(Deno.makeTempFileSync(), Deno.removeSync);
  Deno.truncateSync(image, 8 * 1024 ** 2);
  await must("sh", "-c", `echo 'name="my data"' | sfdisk -q --label gpt "$0"`, image);
  const disk = (await must("losetup", "--find", "--show", "--partscan", image)).trim();
  cleanup.defer(async () => void await must("losetup", "--detach", disk));
  await must("partx", "--update", disk);

  assert.equal((await signatureOf(disk)).isBlank, false);
  assert.equal((await signatureOf(`${disk}p1`)).isBlank, true);
  await must("mkfs.ext4", "-q", `${disk}p1`);
  assert.equal((await signatureOf(`${disk}p1`)).isBlank, false);
});
