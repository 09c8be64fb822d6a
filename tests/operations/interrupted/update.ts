/** The row of `update`. */
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { PlayedHosts } from "../update/world.ts";
import type { Row } from "./row.ts";

const HOSTS = new WeakMap<FakeNode, PlayedHosts>();

export const UPDATE_ROWS: readonly Row[] = [{
  kind: "update",
  request: ["POST", "/v1/rolling-updates", { reboot: "always" }],
  needsBothNodes: true,
  prepare: (node) => void HOSTS.set(node, new PlayedHosts(node)),
  react: (node) => HOSTS.get(node)?.manage(),
  observe: (node) => [...HOSTS.get(node)?.disturbed ?? []],
}];
