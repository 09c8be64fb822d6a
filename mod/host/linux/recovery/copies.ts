/**
 * Makes a copy of a service in scratch room, and boots the copy of a server without a network. A copy
 * is no resource: the cluster knows nothing of it, so it has no jobs, no backups and no access to them.
 *
 * @module
 */
import type { ServerDefinition } from "../../../base/recovery/definition.ts";
import type { ServerBoot } from "../../../base/server/boot.ts";
import type { SourceTraits } from "../../../base/server/source/traits.ts";
import type { ServerRunner } from "../server/run/container.ts";
import { bootWithoutNetwork } from "../server/run/trial.ts";
import { saveTraits } from "../server/source/traits.ts";
import type { Scratch } from "./scratch.ts";

/** A copy gets this share of the memory that is free when it boots. */
const MEMORY_SHARE = 0.75;
/** When the host runs short, the copy waits, and is the first to be killed. */
const YIELDING = ["CPUWeight=10", "IOWeight=10", "OOMScoreAdjust=1000", "MemorySwapMax=0"];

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
