/**
 * Checks whether this host is a member of a cluster. A member cannot be a witness, and must not be
 * uninstalled by mistake.
 *
 * @module
 */
import { ProblemError } from "../../base/problem/problem.ts";
import { infoAt, smallText } from "../../host/linux/fs/files.ts";
import { parseJsonPlaces } from "../../base/text/json_places.ts";

const SETTINGS = "/etc/pentad/settings.json";
const STATE = "/var/lib/pentad";

/**
 * Throws a ProblemError if this host is a node of a cluster. The check misses this if the user
 * lacks permission to read the node's files, but cluster members also reject a witness that runs on
 * their own host.
 */
export function refuseMember(root = ""): void {
  const identity = identityOf(root);
  if (identity !== null) {
    throw new ProblemError(
      "witness.on-member",
      `"${identity}" shows that this host is a cluster node`,
    );
  }
}

/** Returns the file that identifies this host as a node; null if there is none. */
export function identityOf(root: string): string | null {
  const identity = `${root}${stateFolder(`${root}${SETTINGS}`)}/node.json`;
  return isThere(identity) ? identity : null;
}

function stateFolder(settings: string): string {
  try {
    const json = parseJsonPlaces(smallText(settings));
    const state = json.ok ? Object(json.value).state : null;
    return typeof state === "string" ? state : STATE;
  } catch {
    return STATE;
  }
}

function isThere(path: string): boolean {
  try {
    return infoAt(path) !== null;
  } catch {
    return false;
  }
}
