/** What a trial says of a backup that was made while the server was broken. */
import assert from "node:assert/strict";
import { describeOutage, findOutage } from "../../../mod/base/recovery/outage.ts";

Deno.test("a trial names what was down at the backup, unless that is waived", () => {
  const usual = { state: "failed", isOnDemand: false, isUnwanted: false };
  const units = [
    { ...usual, name: "nginx.service" },
    { ...usual, name: "redis.service", state: "active" },
    { ...usual, name: "certbot.service", isOnDemand: true },
    { ...usual, name: "retired.service", isUnwanted: true },
  ];
  const outage = findOutage({ units, ports: ["tcp/6379"] }, ["tcp/80", "tcp/6379"]);
  assert.deepEqual(outage, { units: ["nginx.service"], ports: ["tcp/80"] });

  assert.match(describeOutage(outage, []) ?? "", /already down .*: nginx.service.* tcp\/80$/);
  assert.equal(describeOutage(outage, ["unit:nginx.service", "port:tcp/80"]), null);
});
