/** Makes this node the writer of a volume, once the other one has let go. @module */
import { pause } from "../../host/linux/process/process_tracker.ts";
import { whyNotActivate } from "../../storage/mod.ts";
import { type LocalVolume, PEER_MS, waitUntil } from "./local_volume.ts";

const RETRY_MS = 500;

/** Leaves the volume without a mapping. Throws if it is in use on either node. */
export async function acquire(volume: LocalVolume): Promise<void> {
  await volume.parts.copies.records.barrier(volume.diskName);
  const facts = { mapping: "none", isOpen: !await volume.mapping.remove() } as const;
  const deadline = performance.now() + PEER_MS;
  for (;;) {
    await claimFromPeer(volume);
    const refusal = whyNotActivate(volume.view(facts));
    if (refusal !== null) throw volume.busy(refusal);
    const obstacle = await volume.promote();
    if (obstacle === null) break;
    if (performance.now() > deadline) throw volume.unready(obstacle);
    await pause(RETRY_MS);
  }
  await volume.edit(`${volume.self} has it`, ({ claim }) => claim && { claim: null });
}

/** Waits until the other node is not the writer. The upkeep withdraws the claim afterwards. */
export async function claimFromPeer(volume: LocalVolume): Promise<void> {
  const isFree = () => volume.drbd?.isPeerPrimary !== true;
  if (isFree()) return;
  const { self, peer } = volume;
  const wanted = { claim: { node: self, phase: "wanted" } } as const;
  const deadline = performance.now() + PEER_MS;
  while (performance.now() < deadline) {
    // The other node's claim stays: a guest that has arrived there would lose the volume.
    await volume.edit(
      `${self} needs it`,
      ({ claim }) => claim?.node === peer || claim?.phase === "wanted" ? null : wanted,
    );
    if (await waitUntil(isFree, RETRY_MS)) return;
  }
  throw volume.busy(`it is in use on ${peer}`);
}
