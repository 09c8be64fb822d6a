/**
 * Removes a host's SSH keys from the cluster before the host stops being a member, so that its root
 * user can no longer log in to the other hosts.
 *
 * @module
 */
import type { NodeId } from "../../base/id.ts";
import { AUTHORIZED_KEYS, KNOWN_HOSTS, namesOf, withHost, withOnlyNodes } from "../../join/mod.ts";
import { editFile, inText, type TreeParts } from "./edit_tree_file.ts";

/**
 * Removes a departing member's SSH keys from the configuration tree. Also removes all keys of
 * non-members, because an interrupted rename may have left its keys under an old name. Call this
 * before removing the member; in the opposite order, a failure could leave a non-member's key
 * behind. If the removal then fails, the node stays a member whose root user cannot log in to other
 * hosts, and the removal can be retried.
 */
export async function forgetKeys(parts: TreeParts, node: NodeId): Promise<void> {
  const { members } = parts.runtime.spec;
  const going = members.find(({ id }) => id === node);
  if (going === undefined) return;
  const reason = `${going.name} is leaving the cluster`;
  const staying = members.filter((each) => each !== going).map(({ name }) => name);
  const names = namesOf(going.name, [...going.links, going.peer]);
  await editFile(parts, {
    ...{ path: AUTHORIZED_KEYS, reason },
    edit: inText((text) => withOnlyNodes(text, staying)),
  });
  const known = inText((text) => text === "" ? null : withHost(text, names, []));
  await editFile(parts, { path: KNOWN_HOSTS, edit: known, reason });
}
