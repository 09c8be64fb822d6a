/** The record of the protected services, as version 0.2.0 has written it. */
import assert from "node:assert/strict";
import { listFiles, type Plan, printPlans } from "../../../mod/operations/protect/plan.ts";

const CHECKSUM = "5e".repeat(32);
const OLD: Plan = {
  recipe: "unit",
  request: { service: "shop", data: [], config: [] },
  service: {
    name: "shop",
    resource: "systemd:shop",
    units: ["shop.service"],
    packages: [],
    users: [],
    directories: [],
    details: { files: { "/etc/shop.env": CHECKSUM }, linked: ["/srv"] },
  },
  address: null,
  source: "a",
  standby: "b",
  hosts: {},
  disk: null,
};

Deno.test("the migration drops the checksums and nothing else, once", () => {
  const text = printPlans([OLD]);
  const service = {
    ...OLD.service,
    files: listFiles(OLD.service),
    details: { files: {}, linked: ["/srv"] },
  };
  assert.deepEqual(JSON.parse(text), [{ ...OLD, version: 2, service }]);
  assert.equal(printPlans(JSON.parse(text)), text);
});
