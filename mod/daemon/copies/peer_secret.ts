/**
 * The secret with which the two DRBD peers of a disk authenticate each other. It is derived from the
 * cluster key, so it never enters the configuration tree or its history, and is renewed with that key.
 *
 * @module
 */
import { SECOND_RELEASE } from "../../base/build/build.ts";
import { toHex } from "../../base/codec/bytes.ts";
import { deriveKey } from "../../base/codec/seal.ts";
import type { ReplicatedDisk } from "../../base/cluster/replicated_disk.ts";
import type { NodeRuntime } from "../../runtime/mod.ts";
import { pairOf } from "./resource_file.ts";

/** DRBD allows at most 63 characters. */
const SECRET_LENGTH = 48;

export interface PeerSecret {
  readonly value: string;
  /** False until this node has heard from the other one; a secret that is in use then stays. */
  readonly isCertain: boolean;
}

/** Returns the secret for a disk. A peer with version 0.1.0 knows only the public id of the pair. */
export function peerSecret(
  { spec, self, node }: NodeRuntime,
  name: string,
  { nodes }: Pick<ReplicatedDisk, "nodes">,
): PeerSecret {
  const peer = spec.members.find((member) => member.id !== self && nodes.includes(member.name));
  const build = node.heartbeat.view().peers.find((each) => each.node === peer?.id)?.build ?? null;
  if (build?.version === SECOND_RELEASE.version) {
    return { value: pairOf(name, { nodes }), isCertain: true };
  }
  const key = deriveKey(node.join.keys.clusterKey, `pentad drbd ${[name, ...nodes].join()}`);
  return { value: toHex(key).slice(0, SECRET_LENGTH), isCertain: build !== null };
}

/** Returns a text that changes whenever a secret may have changed although its disk has not. */
export function describeSecretBasis({ node }: NodeRuntime): string {
  const peers = node.heartbeat.view().peers.map((each) => `${each.node} ${each.build?.version}`);
  return [toHex(node.join.keys.clusterKey), ...peers].join();
}
