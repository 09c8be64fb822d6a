/** Where `pentad shell` arrives on the service's own host. The twin has the real kinds, and SSH. */
import assert from "node:assert/strict";
import type { ResourceStatus } from "../../../mod/node/view.ts";
import { isSkipped } from "../../support/skip.ts";
import { pentad as findCommand } from "../../support/pentad_command.ts";
import { withDaemon, type World } from "../world.ts";

const ignore = isSkipped("pentad shell", Deno.uid() === 0 ? null : "not root");

function showOnly({ node }: World, id: string, more: Partial<ResourceStatus> = {}): void {
  const running = {
    id,
    state: "started",
    wanted: "started",
    node: "nodeA",
    reason: "",
    detail: "",
  };
  node.document = { ...node.document, resources: [{ ...running, ...more }] };
}

Deno.test(
  "a command runs in the data directory, and its exit code is passed on",
  { ignore },
  async () => {
    await withDaemon(async (world) => {
      const { cli, socket, directory } = world;
      showOnly(world, "ocf:files", { endpoint: directory });
      const [program, ...args] = findCommand();
      args.push("--socket", socket, "shell", "files", "--", "sh", "-c", "pwd; exit 7");
      const { code, stdout } = await new Deno.Command(program, { args }).output();
      assert.deepEqual([code, new TextDecoder().decode(stdout)], [7, `${directory}\n`]);

      showOnly(world, "ocf:files", { node: "nodeB" });
      assert.match((await cli(["shell", "files", "--local"])).err, /files is running on nodeB/);
      showOnly(world, "ocf:files", { state: "stopped", wanted: "stopped" });
      assert.match((await cli(["shell", "files"])).err, /files is stopped[^]*ha\.no-shell/);
    });
  },
);

Deno.test(
  "a guest's console passes bytes both ways, and ends with the guest",
  { ignore },
  async () => {
    await withDaemon(async (world) => {
      const { cli, socket, directory } = world;
      showOnly(world, "vm:999100");
      assert.match((await cli(["shell", "999100"])).err, /no serial console[^]*serial0: socket/);

      using port = Deno.listen({ transport: "unix", path: `${directory}/vm-999100.serial0` });
      const [program, ...args] = findCommand();
      args.push("--socket", socket, "-q", "shell", "999100");
      const child = new Deno.Command(program, { args, stdin: "piped", stdout: "piped" }).spawn();
      const keyboard = child.stdin.getWriter();
      await keyboard.write(Uint8Array.of(1));
      const guest = await port.accept();
      const typed = new Uint8Array(1);
      await guest.read(typed);
      await guest.write(Uint8Array.of(...typed, 2));
      guest.close();

      const { code, stdout } = await child.output();
      assert.deepEqual([code, [...stdout]], [0, [1, 2]]);
      await keyboard.close();
    });
  },
);
