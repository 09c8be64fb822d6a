/** The file in which a node remembers the newest revision of a witness. */
import assert from "node:assert/strict";
import { fileMemory } from "../../../mod/host/witness/revision_file.ts";

function inFolder(body: (folder: string) => void): void {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-revision-" });
  try {
    body(folder);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

Deno.test("a revision is remembered by the next process, and can be forgotten", () => {
  inFolder((folder) => {
    const load = () => fileMemory(folder, "a").load();
    const memory = fileMemory(folder, "a");
    assert.equal(load(), 0);
    memory.save(5);
    assert.equal(load(), 5);
    memory.note(9);
    assert.equal(load(), 9);
    memory.save(10);
    assert.equal(load(), 10);
    memory.note(11);
    memory.save(0);
    assert.equal(load(), 0);
    assert.equal(fileMemory(folder, "b").load(), 0);
  });
});

Deno.test("a power loss discards only revisions that were noted but not saved", () => {
  inFolder((folder) => {
    const memory = fileMemory(folder, "a");
    memory.save(5);
    memory.note(9);
    // A file that was written without a sync may be empty after a power loss.
    for (const { name } of Deno.readDirSync(folder)) {
      const path = `${folder}/${name}`;
      if (Deno.readTextFileSync(path) === "9\n") Deno.truncateSync(path);
    }
    assert.equal(fileMemory(folder, "a").load(), 5);
  });
});
