/** The row of `ha restart`. */
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { withGroup } from "./cluster.ts";
import type { Row } from "./row.ts";

/** A real node restarts once for each key, so a second key would be a second restart. */
const KEYS = new WeakMap<FakeNode, Set<string>>();

export const CONTROL_ROWS: readonly Row[] = [{
  kind: "ha restart",
  request: ["POST", "/v1/ha/resources/group:app/restart", {}],
  prepare(node) {
    withGroup(node);
    const keys = new Set<string>();
    KEYS.set(node, keys);
    node.callMember = (_name, call) => {
      if (call.kind === "restart") keys.add(call.key);
      return Promise.resolve({ outcome: "done", text: "" });
    };
  },
  observe: (node) => ({ isRestartedTwice: (KEYS.get(node)?.size ?? 0) > 1 }),
}];
