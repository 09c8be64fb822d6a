/** What people are told about the resources of one service. */
import assert from "node:assert/strict";
import { foldWarnings } from "../../../mod/explain/mod.ts";

Deno.test("what all members have to say is said once, and a cause keeps its resource", () => {
  const web = {
    name: "web",
    resource: "group:web",
    members: ["disk:web", "ip:web", "systemd:web"],
  };
  const services = [{ ...web, directories: [], inspected_by: [], findings: [] }];
  const said = ["disk:web is down", "ip:web is down", "ip:web2 is down", "systemd:web has failed"];
  const warnings = said.map((what) => ({ grade: "bad", code: "ha.down", what, fix: "" } as const));
  assert.deepEqual(foldWarnings(warnings, { services, resources: [] }).map(({ what }) => what), [
    "web is down",
    ...said.slice(2),
  ]);
});
