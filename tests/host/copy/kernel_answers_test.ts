/** What the copiers ask the kernel about writers and the clock, and that asking harms nobody. */
import assert from "node:assert/strict";
import { Descriptor } from "../../../mod/host/linux/data/copy/descriptor.ts";
import { parseListing, readListing } from "../../../mod/host/linux/data/copy/listing.ts";
import { measureTree } from "../../../mod/host/linux/data/copy/measure.ts";
import { addOpenFiles } from "../../../mod/host/linux/data/copy/rehearsal.ts";
import { findFilesWithWriters } from "../../../mod/host/linux/data/copy/writers.ts";
import { measureBusyBytes } from "../../../mod/host/linux/server/source/busy_files.ts";
import { askForWriters } from "../../../mod/host/linux/server/source/kernel_probes.ts";
import { Machine } from "../../../mod/host/linux/server/source/machine.ts";
import { type Bed, testCopy } from "./bed.ts";
import { awaitSettledTimes, makeMirror, waitUntil } from "./copiers.ts";

const MIB = 1024 ** 2;
const PROBES = 5000;
const LOCAL = Machine.atLogin(null);
/** Opens a file as journald does, until its input ends. It prints how often that has failed. */
const OPENER = `import os, select, time
failures = 0; open("began", "w").close()
while not select.select([0], [], [], 0.0001)[0]:
    try: os.close(os.open("host/data/file", os.O_WRONLY | os.O_NONBLOCK))
    except BlockingIOError: failures += 1
print(failures)`;
/** A pass of the service's copier, for a process of its own. */
const LAST_PASS = `
import { copyTree } from "${import.meta.resolve("../../../mod/host/linux/data/tree_copy.ts")}";
import { openDirectory } from "${import.meta.resolve("../../../mod/host/linux/fs/resolver.ts")}";
const top = Deno.args[0];
const [from, to] = [await openDirectory(top + "/host/data"), await openDirectory(top + "/disk/data")];
await copyTree({ from, to, stamp: top + "/disk/stamp", pass: "last" });`;

/** To its program, the time of day is so many seconds further behind the time since the boot. */
function setClockBack(seconds: number): string[] {
  return ["unshare", "--time", `--boottime=${seconds}`, "--fork"];
}

/** Makes a copy differ under the same size and time, so that only a comparison mends it. */
function spoil(bed: Bed, target: string): void {
  bed.sh('echo torn 1<> "$1/file"; touch -r host/data/file "$1/file"', target);
}

/** Returns how many of the probes of one file have found no writer, for each implementation. */
const PROBERS: Readonly<Record<string, (bed: Bed) => Promise<number>>> = {
  "this host"(bed) {
    using top = Descriptor.openTop(`${bed.top}/host/data`, "data");
    const status = parseListing(readListing(top).listing).get("file");
    assert.ok(status);
    const files = Array(PROBES).fill({ path: [], name: "file", status });
    return Promise.resolve(PROBES - findFilesWithWriters(top, files).length);
  },
  async "a source"(bed) {
    const entries = Array(PROBES).fill(`${bed.sh("stat -c %i host/data/file").trim()}: file`);
    const enter = (command: readonly string[]) => ["env", "-C", `${bed.top}/host/data`, ...command];
    return PROBES - (await askForWriters(LOCAL, enter, entries)).length;
  },
};

for (const [place, probe] of Object.entries(PROBERS)) {
  testCopy(`an open() that meets a lease on ${place} does not fail`, async (bed) => {
    bed.sh("echo > host/data/file");
    const streams = { stdin: "piped", stdout: "piped" } as const;
    const options = { args: ["-Sc", OPENER], cwd: bed.top, ...streams };
    await using opener = new Deno.Command("/usr/bin/python3", options).spawn();
    await waitUntil("the opener", () => bed.sh("ls").includes("began"));

    const granted = await probe(bed);
    await opener.stdin.close();
    assert.equal(await new Response(opener.stdout).text(), "0\n");
    assert.ok(granted > 0, "leases have been taken");
  });
}

testCopy("a service's files are compared if the clock has been set", async (bed) => {
  bed.sh("echo good > host/data/file");
  for (const [seconds, expected] of [[0, "torn\n"], [1, "good\n"]] as const) {
    await bed.copy("live");
    spoil(bed, "disk/data");
    const deno = [Deno.execPath(), "eval", "--no-check", LAST_PASS, bed.top];
    bed.sh('cd "$1"; shift; exec "$@"', Deno.cwd(), ...setClockBack(seconds), ...deno);
    assert.equal(bed.sh("cat disk/data/file"), expected);
  }
});

testCopy("a server's files are compared if the clock has been set, or in doubt", async (bed) => {
  bed.sh(`echo good > host/data/file; mkdir bin; ln -s /bin/false bin/perl`);
  await awaitSettledTimes(bed);
  const withoutPerl = ["sh", "-c", 'PATH=$0:$PATH exec "$@"', `${bed.top}/bin`];
  const asInFifthRelease = "sed -zi /^!clock/d disk/from-source.stamp";
  const cases = [
    { doubt: "none", guard: setClockBack(0), script: ":", expected: "torn\n" },
    { doubt: "the clock", guard: setClockBack(1), script: ":", expected: "good\n" },
    { doubt: "no Perl", guard: withoutPerl, script: ":", expected: "good\n" },
    { doubt: "a list of 0.4.0", guard: [], script: asInFifthRelease, expected: "good\n" },
  ];

  for (const { doubt, guard, script, expected } of cases) {
    await makeMirror(bed, "from-source").copy("live");
    spoil(bed, "disk/from-source");
    bed.sh(script);
    await makeMirror(bed, "from-source", LOCAL.withGuard(guard)).copy("last");
    assert.equal(bed.sh("cat disk/from-source/file"), expected, doubt);
  }

  // The clock is set after the first command of a live pass, which leaves nothing to the last one.
  const script = 'set -- --boottime=$(wc -l < "$0") --fork "$@"; echo > "$0"; unshare --time "$@"';
  bed.sh(": > step");
  const stepping = LOCAL.withGuard(["sh", "-c", script, `${bed.top}/step`]);
  const mirror = makeMirror(bed, "from-source", stepping);
  await mirror.copy("live");
  spoil(bed, mirror.target);
  await mirror.copy("last");
  assert.equal(bed.sh("cat disk/from-source/file"), "torn\n");
});

testCopy("the plan counts an old file while it is open for writing", async (bed) => {
  const path = `${bed.top}/host/data`;
  bed.sh(`cd host/data; mkdir sub; head -c 2M /dev/urandom > recent
    head -c 4M /dev/urandom > closed; head -c 8M /dev/urandom > sub/open; ln sub/open link
    touch -d @1000 closed sub/open; sync -f .`);
  const measure = async () => {
    const tree = await addOpenFiles(path, await measureTree(path));
    const layout = { fileSystems: [path], excluded: [], obstacles: [] };
    return [tree.busyBytes, await measureBusyBytes(LOCAL, layout)].map((n) => Math.round(n / MIB));
  };

  using _reader = Deno.openSync(`${path}/closed`);
  assert.deepEqual(await measure(), [2, 2]);
  using _writer = Deno.openSync(`${path}/sub/open`, { write: true });
  assert.deepEqual(await measure(), [10, 10]);
});
