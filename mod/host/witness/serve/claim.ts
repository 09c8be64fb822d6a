/**
 * Assigns a volume (a small emulated disk on a witness server) to the first cluster that presents
 * its ticket.
 *
 * @module
 */
import type { Greeting, Welcome } from "../server_wire.ts";
import type { VolumeFiles } from "./volume_files.ts";

/**
 * A cluster's request to claim a volume, with the address that it came from and the time of its
 * arrival.
 */
export type ClaimOptions = Extract<Greeting, { kind: "claim" }> & {
  readonly address: string;
  readonly at: Date;
};

/**
 * Records the claim durably before it returns. The secret in the claim replaces the ticket's
 * secret. Repeating the same claim succeeds, because the first reply may have been lost.
 */
export function claimVolume(files: VolumeFiles, id: string, ask: ClaimOptions): Welcome {
  const { cluster, name, node, address, secret } = ask;
  const at = ask.at.toISOString();
  let welcome: Welcome = { kind: "claimed" };
  files.change(id, (record) => {
    if (record === null) welcome = { kind: "refused", why: "expired", detail: "" };
    else if (record.claim !== null) {
      const again = record.secret === secret && record.claim.cluster === cluster;
      if (!again) welcome = { kind: "refused", why: "used", detail: record.claim.at };
    } else if (at > record.until) {
      welcome = { kind: "refused", why: "expired", detail: record.until };
    } else {
      const claim = { cluster, name, node, address, at };
      return { ...record, secret, spent: record.secret, claim };
    }
    return record;
  });
  return welcome;
}
