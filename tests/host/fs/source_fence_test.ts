/** Two passes of a server's way back meet on one source, which is a directory of this machine. */
import assert from "node:assert/strict";
import { openDirectory } from "../../../mod/host/linux/fs/resolver.ts";
import { fenceEarlierPasses } from "../../../mod/host/linux/server/source/fence.ts";
import { Machine } from "../../../mod/host/linux/server/source/machine.ts";
import { transfer } from "../../../mod/host/linux/server/source/mirror.ts";
import { isSkipped, programsMissing, ROOT_MISSING } from "../../support/skip.ts";

const NAME = "an earlier pass neither overlaps a later one nor follows it";
const MISSING = ROOT_MISSING ?? programsMissing("flock", "rsync");
const REPLACED = /a later copy has replaced this one/;

Deno.test({ name: NAME, ignore: isSkipped(NAME, MISSING) }, async () => {
  const top = await Deno.makeTempDir();
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => Deno.remove(top, { recursive: true }));
  for (const name of ["home", "server", "source"]) await Deno.mkdir(`${top}/${name}`);
  using directory = await openDirectory(`${top}/server`);

  const source = Machine.atLogin(null);
  const beginPass = () => fenceEarlierPasses(source, { directory: `${top}/home`, drainS: 0 });
  const copy = async (machine: Machine, text: string) => {
    await Deno.writeTextFile(`${top}/server/file`, text);
    const files = { mount: `${top}/source`, directory, excluded: [], options: [], stamp: "" };
    await transfer({ ...files, machine, direction: "to-source", pass: "last" }, []);
  };

  const first = await beginPass();
  await first.run(["mkfifo", `${top}/pipe`]);
  const reading = first.run(["cat", `${top}/pipe`]);
  {
    using _pipe = await Deno.open(`${top}/pipe`, { write: true });
    await assert.rejects(beginPass, /an earlier copy still writes/);
  }
  await reading;

  const second = await beginPass();
  await copy(second, "new");
  await assert.rejects(copy(first, "stale"), REPLACED);
  await assert.rejects(first.run(["rm", `${top}/source/file`]), REPLACED);

  // Releasing the source removes the directory.
  await Deno.remove(`${top}/home`, { recursive: true });
  await assert.rejects(copy(second, "late"));
  await assert.rejects(beginPass);
  await assert.rejects(Deno.stat(`${top}/home`));
  assert.equal(await Deno.readTextFile(`${top}/source/file`), "new");
});
