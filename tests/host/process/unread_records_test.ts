/** Something that is temporarily unreadable is not treated as gone. */
import assert from "node:assert/strict";
import { HeldList } from "../../../mod/host/linux/process/cleanup_records.ts";
import { ControlGroups } from "../../../mod/host/linux/process/cgroup.ts";
import { nodeToken } from "../../../mod/host/linux/process/run_directory.ts";

function withRecords(body: (records: HeldList, folder: string) => void): void {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-records-" });
  const token = nodeToken(folder);
  try {
    body(new HeldList(folder, token), `${folder}/held`);
  } finally {
    ControlGroups.removeAll(token);
    Deno.removeSync(folder, { recursive: true });
  }
}

Deno.test("a record is kept while the boot id cannot be read", async () => {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-records-" });
  try {
    // A process reads the boot id only once, and other tests may have read it in this one.
    const main = new URL("./unread_boot_main.ts", import.meta.url).pathname;
    const args = ["run", "-A", "--no-check", main, folder];
    const { stdout, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
    const decoder = new TextDecoder();
    assert.equal(decoder.decode(stdout), "kept\n", decoder.decode(stderr));
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});

Deno.test("records that cannot be listed are not treated as absent", () => {
  withRecords((records, folder) => {
    assert.deepEqual(records.ids(), []);
    Deno.removeSync(folder);
    assert.deepEqual(records.ids(), [], "the run directory is lost");
    Deno.writeTextFileSync(folder, "");
    assert.equal(records.ids(), null);
  });
});
