/** Creates the spec of a new cluster with a single node. @module */
import type { InitOptions } from "../../api/node/running_node.ts";
import { toHex } from "../../base/codec/bytes.ts";
import { type ClusterSpec, specFault } from "../../base/cluster/cluster.ts";
import { clusterId, isNodeName, nodeId } from "../../base/id.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Settings } from "../../base/settings.ts";
import { randomBytes } from "../../host/linux/system/random.ts";

/** The id of the first node of a cluster. */
export const FOUNDER = nodeId(1);

const ID_BYTES = 16;

/** Creates the spec of a new cluster. Throws a ProblemError if the spec would be invalid. */
export function firstSpec({ name, links, peer }: Settings, ask: InitOptions): ClusterSpec {
  if (!isNodeName(ask.name)) {
    throw new ProblemError("api.bad-request", `the cluster name "${ask.name}" is not a DNS label`);
  }
  const spec: ClusterSpec = {
    id: clusterId(toHex(randomBytes(ID_BYTES))),
    name: ask.name,
    profile: ask.profile,
    members: [{ id: FOUNDER, name, role: "voter", votes: 1, links, peer }],
    witness: null,
  };
  const fault = specFault(spec);
  if (fault !== null) throw new ProblemError("settings.invalid", fault);
  return spec;
}
