/** The call of `PVE::Notify`, with real Perl and modules that behave as each version's does. */
import assert from "node:assert/strict";
import { renderFencingMessage } from "../../../mod/proxmox/fencing/message.ts";
import { sendFencingMessage } from "../../../mod/proxmox/fencing/sender.ts";
import type { ProxmoxManagerStatus } from "../../../mod/proxmox/ha_files/status_views.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";

const ignore = isSkipped("the fencing notification", programsMissing("perl", "timeout"));
/** These make the message larger than a pipe's buffer, and than an argument may be. */
const GUESTS = Array.from({ length: 2000 }, (_, at) => `vm:${1000 + at}`);
const STATUS: ProxmoxManagerStatus = {
  master_node: "pve2",
  timestamp: 1_700_000_000,
  node_status: { pve2: "online", pve1: "fence" },
  node_request: {},
  service_status: Object.fromEntries(GUESTS.map((id) => {
    return [id, { node: "pve1", state: "fence", target: undefined }];
  })),
  disarm: undefined,
};

/** Sends a message to a `PVE::Notify` with this code. Returns the failure, and what it has printed. */
async function sendTo(code: string, limitSeconds = 120) {
  const folder = Deno.makeTempDirSync();
  try {
    Deno.writeTextFileSync(`${folder}/out`, "");
    const output = `open(my $out, '>', '${folder}/out');`;
    Deno.mkdirSync(`${folder}/PVE`);
    Deno.writeTextFileSync(`${folder}/PVE/Cluster.pm`, "sub PVE::Cluster::cfs_update {} 1;");
    Deno.writeTextFileSync(`${folder}/PVE/Notify.pm`, `package PVE::Notify; ${output} ${code}; 1;`);
    const message = renderFencingMessage("pve1", false, STATUS);
    const why = await sendFencingMessage(message, { limitSeconds, env: { PERL5LIB: folder } });
    return { why, printed: Deno.readTextFileSync(`${folder}/out`) };
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

Deno.test("the templates of each version get their values", { ignore }, async () => {
  const record = "sub error { print $out JSON::PP::encode_json(\\@_) }";
  const common = "sub common_template_data { { 'cluster-name' => 'lab' } }";
  const { why, printed } = await sendTo(`${record} ${common}`);
  const [template, { resources, "status-data": whole, ...data }, fields] = JSON.parse(printed);
  assert.deepEqual([why, template], [null, "fencing"]);
  assert.deepEqual(fields, { type: "fencing", hostname: "pve1" });
  assert.deepEqual(data, {
    "cluster-name": "lab",
    "failed-node": "pve1",
    "fence-prefix": "FENCE",
    "fence-status": "pentad is trying to fence node 'pve1'",
    "fence-timestamp": 1_700_000_000,
    "is-success": "",
    "master-node": "pve2",
    "node": "pve1",
    "nodes": [{ node: "pve1", status: "fence" }, { node: "pve2", status: "online" }],
    "subject": "pentad is trying to fence node 'pve1'",
    "subject-prefix": "FENCE",
  });
  assert.equal(resources.length, GUESTS.length);
  assert.deepEqual(resources[0], { resource: "vm:1000", node: "pve1", state: "fence" });
  assert.deepEqual(whole.node_status, STATUS.node_status);
});

Deno.test("each way of failing gives its reason", { ignore }, async () => {
  const table = [
    ['sub error { warn "INFO: notified via target `a`\\n" }', /^sent$/],
    ['sub error {} sub common_template_data { die "no name server" }', /^sent$/],
    ['sub error { warn "ERROR: could not notify via target `a`: 550\\n" }', /^could not .*: 550$/],
    ['sub error { warn "ERROR: private config does not exist\\n" }', /^private config/],
    ['sub error { die "could not deserialize\\n" }', /^could not deserialize$/],
    ['die "half installed\\n"', /^half installed$/],
    ["sub error { exit 3 }", /^Perl exited with 3$/],
  ] as const;
  for (const [code, expected] of table) {
    assert.match((await sendTo(code)).why ?? "sent", expected, code);
  }
});

Deno.test("a mailer that hangs is ended together with Perl", { ignore }, async () => {
  const { why } = await sendTo("sub error { system('sleep', 3600) }", 2);
  assert.equal(why, "Proxmox VE did not finish within 2 s");
});
