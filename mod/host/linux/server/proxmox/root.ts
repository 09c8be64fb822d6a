/**
 * Puts the root of a container of Proxmox VE where the other verbs expect a server's files. The mount
 * is in the worker's own namespace, so no interruption leaves the volume open.
 *
 * @module
 */
import { basename, dirname } from "node:path";
import type { ServerBoot } from "../../../../base/server/boot.ts";
import { isGuest } from "../../../../base/server/guest.ts";
import { listCarriedFiles } from "../../../../base/server/network/server_files.ts";
import { listGuestFiles, nameOriginMark } from "../../../../base/server/runtime_files.ts";
import { UNIT_DIRECTORY } from "../../../../base/server/source/parking.ts";
import type { CopyPass } from "../../../../base/shell/data_verbs.ts";
import { run } from "../../data/programs.ts";
import { removeChild, removeTree } from "../../data/remove_tree.ts";
import { nullIfAbsent } from "../../fs/off_thread.ts";
import { openDirectory, type PathHandle } from "../../fs/resolver.ts";
import { outputOf } from "../../system/command.ts";
import { loadTraits } from "../source/traits.ts";
import { activateRoot, findRunningGuest } from "./container.ts";
import { mapIds } from "./id_mapping.ts";

/** A trial boot, or a pass of the copy into the server or out of it. */
type RootUse = "trial" | `${CopyPass}-${"in" | "out"}`;

/** Runs `work` while the server's root is mounted. Outside of Proxmox VE, it always is. */
export async function withRoot(
  boot: ServerBoot | undefined,
  use: RootUse,
  work: () => Promise<void>,
): Promise<void> {
  if (!isGuest(boot)) return await work().then(() => installNetworkFiles(boot, use));
  const path = `${boot.root}/rootfs`;
  if (use !== "live-out") await mustBeStopped(boot.vmid);

  await mountRoot(boot.vmid, path);
  let hasNextPass = false;
  try {
    using rootfs = await openDirectory(path);
    if (use.endsWith("out")) await mustBeSameServer(boot, rootfs);
    if (use === "trial") {
      await installFiles(
        rootfs,
        listGuestFiles(boot, await loadTraits({ root: boot.root, boot }), true),
      );
    }
    await work();
    if (use !== "live-out") await mustBeStopped(boot.vmid);
    if (use === "last-in") {
      await installFiles(
        rootfs,
        listGuestFiles(boot, await loadTraits({ root: boot.root, boot }), false),
      );
    }
    hasNextPass = !use.startsWith("last");
  } finally {
    // A shared connection of ssh keeps the namespace for some seconds.
    await run("umount", "-n", "--lazy", "--", path);
    if (!hasNextPass) await removeTree(boot.root);
  }
}

/** Each pass does this, because a host with 0.4.0 may run the trial, or make the last pass. */
async function installNetworkFiles(boot: ServerBoot | undefined, use: RootUse): Promise<void> {
  if (boot?.network === undefined || !use.endsWith("in")) return;
  using rootfs = await openDirectory(`${boot.root}/rootfs`);
  await installFiles(rootfs, listCarriedFiles(boot));
}

/** The volume of a running container is mounted a second time, which shows the same files. */
async function mountRoot(vmid: number, path: string): Promise<void> {
  const { device, ranges, uid, gid } = await activateRoot(vmid);
  await Deno.mkdir(path, { recursive: true });
  await Deno.chmod(dirname(path), 0o700);
  await run("mount", "-n", "-t", "ext4", "-o", "nodev,nosuid,noexec", "--", device, path);
  if (ranges.length === 0) return;

  // mkfs gives this to the host's root, who has no ID inside. It may be absent.
  await outputOf(["chown", "--no-dereference", "--from=0", `${uid}:${gid}`, `${path}/lost+found`]);
  await mapIds(path, ranges);
}

async function mustBeStopped(vmid: number): Promise<void> {
  if (await findRunningGuest(vmid) === null) return;
  throw new Error(`ct:${vmid} runs, although it must be stopped for this; repeat the command`);
}

/** A restore can put any container under the same VMID, and that must not replace the source's files. */
async function mustBeSameServer(boot: ServerBoot, rootfs: PathHandle): Promise<void> {
  const name = nameOriginMark(boot);
  using directory = await rootfs.openBelow(UNIT_DIRECTORY.slice(1)).catch(nullIfAbsent);
  using mark = await directory?.openChild(name).catch(nullIfAbsent);
  if (mark) return;
  throw new Error(
    `ct:${boot.vmid} lacks ${UNIT_DIRECTORY}/${name}, so it may not be ${boot.name} any more; ` +
      "if it is, create that file in it",
  );
}

/** Replaces pentad's files in a root, and follows none of its links. */
async function installFiles(rootfs: PathHandle, files: ReadonlyMap<string, string>): Promise<void> {
  using parent = await rootfs.openBelow(dirname(UNIT_DIRECTORY).slice(1));
  await removeChild(parent, basename(UNIT_DIRECTORY));

  for (const [path, text] of files) {
    using directory = await rootfs.openBelow(dirname(`${UNIT_DIRECTORY}/${path}`).slice(1), 0o755);
    await Deno.writeTextFile(directory.at(basename(path)), text, { createNew: true, mode: 0o644 });
  }
  await run("sync", "-f", "--", rootfs.pinned);
}
