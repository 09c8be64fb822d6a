/** How `pentad status` shows a protected service. */
import assert from "node:assert/strict";
import { type Format, Printer } from "../../../mod/cli/output/print.ts";
import { foldServices } from "../../../mod/cli/output/services.ts";

const MEMBERS = ["disk:web", "systemd:web"];

function fold(format: Format, state: string) {
  const rest = { wanted: "started", node: "a", reason: "", detail: "" };
  const disk = { size_bytes: 4096, free_bytes: 1024, inodes: 1, free_inodes: 1 };
  const service = { name: "web", resource: "group:web", members: MEMBERS, disk, used_percent: 75 };
  const { rows, resources } = foldServices(new Printer(Object({ env: () => undefined }), format), {
    nodes: [],
    resources: [...MEMBERS, "exec:other"].map((id) => ({ ...rest, id, state })),
    services: [{ ...service, directories: [], inspected_by: [], findings: [] }],
  }, format === "table");
  return [rows.map(([name, , node, usage]) => [name, node, usage]), resources.map(({ id }) => id)];
}

Deno.test("a terminal gets one row for a service, and its resources only while they do not run", () => {
  const rows = [["web", "a", "75 % of 4 KiB"]];
  assert.deepEqual(fold("table", "started"), [rows, ["exec:other"]]);
  assert.deepEqual(fold("table", "error"), [[["web", "–", "75 % of 4 KiB"]], [
    ...MEMBERS,
    "exec:other",
  ]]);
  assert.deepEqual(fold("plain", "started"), [[], [...MEMBERS, "exec:other"]]);
});
