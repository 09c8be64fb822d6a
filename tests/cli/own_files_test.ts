/** Which of a host's files are copied when it joins a cluster. */
import assert from "node:assert/strict";
import { ownFiles } from "../../mod/cli/join/own_files.ts";

Deno.test("a joining host brings its guests and definitions, but no secrets or manager decisions", () => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-own-" });
  const brought = {
    "ha/resources.cfg": "ha/resources.cfg",
    "local/lxc/101.conf": "nodes/nodeB/lxc/101.conf",
    "qemu-server/100.conf": "nodes/nodeB/qemu-server/100.conf",
    "storage.cfg": "storage.cfg",
  };
  const left = [
    ...["ha/disarmed", "ha/manager_status", "ha/crm_commands", "ha/out_nodes"],
    ...["ha/resources.good", "ha/rules.good", "priv/authkey.key", ".members"],
  ];
  try {
    for (const path of [...Object.keys(brought), ...left]) {
      const file = `${folder}/${path}`;
      Deno.mkdirSync(file.slice(0, file.lastIndexOf("/")), { recursive: true });
      Deno.writeTextFileSync(file, "x");
    }
    const found = ownFiles(folder, "nodeB").map(({ path, source }) => [
      source.slice(folder.length + 1),
      path,
    ]);
    assert.deepEqual(Object.fromEntries(found), brought);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});
