/** Parts of the command line: the parser of event streams, reading with a limit, addresses. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { PROBLEMS } from "../../mod/base/problem/problem.ts";
import { Cli } from "../../mod/cli/cli.ts";
import { columns } from "../../mod/cli/output/print.ts";
import { configAddress } from "../../mod/cli/client/client.ts";
import { sshTarget } from "../../mod/cli/commands/join/ssh.ts";
import { readAtMost, realIo } from "../../mod/cli/io.ts";
import { buildProgram } from "../../mod/cli/program.ts";
import { readEvents } from "../../mod/cli/client/sse.ts";

Deno.test("readEvents() yields the same events however the bytes are split", async () => {
  const text = ": hello\n\nretry: 1000\n\nid: a.1\ndata: one\n\n" +
    "event: gap\ndata: x\ndata: ä→y\n\ndata\n\n:still\nid:a.2\ndata:  two\n\ndata: unfinished";
  const bytes = new TextEncoder().encode(text);
  const expected = [
    { event: "message", id: "a.1", data: "one" },
    { event: "gap", id: "a.1", data: "x\nä→y" },
    { event: "message", id: "a.1", data: "" },
    { event: "message", id: "a.2", data: " two" },
  ];
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1 }), async (sizes) => {
      const parts: Uint8Array<ArrayBuffer>[] = [];
      for (let at = 0; at < bytes.length;) {
        const size = sizes[parts.length % sizes.length] ?? 1;
        parts.push(bytes.slice(at, at + size));
        at += size;
      }
      assert.deepEqual(await Array.fromAsync(readEvents(ReadableStream.from(parts))), expected);
    }),
    { numRuns: 50 },
  );
});

Deno.test("readEvents() gives up on a line that never ends", async () => {
  const endless = ReadableStream.from((function* () {
    for (;;) yield new Uint8Array(65_536).fill(65);
  })());
  await assert.rejects(Array.fromAsync(readEvents(endless)), /too long/);
});

Deno.test("readAtMost() returns input within the limit, and stops early on longer input", async () => {
  let asked = 0;
  const endless = {
    read(buffer: Uint8Array) {
      asked += buffer.length;
      return Promise.resolve(buffer.length);
    },
  };
  assert.equal(await readAtMost(endless, 100_000), null);
  assert.ok(asked < 300_000);
  for (const size of [0, 1, 99, 100, 101]) {
    let left = size;
    const bytes = await readAtMost({
      read(buffer) {
        const count = Math.min(left, 7, buffer.length);
        left -= count;
        return Promise.resolve(count === 0 ? null : count);
      },
    }, 100);
    assert.equal(bytes?.length ?? null, size > 100 ? null : size);
  }
});

Deno.test("configAddress() escapes every name, and the daemon decodes the same path", () => {
  assert.equal(configAddress(""), "/v1/config");
  assert.equal(configAddress("/a b/%2e%2e/ü?#"), "/v1/config/a%20b/%252e%252e/%C3%BC%3F%23");
  for (const path of ["..", "a/../b", "."]) {
    assert.throws(() => configAddress(path), /is not a valid name/);
  }
});

Deno.test("every command named in a remedy exists", async () => {
  const program = await buildProgram(
    new Cli(realIo(), {
      file: null,
      command: [],
      daemon: () => Promise.resolve(0),
      offline: () => Promise.reject(new Error("Nobody reads files")),
      disks: () => Promise.reject(new Error("Nobody opens disks")),
    }),
  );
  let found = 0;
  for (const [code, { remedy }] of Object.entries(PROBLEMS)) {
    for (const [, chain = ""] of remedy.matchAll(/pentad ((?:[a-z-]+ ?)+)/g)) {
      let command = program;
      const words = chain.trim().split(" ").filter((word) => word !== "help");
      for (const word of words) {
        const next = command.commands.find((each) => each.name() === word);
        if (next === undefined) {
          // The words after an executable command are the rest of the sentence.
          const whole = command.commands.length === 0 || command.name() === "join";
          assert.ok(command !== program && whole, `${code}: "${chain}"`);
          break;
        }
        command = next;
        found++;
      }
    }
  }
  assert.ok(found > 10);
});

Deno.test("sshTarget() accepts IPv6 addresses with and without brackets, as ssh does", () => {
  const of = (text: string) => Object.values(sshTarget(text)).join(" ");
  assert.equal(of("fd00::1"), "root fd00::1 ");
  assert.equal(of("admin@fd00::1"), "admin fd00::1 ");
  assert.equal(of("admin@[fd00::1]:2222"), "admin fd00::1 2222");
  assert.equal(of("nodeA:22"), "root nodeA 22");
  for (const bad of ["fe80::1%eth0", "-o:22", "a:b:22", "[fd00::1]22", "a@b@c", "fd00::1 x"]) {
    assert.throws(() => sshTarget(bad), /is not in the form \[root@\]HOST/, bad);
  }
});

Deno.test("columns() wraps a long last column at the terminal width, and keeps it aligned", () => {
  const rows = [["web", "it runs on nodeA because nodeB is down since yesterday"], ["db", "ok"]];
  assert.deepEqual(columns(["ID", "REASON"], rows, 36), [
    "ID   REASON",
    "web  it runs on nodeA because nodeB",
    "     is down since yesterday",
    "db   ok",
  ]);
  assert.equal(columns(["ID", "REASON"], rows).length, 3);
  const word = "x".repeat(50);
  assert.deepEqual(columns(["A"], [[word]], 10), ["A", word], "a word is never cut");
});
