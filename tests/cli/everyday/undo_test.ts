/** The commands that `ha remove` prints bring back what it has removed. */
import assert from "node:assert/strict";
import { splitWords } from "../../../mod/base/text/words.ts";
import { formatAddCommand } from "../../../mod/cli/commands/ha/undo_hint.ts";
import { done, withDaemon } from "../world.ts";

Deno.test("ha remove prints the commands that define a resource and a group again", async () => {
  await withDaemon(async ({ node, cli }) => {
    const readFiles = () =>
      ["resources", "rules"].map((name) => node.text(`ha/${name}.cfg`)?.replace(/^#.*\n/, ""));
    done(await cli(["ha", "add", "exec:a", "--command", "a"]));
    done(await cli(["ha", "add", "exec:b", "--command", "sh -c 'echo $$'", "--max-restart", "3"]));
    const removeAndUndo = async (...words: string[]) => {
      const before = readFiles();
      const { err } = done(await cli(["ha", "remove", ...words]));
      assert.notDeepEqual(readFiles(), before);
      for (const line of err.match(/(?<=^ {2}pentad ).*/gm) ?? []) {
        done(await cli(splitWords(line) ?? []));
      }
      assert.deepEqual(readFiles(), before);
    };

    await removeAndUndo("exec:b");
    done(await cli(["ha", "add", "group:shop", "--members", "exec:a,exec:b"]));
    await removeAndUndo("group:shop", "--keep-members");
  });
});

Deno.test("the command that undoes a removal shows no password", () => {
  const params = "user=ann password=opensesame";
  const command = formatAddCommand("ocf:shop", { agent: "heartbeat:mysql", params });
  assert.match(command, /--param user=ann .*password=.* # pentad config history/);
  assert.doesNotMatch(command, /opensesame/);
});
