/** The rows of `ha update`. */
import assert from "node:assert/strict";
import { parseSections, propertiesOf, RESOURCES_FILE } from "../../../mod/ha/mod.ts";
import { idOf } from "../../../mod/operations/files/resource_edits.ts";
import { PROTECTED_FILE } from "../../../mod/operations/protect/record.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { composeWorld, outputOf, planIn } from "../protect/compose_world.ts";
import type { Row } from "./row.ts";

const UPDATE = ["POST", "/v1/ha/resources/shop/update", {}] as const;
const RESOURCES = `ocf: shop-srv-shop
\tagent heartbeat:Dummy

container: shop
\tstore /var/lib/pentad-services/shop/.compose
\tengine docker
\tstate started
`;

/** The project is protected, and its image has a new version. The job `failing` fails. */
function prepare(node: FakeNode, failing = "", volumes: readonly string[] = []): void {
  const plan = planIn(composeWorld());
  const service = { ...plan.service, resource: "container:shop" };
  node.put(PROTECTED_FILE, JSON.stringify([{ ...plan, service }]));
  node.put(RESOURCES_FILE, RESOURCES);
  const world = composeWorld({ imageId: "2".repeat(64), db: { volumes } });
  node.lookAtHost = (script) => Promise.resolve({ code: 0, out: outputOf(world, script), err: "" });
  node.runOnHost = ({ name, env }) => {
    assert.equal(env?.HOSTNAME ?? "nodeA", "nodeA", "only the node with the disk has the files");
    return Promise.resolve({ code: name === `shop: ${failing}` ? 1 : 0, err: "" });
  };
  react(node);
}

function react(node: FakeNode): void {
  const resources = parseSections(node.text(RESOURCES_FILE)).sections.map((section) => {
    const wanted = propertiesOf(section).get("state") ?? "started";
    return { id: idOf(section), state: wanted, wanted, node: "nodeA", reason: "", detail: "" };
  });
  node.document = { ...node.document, resources };
}

const COMMON = { kind: "ha update", request: UPDATE, react, needsBothNodes: true } as const;

export const COMPOSE_ROWS: readonly Row[] = [
  { ...COMMON, prepare: (node) => prepare(node) },
  {
    ...COMMON,
    variant: "the images do not fit on the disk",
    prepare: (node) => prepare(node, "saving the images"),
    refusal: "ha.task-failed",
  },
  {
    ...COMMON,
    variant: "it mounts a new directory outside its disk",
    prepare: (node) => prepare(node, "", ["/srv/elsewhere:/data"]),
    refusal: "ha.cannot-update",
  },
];
