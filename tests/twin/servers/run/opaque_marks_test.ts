/** The layers of a container image, as the kernel reads them on a machine and in a server. */
import assert from "node:assert/strict";
import { openDirectory } from "../../../../mod/host/linux/fs/resolver.ts";
import { translateOpaqueMarks } from "../../../../mod/host/linux/server/run/opaque_marks.ts";
import { must } from "../../../../scripts/lab/shell.ts";
import { isSkipped } from "../../../support/skip.ts";

const NAME = "what a layer has deleted stays deleted, in a server and on the way back";
const OPTIONS = { machine: "", container: "userxattr," };

Deno.test(
  { name: NAME, ignore: isSkipped(NAME, Deno.uid() === 0 ? null : "not root") },
  async () => {
    for (const [writer, reader] of [["machine", "container"], ["container", "machine"]] as const) {
      await using cleanup = new AsyncDisposableStack();
      const folder = await Deno.makeTempDir({ prefix: "pentad-layers-" });
      cleanup.defer(() => Deno.remove(folder, { recursive: true }));
      const run = (script: string) =>
        must("unshare", "--mount", `--wd=${folder}`, "sh", "-ec", script);

      await run(`mkdir -p base/etc/deleted layer work image
      mount -t overlay -o ${OPTIONS[writer]}lowerdir=base,upperdir=layer,workdir=work none image
      rm -r image/etc; mkdir image/etc`);
      const list = `mount -t overlay -o ${
        OPTIONS[reader]
      }lowerdir=layer:base none image; ls image/etc`;
      assert.match(await run(list), /deleted/);

      using tree = await openDirectory(folder);
      await translateOpaqueMarks(tree, reader);
      assert.equal(await run(list), "");
    }
  },
);
