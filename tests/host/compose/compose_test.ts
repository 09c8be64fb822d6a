/**
 * A compose project goes into a store, fails over, is updated and becomes a plain one again, on real
 * engines. PENTAD_SHAPES names the shapes to run, separated by commas.
 */
import assert from "node:assert/strict";
import { enginesMissing } from "../../support/container_engine.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";
import { recoverFromDamage, runLifeCycle, withProject } from "./journeys.ts";
import { SHAPES } from "./shapes.ts";

const ignore = isSkipped(
  "compose projects",
  programsMissing("podman-compose", "rsync", "nsenter") ?? await enginesMissing(),
);
const WANTED = (Deno.env.get("PENTAD_SHAPES") ?? "application").split(",");

for (const shape of SHAPES.filter(({ name }) => WANTED.includes(name))) {
  Deno.test(`a compose project moves with its data: ${shape.name}`, { ignore }, async (t) => {
    await withProject(shape, [], (folder, hosts) => runLifeCycle(shape, folder, hosts, t));
  });
}

Deno.test("a project starts again although a container is damaged", { ignore }, async () => {
  const shape = SHAPES.find(({ name }) => name === "application");
  assert.ok(shape);
  await withProject(shape, [], (folder, [host]) => recoverFromDamage(shape, folder, host));
});
