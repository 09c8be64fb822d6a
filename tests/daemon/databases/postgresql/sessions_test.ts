/** The standing connection to PostgreSQL, with a shell in the place of `psql`. */
import assert from "node:assert/strict";
import { Session } from "../../../../mod/daemon/databases/postgresql/sessions.ts";

/** It answers once the file `$0` exists. */
const PSQL =
  'until [ -e "$0" ]; do sleep 0.01; done; echo "pentad: end of output"; exec cat > /dev/null';

Deno.test("a query outlasts its time limit while pentad holds the server frozen, and only then", async () => {
  const folder = Deno.makeTempDirSync();
  const thawed = `${folder}/thawed`;
  const open = (pausedAt: () => number) => new Session(["sh", "-c", PSQL, thawed], {}, pausedAt);
  const [paused, hung] = [open(() => performance.now()), open(() => -Infinity)];
  try {
    const answer = paused.run(["select 1"], 5);
    await assert.rejects(hung.run(["select 1"], 50), /did not answer/);
    Deno.writeTextFileSync(thawed, "");
    assert.equal((await answer).code, 0);
  } finally {
    paused.close();
    Deno.removeSync(folder, { recursive: true });
  }
});
