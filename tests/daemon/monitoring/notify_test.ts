/** Real daemons notify a webhook, a script and a mail server of each problem, once. */
import assert from "node:assert/strict";
import { LocalCluster, pause } from "../../support/local_cluster.ts";

const LIMIT_MS = 90_000;
const RECEIVER = `
import asyncore, smtpd, sys
class Server(smtpd.SMTPServer):
    def process_message(self, peer, mailfrom, rcpttos, data, **more):
        with open(sys.argv[1], "ab") as file: file.write(data + b"\\n--end--\\n")
server = Server(("127.0.0.1", 0), None)
print(server.socket.getsockname()[1], flush=True)
asyncore.loop()
`;

interface Post {
  readonly id: string;
  readonly occasion: string;
  readonly node: string;
  readonly warnings: readonly { readonly code: string }[];
}

async function until<T>(what: string, look: () => T | null | undefined | false): Promise<T> {
  for (const end = Date.now() + LIMIT_MS; Date.now() < end; await pause(200)) {
    const found = look();
    if (found) return found;
  }
  return assert.fail(what);
}

/** A mail server that ships with Python; it appends each message to a file. */
async function mailServer(file: string) {
  const child = new Deno.Command("python3", {
    args: ["-W", "ignore", "-c", RECEIVER, file],
    ...{ stdin: "null", stdout: "piped", stderr: "null" },
  }).spawn();
  const reader = child.stdout.getReader();
  const { value = new Uint8Array() } = await reader.read();
  return { port: new TextDecoder().decode(value).trim(), child, reader };
}

Deno.test("each target is notified of a failed resource once, even if the manager dies", async () => {
  const names = ["nodeA", "nodeB", "nodeC"];
  const cluster = new LocalCluster({ names, disk: false, watchdog: "process", direct: true });
  const posts: Post[] = [];
  const hook = Deno.serve({ port: 0, hostname: "127.0.0.1", onListen: () => {} }, async (ask) => {
    posts.push(await ask.json());
    return new Response();
  });
  const files = { mail: `${cluster.folder}/mail`, script: `${cluster.folder}/script` };
  const mail = await mailServer(files.mail);
  const text = (path: string) => {
    try {
      return Deno.readTextFileSync(path);
    } catch {
      return "";
    }
  };
  try {
    await cluster.form();
    const [a] = [cluster.node(0)];
    await a.run("notify", "set", "chat", "webhook", `url=http://127.0.0.1:${hook.addr.port}/`);
    const server = `server=127.0.0.1:${mail.port}`;
    await a.run("notify", "set", "box", "mail", "to=admin@example.org", server, "security=none");
    await a.run("notify", "set", "pager", "script", `command=sh -c 'cat >> ${files.script}'`);
    await a.run("notify", "test", "box");
    await until("the test message", () => text(files.mail).includes("test message"));

    await a.run("ha", "add", "exec:bad", "--command", "false");
    const { dc } = await a.until("it has failed", (status) => {
      return status.resources[0]?.state === "error";
    });
    const manager = cluster.nodes.find(({ name }) => name === dc) ?? a;
    await manager.powerCut();
    const failed = () =>
      posts.filter(({ occasion, warnings }) => {
        return occasion === "new" && warnings.some(({ code }) => code === "ha.error");
      });
    const [post] = await until("the webhook", () => failed().length > 0 && failed());
    assert.notEqual(post?.node, manager.name);
    await until("the mail", () => text(files.mail).includes("bad is not running, because it has"));
    await until(
      "the script",
      () => text(files.script).includes("bad is not running, because it has"),
    );
    const alive = cluster.nodes.find((node) => node !== manager) ?? a;
    for (let told = ""; !/"box".*"chat".*"pager"/.test(told);) {
      // deno-lint-ignore no-await-in-loop -- recorded notifications are not sent again
      told = await alive.run("config", "get", "ha/notified").catch(() => "");
    }
    assert.equal(failed().length, 1, JSON.stringify(posts));
    assert.equal(text(files.script).split("sent by ").length, 2);
  } finally {
    mail.child.kill("SIGKILL");
    await mail.reader.cancel();
    await mail.child.status;
    await hook.shutdown();
    await cluster.close();
  }
});
