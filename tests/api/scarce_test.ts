/** The API of a process that has no file descriptor left for new connections. */
import assert from "node:assert/strict";

const TOKEN = "0123456789abcdef";
const SERVER = new URL("fakes/scarce_server.ts", import.meta.url).pathname;
const DESCRIPTORS = 64;
const LIMIT_MS = 10_000;

Deno.test("exhausting all connections stops neither the daemon nor its API", async () => {
  const directory = Deno.makeTempDirSync();
  const socket = `${directory}/run/api.sock`;
  const child = new Deno.Command("/bin/sh", {
    args: [
      ...["-c", `ulimit -n ${DESCRIPTORS}; exec "$@"`, "sh", Deno.execPath(), "run", "-A"],
      ...["--no-check", SERVER, socket, TOKEN],
    ],
    stdin: "piped",
    stdout: "piped",
  }).spawn();
  const lines = child.stdout.pipeThrough(new TextDecoderStream()).getReader();
  const address = (await lines.read()).value?.trim() ?? "";
  const port = Number(address.split(":")[1]);
  const local = Deno.createHttpClient({ proxy: { transport: "unix", path: socket } });
  const ask = async (client?: Deno.HttpClient) => {
    const headers = { Authorization: `Bearer ${TOKEN}`, Connection: "close" };
    const url = `http://${address}/v1/status`;
    const answer = await fetch(url, { headers, ...(client && { client }) }).catch(() => null);
    await answer?.body?.cancel();
    return answer?.status;
  };
  try {
    const held: Deno.Conn[] = [];
    for (let at = 0; at < 2 * DESCRIPTORS; at++) {
      const connection = await Deno.connect({ port }).catch(() => null);
      if (connection !== null) held.push(connection);
    }
    for (const connection of held) connection.close();
    for (const client of [undefined, local]) {
      for (const end = performance.now() + LIMIT_MS; await ask(client) !== 200;) {
        assert.ok(performance.now() < end, "it answers again");
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    }
  } finally {
    local.close();
    await lines.cancel();
    await child.stdin.close();
    const { code } = await child.status;
    Deno.removeSync(directory, { recursive: true });
    assert.equal(code, 0, "it lived until it was told to end");
  }
});
