/**
 * Makes a copy of a service in scratch room, and boots the copy of a server without a network. A copy
 * is no resource: the cluster only lists it, so it has no jobs, no backups and no access to them.
 *
 * @module
 */
import { assert } from "../../../base/assert.ts";
import { locateCopy } from "../../../base/recovery/copies.ts";
import type { ServerDefinition } from "../../../base/recovery/definition.ts";
import type { ServerBoot } from "../../../base/server/boot.ts";
import type { SourceTraits } from "../../../base/server/source/traits.ts";
import type { DataRequest } from "../../../base/shell/data_verbs.ts";
import { capacitySync } from "../../ffi/statvfs.ts";
import { Descriptor } from "../data/copy/descriptor.ts";
import { readableText } from "../fs/readable.ts";
import { openSnapshot } from "../pool/views.ts";
import { copyPlaces } from "../restore/places.ts";
import type { ServerRunner } from "../server/run/container.ts";
import { bootWithoutNetwork } from "../server/run/trial.ts";
import { loadTraits, saveTraits } from "../server/source/traits.ts";
import { fetchBackup } from "./fetch.ts";
import { openScratch, type Scratch } from "./scratch.ts";

/** A copy gets this share of the memory that is free when it boots. */
const MEMORY_SHARE = 0.75;
/** When the host runs short, the copy waits, and is the first to be killed. */
const YIELDING = ["CPUWeight=10", "IOWeight=10", "OOMScoreAdjust=1000", "MemorySwapMax=0"];

/** Makes a copy that outlives this process. */
export async function makeCopy(request: DataRequest<"make-copy">): Promise<void> {
  const { name, token, origin, access, server, disk } = request;
  if (readableText(locateCopy(name).mark) === token) return;
  const isServer = server !== undefined;

  if ("backup" in origin) {
    assert(access !== null, "A backup has a repository");
    await using scratch = await openScratch(name, disk);
    const target = locateFiles(scratch, isServer);
    await fetchBackup({ access, backup: origin.backup, target, onProgress: console.log });
    if (isServer) await bootCopy(scratch, server);
    return await scratch.keep(token);
  }

  await using scratch = await copySnapshot(name, origin, isServer);
  if (isServer) await bootCopy(scratch, { ...server, traits: await loadTraits(origin) });
  await scratch.keep(token);
}

/** Returns the directory of a copy that has the service's files. */
export function locateFiles({ root }: Scratch, isServer: boolean): string {
  return `${root}/${isServer ? "rootfs" : "files"}`;
}

/** Begins the boot. Even the copy of a privileged server has no privileges, or it could reach the network. */
export async function bootCopy(
  scratch: Scratch,
  { trial, traits }: Pick<ServerDefinition, "trial"> & { readonly traits: SourceTraits },
): Promise<{ readonly boot: ServerBoot; readonly run: ServerRunner }> {
  const { name, root, holder: tether, container: unit } = scratch;
  const boot = { ...trial, name, root };
  saveTraits(root, traits);

  const memoryBytes = Math.floor(Deno.systemMemoryInfo().available * MEMORY_SHARE);
  const properties = [...YIELDING, `MemoryMax=${memoryBytes}`];
  return { boot, run: await bootWithoutNetwork(boot, { unit, tether, properties }) };
}

/** A server's copy gets only `rootfs`, and so not the key to its source. */
async function copySnapshot(
  name: string,
  { root, snapshot: id }: { readonly root: string; readonly snapshot: number },
  isServer: boolean,
): Promise<Scratch> {
  await using cleanup = new AsyncDisposableStack();
  let scratch: Scratch;
  {
    await using snapshot = await openSnapshot(root, id);
    const { bytes = 0, freeBytes = 0, inodes = 0, freeInodes = 0 } = capacitySync(snapshot.path) ??
      {};
    const size = { bytes: bytes - freeBytes, files: inodes - freeInodes };
    scratch = cleanup.use(await openScratch(name, size));

    const top = isServer ? scratch.root : locateFiles(scratch, false);
    await Deno.mkdir(top, { recursive: true });
    using source = Descriptor.openTop(snapshot.path, "the snapshot");
    using target = Descriptor.openTop(top, top);
    copyPlaces({ source, target }, [isServer ? ["rootfs"] : []]);
  }
  cleanup.move();
  return scratch;
}
