/** `pentad replay`, with recordings that are intact, damaged or from another version. */
import assert from "node:assert/strict";
import { recordings } from "../../replay/recordings.ts";
import { pentad } from "../world.ts";

function codeIn(err: string): string | undefined {
  return /code +(\S+)/.exec(err)?.[1];
}

Deno.test("replay shows what happened, and reports what it cannot replay", async () => {
  const [lines = []] = recordings(2);
  const folder = Deno.makeTempDirSync({ prefix: "pentad-replay-" });
  const replay = async (name: string, text: string) => {
    Deno.writeTextFileSync(`${folder}/${name}`, text);
    return await pentad(["replay", `${folder}/${name}`]);
  };
  try {
    const good = await replay("good", lines.join("\n"));
    assert.equal(good.code, 0, good.err);
    assert.match(good.out, /^\+\d+ ms heartbeat view=1, /m);
    assert.match(good.err, /warning: the recording was made by version test/);
    assert.match(good.err, /\d+ steps; all decisions match the recording/);

    const other = await replay("other", lines.join("\n").replace(/"seed":\d+/, '"seed":7'));
    assert.equal(other.code, 1);
    assert.equal(codeIn(other.err), "replay.differs");
    for (const text of ["", "notes\n", '{"format":"x"}\n', `${lines[0]}\nhalf a li`]) {
      // deno-lint-ignore no-await-in-loop -- one damaged file after the other
      const { code, err } = await replay("damaged", text);
      assert.deepEqual([code, codeIn(err)], [1, "replay.unreadable"], text);
    }
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});
