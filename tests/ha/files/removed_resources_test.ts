/** A renamed section is recognized by what it runs, whatever else was changed in it. */
import assert from "node:assert/strict";
import { nodeId, resourceId } from "../../../mod/base/id.ts";
import { EMPTY_STATUS } from "../../../mod/ha/files/manager_status.ts";
import { RemovedResources } from "../../../mod/ha/files/removed_resources.ts";
import { readResources } from "../../../mod/ha/files/resources.ts";

const AGENT = "agent heartbeat:Filesystem";

/** Two sections, without their headers, and whether the second one does the same as the first. */
const TABLE: readonly (readonly [string, string, string, boolean])[] = [
  ["exec", "command /bin/db", "command /bin/db", true],
  ["exec", "command /bin/db", "command /bin/db\n\tmonitor /bin/check", true],
  ["exec", "command /bin/db\n\tcleanup /bin/end", "command /bin/db", true],
  ["exec", "command /bin/db", "command /bin/db --fast", false],
  ["ip", "address 10.0.0.5", "address 10.0.0.5\n\tcidr 24\n\tinterface eth1", true],
  ["ip", "address 10.0.0.5", "address 10.0.0.6", false],
  ["ocf", `${AGENT}\n\tparams a=1 b=2`, `${AGENT}\n\tparams b=2 a=1\n\tcheck_level 10`, true],
  ["ocf", `${AGENT}\n\tparams a=1 b=2`, `${AGENT}\n\tparams a=1 b=3`, false],
  ["systemd", "unit db.service", "unit db.service\n\tmonitor_interval 5", true],
  ["systemd", "unit db.service", "unit web.service", false],
];

for (const [kind, before, after, isSame] of TABLE) {
  const text = `${kind}: ${before} → ${after}`.replaceAll(/\s+/g, " ");
  Deno.test(`RemovedResources: ${text}: ${isSame ? "renamed" : "another one"}`, () => {
    const [old, renamed] = [resourceId(`${kind}:old`), resourceId(`${kind}:new`)];
    const entry = { state: "started", node: nodeId(1), target: null, home: null } as const;
    const services = new Map([[old, { ...entry, tried: [], why: null }]]);
    const [first, second] = [
      readResources(`${kind}: old\n\t${before}\n`),
      readResources(`${kind}: new\n\t${after}\n`),
    ];
    assert.ok(first.resources.has(old) && second.resources.has(renamed));
    const removed = new RemovedResources();
    removed.note(first, second, { ...EMPTY_STATUS, services });
    assert.deepEqual(removed.formerIds(renamed), isSame ? [old] : []);
  });
}
