/**
 * Gives an empty disk a server's files. The work happens in a directory of its own, which becomes
 * `rootfs` by a rename once it is complete and flushed. So a repetition begins again, or finds it done.
 *
 * @module
 */
import { run } from "../../data/programs.ts";
import { openDisk } from "../../data/service_disk.ts";
import { isThere } from "../../fs/files.ts";

/** `fill` gets an empty directory, in which it must create `rootfs`. */
export async function buildRootfs(
  root: string,
  fill: (work: string) => Promise<void>,
): Promise<void> {
  using disk = await openDisk(root);
  const work = `${disk.path}/installation`;
  const [target, rootfs] = [`${work}/rootfs`, `${disk.path}/rootfs`];
  const removeWork = () => run("rm", "-rf", "--one-file-system", "--", work);

  if (!isThere(rootfs)) {
    await removeWork();
    await Deno.mkdir(work);
    await fill(work);
    await run("sync", "-f", "--", target);
    await Deno.rename(target, rootfs);
  }
  await removeWork();
  await run("sync", "-f", "--", rootfs);
}
