/** The command line as a separate process: exit codes, streams and pipes as a shell sees them. */
import assert from "node:assert/strict";
import { PROBLEMS } from "../../mod/base/problem/problem.ts";
import { pentad, type Ran, withDaemon } from "./world.ts";
import { pentad as command } from "../support/pentad_command.ts";

function refusedWith(ran: Ran, code: keyof typeof PROBLEMS, fix?: RegExp): void {
  assert.equal(ran.code, PROBLEMS[code].exit, ran.err);
  assert.equal(ran.out, "");
  const parts = /^error: (.+)\n {2}why {4}(.+)\n {2}fix {4}(.+)\n {2}code {3}(.+)\n$/.exec(ran.err);
  assert.ok(parts, ran.err);
  assert.equal(parts[1], PROBLEMS[code].title);
  if (fix) assert.match(parts[3] ?? "", fix);
  else assert.equal(parts[3], PROBLEMS[code].remedy);
  assert.equal(parts[4], code);
}

Deno.test("status: 0 when all is well, 3 degraded, 4 without quorum, 5 without a daemon", async () => {
  await withDaemon(async ({ node, pentad, stop }) => {
    const well = await pentad(["status"]);
    assert.equal(well.code, 0, well.err);
    assert.match(well.out, /^prod-a {3}quorate 3 of 3 votes, needs 2 {3}armed: softdog/);
    assert.equal(well.err, "");
    const healthy = node.document;
    node.document = { ...healthy, armed: false, watchdog: "no watchdog" };
    assert.equal((await pentad(["status"])).code, 3);
    node.document = { ...healthy, quorate: false };
    const alone = await pentad(["status", "--json"]);
    assert.equal(alone.code, 4);
    assert.deepEqual(JSON.parse(alone.out), node.document);
    await stop();
    refusedWith(await pentad(["status"]), "node.unreachable", /^check the path in --socket/);
  });
});

Deno.test("config get and set pass bytes through pipes unchanged", async () => {
  await withDaemon(async ({ node, pentad }) => {
    const bytes = Uint8Array.from({ length: 300_000 }, (_, at) => at % 128);
    const set = await pentad(["config", "set", "a/b c", "-"], bytes);
    assert.equal(set.code, 0, set.err);
    assert.match(set.err, /^committed txn_id=0x[0-9a-f]+, version \d+\n$/);
    assert.deepEqual(node.read("a/b c"), bytes);
    const get = await pentad(["config", "get", "a/b c"]);
    assert.deepEqual(new TextEncoder().encode(get.out), bytes);
    const large = await pentad(["config", "set", "x"], new Uint8Array(3_000_000));
    refusedWith(large, "config.too-large");
    assert.equal(node.entry("x"), null);
  });
});

Deno.test("daemon: the settings file has a typo, is missing, or is a directory, a device or a FIFO", async () => {
  const directory = Deno.makeTempDirSync();
  try {
    const path = `${directory}/settings.json`;
    Deno.writeTextFileSync(path, `{\n  "name": "nodeA",\n  "lnks": []\n}\n`);
    const mistyped = await pentad(["daemon", "--settings", path]);
    refusedWith(mistyped, "settings.invalid");
    assert.match(
      mistyped.err,
      /settings\.json" line 3: unknown key "lnks"; did you mean "links"\?/,
    );
    // Nothing writes to the FIFO, so opening it would block forever.
    const fifo = `${directory}/fifo`;
    await new Deno.Command("mkfifo", { args: [fifo] }).output();
    for (
      const [file, why] of [
        [`${directory}/none`, /does not exist/],
        [directory, /is a directory/],
        ["/dev/zero", /is not a regular file/],
        [fifo, /is not a regular file/],
      ] as const
    ) {
      const ran = await pentad(["daemon", "--settings", file]);
      refusedWith(ran, "settings.unreadable");
      assert.match(ran.err, why);
    }
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
});

Deno.test("a usage error exits with 2 and one suggestion, and prints nothing on standard output", async () => {
  const ran = await pentad(["stauts"]);
  refusedWith(ran, "cli.usage");
  assert.match(ran.err, /unknown command "stauts", did you mean "status"\?/);
});

Deno.test("a full disk on standard output is reported, but a closed pipe is not", async () => {
  await withDaemon(async ({ socket }) => {
    const main = new URL("../../main.ts", import.meta.url).pathname;
    const shell = async (script: string) => {
      const run = `"${Deno.execPath()}" run -A --quiet --no-check "${main}"`;
      const { code, stderr } = await new Deno.Command("sh", {
        args: ["-c", script.replaceAll("pentad", run).replaceAll("SOCKET", socket)],
        stdout: "null",
        stderr: "piped",
      }).output();
      return { code, out: "", err: new TextDecoder().decode(stderr) };
    };
    refusedWith(await shell("pentad status --socket SOCKET > /dev/full"), "cli.output");
    const left = await shell(
      "(pentad completion bash --socket SOCKET; echo $? >&2) | true",
    );
    assert.equal(left.err, "0\n");
    // Even without standard error, the exit code reports the failure.
    assert.equal((await shell("pentad stauts 2>&-")).code, 2);
  });
});

/** Runs a command whose standard output has no reader, as after `| head -1`. */
async function unread(socket: string, ...words: readonly string[]): Promise<Ran> {
  // The shell starts the command only once its input has ended, and so after the reader has gone.
  const child = new Deno.Command("sh", {
    args: ["-c", 'read -r _; exec "$@"', "sh", ...command(), ...words, "--socket", socket],
    ...{ stdin: "piped", stdout: "piped", stderr: "piped" },
  }).spawn();
  await child.stdout.cancel();
  await child.stdin.close();
  const err = await new Response(child.stderr).text();
  return { code: (await child.status).code, out: "", err };
}

Deno.test("a closed pipe does not change the exit code", async () => {
  await withDaemon(async ({ node, socket }) => {
    const healthy = node.document;
    assert.deepEqual(await unread(socket, "status"), { code: 0, out: "", err: "" });
    const dry = ["heartbeat", "profile", "standard", "--dry-run"];
    assert.equal((await unread(socket, ...dry)).code, 10);
    node.document = { ...healthy, armed: false };
    assert.deepEqual(await unread(socket, "status"), { code: 3, out: "", err: "" });
    node.document = { ...healthy, quorate: false };
    assert.equal((await unread(socket, "status", "--json")).code, 4);
  });
});

Deno.test("commands that run until Ctrl-C end when their reader has gone", async () => {
  await withDaemon(async ({ node, socket }) => {
    node.say("one");
    assert.deepEqual(await unread(socket, "events", "-f"), { code: 0, out: "", err: "" });
    node.captured = [new Uint8Array(8)];
    assert.equal((await unread(socket, "capture")).code, 0);
    assert.equal((await unread(socket, "page", "--listen", "127.0.0.1:0")).code, 0);
    node.document = { ...node.document, armed: false };
    assert.equal((await unread(socket, "status", "--watch")).code, 3);
  });
});

Deno.test("events -f prints events as they happen, and exits with 5 when the daemon stops", async () => {
  await withDaemon(async ({ node, socket, stop }) => {
    node.say("one");
    const main = new URL("../../main.ts", import.meta.url).pathname;
    const child = new Deno.Command(Deno.execPath(), {
      args: ["run", "-A", "--quiet", "--no-check", main, "events", "-f", "--socket", socket],
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    const reader = child.stdout.pipeThrough(new TextDecoderStream()).getReader();
    assert.match((await reader.read()).value ?? "", /heartbeat one\n$/);
    node.say("two");
    assert.match((await reader.read()).value ?? "", /heartbeat two\n$/);
    await stop();
    assert.equal((await reader.read()).done, true);
    const err = await new Response(child.stderr).text();
    const { code } = await child.status;
    refusedWith({ code, out: "", err }, "node.unreachable");
    assert.match(err, /the daemon closed the stream; the last event was [0-9a-f]+\.2/);
  });
});

Deno.test("the demo reports why it cannot start", async () => {
  const [program, ...words] = command();
  const { code, stderr } = await new Deno.Command(program, {
    args: [...words, "demo"],
    env: { TMPDIR: "/nowhere/at/all" },
  }).output();
  refusedWith({ code, out: "", err: new TextDecoder().decode(stderr) }, "demo.failed");
});

Deno.test("sources run without deno.json find it, or explain how to install them", async () => {
  const folder = Deno.makeTempDirSync();
  try {
    // Like an installation by `deno install` without the option for deno.json.
    Deno.writeTextFileSync(`${folder}/deno.json`, "{}");
    const main = new URL("../../main.ts", import.meta.url).pathname;
    const told = async (...flags: string[]) => {
      const without = ["--config", `${folder}/deno.json`, ...flags];
      const { code, stderr } = await new Deno.Command(Deno.execPath(), {
        // Not `status`, which needs no packages.
        args: [
          ...["run", "-A", "--no-check", ...without, main],
          ...["--socket", `${folder}/none`, "ha", "list"],
        ],
      }).output();
      return { code, out: "", err: new TextDecoder().decode(stderr) };
    };
    refusedWith(await told(), "node.unreachable", /^check the path in --socket/);
    // Without this permission, pentad cannot start again with the right settings.
    const stuck = await told("--deny-ffi");
    refusedWith(stuck, "install.no-packages");
    assert.match(stuck.err, /fix .*--config deno\.json main\.ts/);
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
});
