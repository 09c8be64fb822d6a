/** Warnings about members whose addresses are not those that the cluster knows. Pure. @module */
import type { AddressStatus, StatusDocument } from "../node/view.ts";
import { LINK_REMEDY } from "../base/cluster/own_network.ts";
import { firstOf } from "../base/text/first_of.ts";
import type { Warning } from "./warning.ts";

/** True if this node's own addresses are not those that the cluster knows. */
export function hasMoved(
  { nodes, new_addresses: moved = [] }: Pick<StatusDocument, "nodes" | "new_addresses">,
): boolean {
  return nodes.some(({ self, name }) => self && moved.some(({ node }) => node === name));
}

export function warningsOfAddresses(status: StatusDocument): Warning[] {
  const { new_addresses: moved = [], quorate } = status;
  const code = "heartbeat.new-address";
  return moved.flatMap((each): Warning[] => {
    const { node, known, actual } = each;
    if (node !== status.node?.name) {
      const what = `this node looks for ${node} at ${textOf(actual)}, which is not committed yet`;
      const fix = `start ${node}, and tell it where the others are; if the addresses are wrong, ` +
        "run pentad node readdress again";
      return [{ grade: "warn", code, what, fix }];
    }
    const what = `this node has moved to ${textOf(actual)}, but the cluster knows it at ` +
      textOf(known);
    const fix = quorate
      ? "run pentad node readdress"
      : `on each other node, run ${commandFor(each)}; for each node that has moved too, run the ` +
        "same here with its name and addresses";
    return [{ grade: quorate ? "warn" : "bad", code, what, fix }];
  });
}

function commandFor({ node, actual: { links, peer } }: AddressStatus): string {
  return `pentad node readdress ${node} --link ${links.join(" ")} --peer ${peer}`;
}

function textOf({ links, peer }: AddressStatus["known"]): string {
  return `${links.join(" ")} (peer ${peer})`;
}

export function notePublicLinks(
  { disks = [], databases = [] }: Pick<StatusDocument, "disks" | "databases">,
): Omit<Warning, "grade">[] {
  const notes = databases.flatMap(({ name, findings = [] }) =>
    findings.filter(({ key, waived }) => key.startsWith("link:") && !waived)
      .map(({ what, remedy }) => ({
        code: "storage.public-link",
        what: `database ${name}: ${what}`,
        fix: remedy,
      }))
  );
  const exposed = disks.filter((disk) => disk.public_addresses !== undefined);
  if (exposed.length === 0) return notes;
  const ends = [...new Set(exposed.flatMap((disk) => disk.public_addresses ?? []))].join(", ");
  const names = firstOf(exposed.map(({ name }) => `disk ${name}`), 5);
  const what = `${names}: the data crosses a public network (${ends}) unencrypted`;
  return [{ code: "storage.public-link", what, fix: LINK_REMEDY }, ...notes];
}
