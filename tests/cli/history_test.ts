/**
 * Commands for past changes: history, show, diff, undo, watch, backup, restore, and the files of
 * dead nodes.
 */
import assert from "node:assert/strict";
import { type ProblemCode, PROBLEMS } from "../../mod/base/problem/problem.ts";
import { withPast, write } from "../host/past_world.ts";
import { cli, done, type Ran, withDaemon } from "./world.ts";

function refused(ran: Ran, code: ProblemCode, why: RegExp): void {
  assert.equal(ran.code, PROBLEMS[code].exit, ran.err);
  assert.equal(ran.out, "");
  assert.match(ran.err, new RegExp(`\\n {2}why {4}.*${why.source}.*\\n {2}fix .*\\n {2}code {3}`));
  assert.ok(ran.err.endsWith(`${code}\n`), ran.err);
}

const PLAIN_DIFF = "--- a/web.conf\n+++ b/web.conf\n@@ -1 +1 @@\n-old\n+\tnew\x1b[2J\n" +
  "added file logo: nothing → 9 bytes, crc32 0x00000003\n";

Deno.test("config history paginates, and reports whether older changes exist", async () => {
  await withDaemon(async ({ node, cli }) => {
    const page = done(await cli(["config", "history", "--limit", "1", "--after", "0x8000"]));
    assert.equal(page.err, "for older changes, use --after 0x7f3e\n");
    assert.match(page.out, /^TXN_ID\t.*\n0x7f3e\t1970-01-01T00:00:01\.000Z\troot@nodeA\tapi PUT\t/);
    assert.deepEqual(node.calls, [{ history: { limit: 1, path: null, after: 0x8000 } }]);
    const last = done(await cli(["config", "history"]));
    assert.equal(last.err, "this node has no history before 0x7\n");
    const json = JSON.parse(done(await cli(["config", "history", "--json"])).out);
    assert.deepEqual([json.oldest, json.since, json.limits.kept], [7, 6, 1000]);
    refused(await cli(["config", "history", "--after", "x"]), "cli.usage", /not a transaction/);
  });
});

Deno.test("config show prints a whole transaction, escaped on a terminal and unchanged in a pipe", async () => {
  await withDaemon(async ({ cli }) => {
    const shown = done(await cli(["config", "show", "0x7f3e"]));
    assert.equal(
      shown.out,
      "txn_id\t0x7f3e\nterm\t2\nauthor\troot@nodeA\nnode\tnodeA\n" +
        "time\t1970-01-01T00:00:01.000Z\nreason\tapi PUT\nrequest\t00000000000000aa\n" +
        `outcome\tcommitted\noperation\twrite web.conf 4 bytes at 0\n\n${PLAIN_DIFF}`,
    );
    const screen = done(await cli(["config", "show", "0x7f3e"], { terminal: true, env: {} })).out;
    const coloured = "\x1b[31m-old\x1b[0m\n\x1b[32m+\tnew\\x1b[2J\x1b[0m\n";
    assert.ok(screen.includes(coloured), JSON.stringify(screen));
    const json = JSON.parse(done(await cli(["config", "show", "32574", "--json"])).out);
    assert.equal(json.schema, "pentad.transaction/1");
    for (const txn of ["web.conf", "0x", "now", "1.5"]) {
      const ran = await cli(["config", "show", txn]);
      refused(ran, "cli.usage", /not a transaction number such as 0x7f3e or 32574/);
    }
    refused(await cli(["config", "show", "0"]), "api.bad-request", /not a transaction number/);
  });
});

Deno.test("config diff accepts transactions, now and times, and adds the zone to local times", async () => {
  await withDaemon(async ({ node, cli }) => {
    const ran = done(await cli(["config", "diff", "0x7", "now", "/web.conf"]));
    assert.equal(ran.out, PLAIN_DIFF);
    const local = new Date(2026, 10, 22, 9, 4).getTime() / 1000;
    const midnight = new Date(2026, 10, 22).getTime() / 1000;
    done(await cli(["config", "diff", "2026-11-22", "2026-11-22 09:04"]));
    done(await cli(["config", "diff", "2026-11-22T09:04:00Z", "2026-11-22T09:04"]));
    assert.deepEqual(node.calls, [
      { diff: [{ at: "txn", index: 7 }, { at: "now" }, "web.conf"] },
      { diff: [{ at: "time", seconds: midnight }, { at: "time", seconds: local }, null] },
      { diff: [{ at: "time", seconds: 1_795_338_240 }, { at: "time", seconds: local }, null] },
    ]);
    node.diffs = { files: [], omitted: 0 };
    const none = done(await cli(["config", "diff", "1", "2"]));
    assert.deepEqual([none.out, none.err], ["", "no differences\n"]);
    node.diffs = { files: [], omitted: 3 };
    assert.match((await cli(["config", "diff", "1", "2"])).err, /^3 more paths differ/);
    refused(await cli(["config", "diff", "1", "2026-02-30"]), "cli.usage", /not a valid time/);
    refused(
      await cli(["config", "diff", "1", "soon"]),
      "api.bad-request",
      /not a transaction number, /,
    );
    assert.equal((await cli(["config", "diff", "1"])).code, 2);
  });
});

Deno.test("config undo reports what it did; --dry-run exits with 10 and changes nothing", async () => {
  await withDaemon(async ({ node, cli }) => {
    const dry = await cli(["config", "undo", "7", "--dry-run"]);
    assert.equal(dry.code, 10);
    assert.equal(dry.out, PLAIN_DIFF);
    assert.match(dry.err, /^dry run: nothing was changed/);
    const ran = done(await cli(["config", "undo", "7", "--reason", "a mistake"]));
    assert.equal(ran.err, "committed txn_id=0xb, version 11\n");
    const json = await cli(["config", "undo", "7", "--dry-run", "--json"]);
    assert.equal(json.code, 10);
    assert.equal(JSON.parse(json.out).schema, "pentad.undo/1");
    const [, second] = node.calls as { undo: { reason: string; dryRun: boolean } }[];
    assert.deepEqual([second?.undo.reason, second?.undo.dryRun], ["a mistake", false]);
    refused(await cli(["config", "undo", "7", "--reason", "ä"]), "cli.usage", /ASCII/);
  });
});

Deno.test("a refused config undo keeps its exit code, and names its request if it may have been applied", async () => {
  await withDaemon(async ({ node, cli }) => {
    const { ProblemError } = await import("../../mod/base/problem/problem.ts");
    const with_ = (code: ProblemCode) => {
      node.undo = () => Promise.reject(new ProblemError(code, "because"));
      return cli(["config", "undo", "7", "--request", "00000000000000aa"]);
    };
    const codes = [
      ...["config.cannot-undo", "config.version-mismatch"] as const,
      ...["config.no-transaction", "config.no-history", "config.no-quorum"] as const,
    ];
    const exits: number[] = [];
    for (const code of codes) {
      const ran = await with_(code);
      refused(ran, code, /because/);
      exits.push(ran.code);
    }
    assert.deepEqual(exits, [6, 6, 9, 9, 4]);
    const open = await with_("config.unknown-outcome");
    assert.match(open.err, /retry with --request 00000000000000aa, which applies/);
  });
});

Deno.test("config watch prints applied changes, and how to resume", async () => {
  await withDaemon(async ({ node, cli, stop }) => {
    const data = new TextEncoder().encode("one");
    node.applies([{ path: "a/f", kind: "file", size: 3, data }]);
    node.applies([{ path: "a/g", kind: "gone", size: null, data: null }]);
    const controller = new AbortController();
    let heard = "";
    const ran = await cli(["config", "watch", "/a", "--after", "0"], {
      signal: controller.signal,
      heard: (text) => {
        heard += text;
        if (heard.split("\n").length === 3) controller.abort();
      },
    });
    assert.equal(ran.code, 0, ran.err);
    assert.equal(
      ran.out,
      "0xb\tfile 3 bytes\ta/f\troot@nodeA\tapi PUT\n0xc\tgone\ta/g\troot@nodeA\tapi PUT\n",
    );
    node.lost = 12;
    const args = ["config", "watch", "/", "--after", "11", "--json", "--content"];
    const gone = await cli(args, { heard: () => void stop() });
    assert.equal(gone.code, 5, gone.err);
    assert.match(gone.err, /the daemon closed the stream; to continue, use --after 12/);
    const [gap, change] = gone.out.trimEnd().split("\n").map((line) => JSON.parse(line));
    assert.deepEqual(gap, { gap: { after: 11, complete_after: 12 } });
    assert.equal(change.txn_id, 12);
  });
  refused(await cli(["config", "watch", "a", "--after", "x"]), "cli.usage", /not a transaction/);
});

Deno.test("config backup and restore use files on the node's host, relative to the working directory", async () => {
  await withDaemon(async ({ node, cli }) => {
    const ran = done(await cli(["config", "backup", "b.db"]));
    assert.equal(ran.out, `${Deno.cwd()}/b.db\n`);
    assert.match(ran.err, /verified, .*\nthe backup contains the cluster key/);
    assert.equal(done(await cli(["config", "backup"])).out, "/state/backup/config.db\n");
    const env = { SUDO_UID: "1000", SUDO_GID: "100" };
    done(await cli(["config", "backup", "/home/a/b.db"], { env }));
    assert.deepEqual(node.calls.at(-1), {
      backup: "/home/a/b.db",
      sudoer: { uid: 1000, gid: 100 },
    });
    refused(await cli(["config", "restore", "/b.db"]), "config.not-alone", /nodeB/);
    assert.equal((await cli(["config", "restore", "/b.db"])).code, 7);
    assert.match(
      done(await cli(["config", "restore", "/b.db", "--yes"])).err,
      /restored to its state as of/,
    );
    const json = done(await cli(["config", "restore", "/b.db", "--yes", "--json"]));
    assert.equal(JSON.parse(json.out).schema, "pentad.restore/1");
    assert.equal(
      JSON.parse(done(await cli(["config", "backup", "--json"])).out).schema,
      "pentad.backup/1",
    );
    assert.deepEqual(node.calls[0], { backup: `${Deno.cwd()}/b.db` });
  });
});

Deno.test("status warns about a failed backup, with a remedy", async () => {
  await withDaemon(async ({ node, cli }) => {
    const backup = { at: null, file: null, why: '"/b": disk is full', next: null };
    node.document.backup = { state: "failed", ...backup };
    const ran = await cli(["status"]);
    assert.equal(ran.code, 3);
    assert.match(
      ran.out,
      /! config\.backup-failed {2}Cannot create a backup: "\/b": disk is full {3}/,
    );
    node.document.backup = { state: "none", ...backup, why: null };
    assert.equal((await cli(["status"])).code, 0);
  });
});

Deno.test("--data reads a dead node's files, including its WAL, and modifies nothing", async () => {
  await withPast(async (world) => {
    world.apply([{ op: "mkdir", path: "d" }, ...write("d/f", "one\n", true)]);
    const changed = world.apply(write("d/f", "two\n", false));
    const { directory } = world;
    const state = () =>
      [...Deno.readDirSync(directory)].map(({ name }) => {
        const { size, mtime } = Deno.statSync(`${directory}/${name}`);
        return `${name} ${size} ${mtime?.getTime()}`;
      }).sort();
    const before = state();
    assert.ok(before.some((line) => line.startsWith("config.db-wal ")), String(before));
    const ask = (...args: string[]) => cli(["--data", directory, "config", ...args]);
    assert.equal(done(await ask("get", "d/f")).out, "two\n");
    assert.match(done(await ask("ls")).out, /\nd\/|\td\/\n/);
    assert.match(done(await ask("history")).out, /\treason 3\t/);
    assert.match(done(await ask("show", String(changed))).out, /\n-one\n\+two\n$/);
    assert.match(done(await ask("diff", "0", "now")).out, /\n\+two\n$/);
    const out = `${directory}/out`;
    const exported = done(await ask("export", out, "--at", String(changed - 1), "--json"));
    assert.equal(JSON.parse(exported.out).files, 1);
    assert.equal(Deno.readTextFileSync(`${out}/d/f`), "one\n");
    Deno.removeSync(out, { recursive: true });
    assert.deepEqual(state(), before);
    world.shut();
    // After a clean shutdown there is no WAL, so the database is read in place.
    assert.ok(!state().some((line) => line.includes("-wal")));
    assert.equal(done(await ask("get", "d/f")).out, "two\n");
    assert.ok(!state().some((line) => line.includes("-wal")));
  });
});

Deno.test("--data refuses commands that need a daemon, and missing or unreadable files", async () => {
  await withPast(async (world) => {
    world.apply(write("f", "x", true));
    const { directory } = world;
    const ask = (...args: string[]) => cli(["--data", directory, ...args]);
    const commands = [
      ...[["status"], ["config", "set", "f", "y"], ["config", "undo", "2"], ["leave"]],
      ...[["config", "watch", "f"], ["config", "get", "f", "--read", "quorum"], ["events"]],
      ...[["config", "backup"], ["config", "restore", "/b"], ["join", "ticket", "new"]],
    ];
    for (const command of commands) {
      refused(await ask(...command), "node.offline", /is read from files/);
    }
    refused(await ask("config", "get", "none"), "config.not-found", /none/);
    refused(await ask("config", "show", "99"), "config.no-transaction", /0x63/);
    const none = await cli(["--data", `${directory}/none`, "config", "ls"]);
    refused(none, "node.bad-data", /does not exist/);
    Deno.mkdirSync(`${directory}/empty`);
    refused(
      await cli(["--data", `${directory}/empty`, "config", "ls"]),
      "node.bad-data",
      /does not exist/,
    );
    Deno.writeTextFileSync(`${directory}/text`, "x".repeat(9999));
    const text = await cli(["--data", `${directory}/text`, "config", "ls"]);
    refused(text, "node.bad-data", /not a database/);
    refused(await ask("config", "ls", "--socket", "s"), "cli.usage", /--data reads files/);
  });
});

Deno.test("undoing a config set that changed nothing leaves the earlier change alone", async () => {
  await withDaemon(async ({ node, cli }) => {
    const config = async (...words: string[]) => done(await cli(["config", ...words]));
    const first = JSON.parse((await config("set", "a.conf", "x", "--json")).out);
    const { txn_id: id, version } = JSON.parse((await config("set", "a.conf", "x", "--json")).out);
    assert.equal(version, first.version);
    assert.ok((await config("set", "a.conf", "x")).err.includes(`txn_id=${id},`));
    node.calls.length = 0;
    assert.deepEqual(JSON.parse((await config("undo", id, "--json")).out).files, []);
    assert.match((await config("undo", String(Number(id)), "--dry-run")).err, /nothing to undo/);
    assert.equal(node.calls.length, 0);
    await config("history", "--after", id, "--limit", "1");
    assert.deepEqual(node.calls, [{ history: { limit: 1, path: null, after: version } }]);
  });
});

Deno.test("ha log has a line for an operation on the resource or its group, and for its failure", async () => {
  await withPast(async (world) => {
    const store = (digit: string, fields: object, isNew: boolean) => {
      const id = digit.repeat(16);
      const operation = {
        id,
        kind: "ha restart",
        subject: "group:shop",
        digest: "",
        locks: [],
        author: "",
        node: "",
        boot: "",
        status: "running",
        started_at: 0,
        ended_at: null,
        timeout_s: 1,
        progress: "",
        notes: [],
        state: { turns: [{ ids: ["exec:web"] }] },
        result: null,
        problem: null,
        ...fields,
      };
      world.apply(write(`ha/operations/${id}`, JSON.stringify(operation), isNew));
    };
    world.apply([{ op: "mkdir", path: "ha" }, { op: "mkdir", path: "ha/operations" }]);
    store("1", {}, true);
    store("1", { progress: "restarting" }, false);
    store("1", { status: "failed", state: null }, false);
    store("2", { subject: "exec:web2", state: null }, true);
    store("3", { subject: "exec:web", state: null }, true);
    const { out } = done(await cli(["--data", world.directory, "ha", "log", "exec:web", "--json"]));
    assert.deepEqual(JSON.parse(out).lines.map(({ text }: { text: string }) => text), [
      "ha restart group:shop",
      "ha restart group:shop: failed",
      "ha restart exec:web",
    ]);
  });
});
