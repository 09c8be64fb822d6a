/** The file that shows whether two hosts share a directory. */
import assert from "node:assert/strict";
import { leaveProbe, takeProbe } from "../../../mod/host/linux/restic/probe.ts";

Deno.test("a probe is found once, only by its token, and creates no directory", async () => {
  const folder = await Deno.makeTempDir();
  const list = () => [...Deno.readDirSync(folder)].map(({ name }) => name);
  try {
    const probe = { directory: `${folder}/backup/pentad/`, token: "1" };
    await leaveProbe(probe);
    assert.deepEqual(list(), [".pentad-probe-1"]);

    assert.deepEqual(await takeProbe({ ...probe, token: "2" }), { isFound: false });
    assert.deepEqual(await takeProbe(probe), { isFound: true });
    assert.deepEqual(list(), []);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});
