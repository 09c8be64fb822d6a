/** The rows of the operations that read a backup. `../recovery/` also interrupts `recover` within its tasks. */
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { manage, withHosts } from "../protect/world.ts";
import { LOGIN, PlayedRepository, PROGRAM, SERVER } from "../recovery/repository.ts";
import { RestoreWorld } from "../restore/world.ts";
import type { Row } from "./row.ts";

const PATH = "/v1/services/nginx";

function answerJobs(node: FakeNode): void {
  node.runOnHost = () => Promise.resolve({ code: 0, err: "" });
}

const BESIDE_SERVICE = {
  prepare(node: FakeNode) {
    new RestoreWorld(node);
    new PlayedRepository(node, PROGRAM);
    answerJobs(node);
  },
  react: (node: FakeNode) => RestoreWorld.of(node).manage(),
  needsBothNodes: true,
} as const;

const WHILE_STOPPED = {
  ...BESIDE_SERVICE,
  variant: "of a stopped service",
  prepare(node: FakeNode) {
    BESIDE_SERVICE.prepare(node);
    RestoreWorld.of(node).want("stopped");
  },
} as const;

export const RECOVERY_ROWS: readonly Row[] = [
  {
    kind: "recover",
    request: ["POST", `${PATH}/recover`, { ...LOGIN, original_is_gone: true }],
    prepare(node) {
      withHosts(node);
      new PlayedRepository(node, { ...SERVER, name: "nginx" });
      answerJobs(node);
    },
    react: manage,
    needsBothNodes: true,
  },
  {
    ...BESIDE_SERVICE,
    kind: "restore copy",
    request: ["POST", `${PATH}/restore-copy`, { ...LOGIN, as: "old" }],
  },
  { ...BESIDE_SERVICE, kind: "restore import", request: ["POST", `${PATH}/restore-import`, LOGIN] },
  {
    ...WHILE_STOPPED,
    kind: "restore copy",
    request: ["POST", `${PATH}/restore-copy`, { to: "2", as: "old" }],
  },
  { ...WHILE_STOPPED, kind: "restore import", request: ["POST", `${PATH}/restore-import`, LOGIN] },
];
