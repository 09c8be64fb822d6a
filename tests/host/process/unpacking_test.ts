/** The shell script at the start of the single executable, with a fake runtime behind it. */
import assert from "node:assert/strict";
import { BUNDLE_DAEMON, BUNDLE_STATUS, BUNDLE_WITNESS } from "../../../scripts/build/bundle.ts";
import { unpackingFile } from "../../../scripts/build/unpacking.ts";
import { pause } from "../../../mod/host/linux/process/process_tracker.ts";
import { V8_FLAGS } from "../../../mod/host/linux/system/runtime_flags.ts";

const ROOT = new URL("../../..", import.meta.url).pathname.replace(/\/$/, "");
const IS_ROOT = Deno.uid() === 0;
if (!IS_ROOT) console.log("skipped  a cache that cannot be written: not root");

/** Prints its arguments and environment; the command that starts it contains its path. */
const RUNTIME = `#!/bin/sh
umask
echo "path \${PATH-none}"
echo "file $PENTAD_FILE"
echo "cache $DENO_DIR"
for word in "$@"; do echo "word $word"; done
`;
const FLAGS = ["run", "-A", "--quiet", "--no-check", "--cached-only", `--v8-flags=${V8_FLAGS}`];
const NOTHING = { program: [], packages: [] };

interface World {
  readonly folder: string;
  readonly file: string;
  /** The directory that the executable unpacks itself into. */
  readonly base: string;
  /** Starts the executable from a shell, after running `setup`. */
  start(setup: string, ...args: string[]): Deno.ChildProcess;
}

async function withFile(body: (world: World) => Promise<void>): Promise<void> {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-unpacking-" });
  const [file, base] = [`${folder}/pentad`, `${folder}/cache`];
  try {
    Deno.writeTextFileSync(`${folder}/runtime`, RUNTIME);
    const parts = { runtime: `${folder}/runtime`, machine: Deno.build.arch, ...NOTHING };
    Deno.writeFileSync(file, unpackingFile(ROOT, parts), { mode: 0o755 });
    const start = (setup: string, ...args: string[]) =>
      new Deno.Command("/bin/sh", {
        args: ["-c", `${setup}; exec "$0" "$@"`, file, ...args],
        env: { PENTAD_CACHE: base },
        stdin: "null",
        stdout: "piped",
        stderr: "piped",
      }).spawn();
    await body({ folder, file, base, start });
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

async function linesOf(child: Deno.ChildProcess): Promise<string[]> {
  const { code, stdout, stderr } = await child.output();
  assert.equal(code, 0, new TextDecoder().decode(stderr));
  return new TextDecoder().decode(stdout).trim().split("\n");
}

/** The directory of the only unpacked version. */
function versionOf(base: string): string {
  const [found, ...more] = [...Deno.readDirSync(base)].filter(({ isDirectory }) => isDirectory);
  assert.ok(found !== undefined && more.length === 0);
  return `${base}/${found.name}`;
}

Deno.test("the program starts with its caller's PATH, umask and arguments", async () => {
  await withFile(async ({ base, file, start }) => {
    const path = "/nonexistent:/other";
    for (const mask of ["022", "077", "002"]) {
      const words = ["a b", "", "*", "$HOME"];
      const said = await linesOf(start(`umask ${mask}; PATH=${path}`, ...words));
      const own = [...FLAGS, `${versionOf(base)}/main.js`, ...words];
      const [where, cache] = [`file ${file}`, `cache ${versionOf(base)}/cache`];
      assert.deepEqual(said, [
        `0${mask}`,
        `path ${path}`,
        where,
        cache,
        ...own.map((w) => `word ${w}`),
      ]);
    }
    // Only its user may access what it wrote, whatever the caller's umask.
    for (const each of [base, `${base}/lock`, versionOf(base)]) {
      assert.equal((Deno.statSync(each).mode ?? 0) & 0o077, 0, each);
    }
  });
});

Deno.test("the program is unpacked again after its files have been deleted", async () => {
  await withFile(async ({ base, start }) => {
    const said = await linesOf(start(":"));
    for (const name of ["whole", "deno"]) Deno.removeSync(`${versionOf(base)}/${name}`);
    assert.deepEqual(await linesOf(start(":")), said);
  });
});

Deno.test("the daemon, a witness server and status start without the rest of the program", async () => {
  await withFile(async ({ base, start }) => {
    const begins = async (...words: string[]) => {
      const said = await linesOf(start(":", ...words));
      return said.find((line) => line.startsWith(`word ${versionOf(base)}/`));
    };
    const witness = await begins("witness", "serve");
    const whole = `word ${versionOf(base)}/main.js`;
    assert.equal(witness, whole.replace("main.js", BUNDLE_WITNESS));
    const begun = await begins("witness", "serve", "--state", "/s");
    assert.equal(begun, witness);
    for (const words of [["status"], ["status", "--json"], ["status", "--socket", "/s"]]) {
      assert.equal(await begins(...words), whole.replace("main.js", BUNDLE_STATUS));
    }
    const others = [["witness", "serve", "--help"], ["witness"], ["version"], ["status", "-w"]];
    for (const words of [["daemon"], ["daemon", "--settings", "/a b"]]) {
      assert.equal(await begins(...words), whole.replace("main.js", BUNDLE_DAEMON));
    }
    others.push(["daemon", "--check"], ["daemon", "--settings", "/s", "--check"]);
    others.push(["daemon", "--settings"], ["daemon", "--settings", "--help"], ["daemon", ""]);
    for (const words of others) assert.equal(await begins(...words), whole);
  });
});

Deno.test("a start waits while versions are being removed, then unpacks its own again", async () => {
  await withFile(async ({ base, start }) => {
    await linesOf(start(":"));
    const lock = Deno.openSync(`${base}/lock`, { read: true, write: true });
    lock.lockSync(true);
    const child = start(":", "version");
    while (!(await childrenOf(child.pid)).includes("flock")) await pause(5);
    Deno.renameSync(versionOf(base), `${base}/unpacking.1.gone`);
    lock.close();
    assert.equal((await linesOf(child)).at(-1), "word version");
  });
});

Deno.test("a lock that is never released does not prevent a start", async () => {
  await withFile(async ({ base, start }) => {
    await linesOf(start(":"));
    using lock = Deno.openSync(`${base}/lock`, { read: true, write: true });
    lock.lockSync(true);
    assert.equal((await linesOf(start(":", "version"))).at(-1), "word version");
  });
});

Deno.test({
  name: "an unpacked version runs from a read-only directory",
  ignore: !IS_ROOT,
  fn: async () => {
    await withFile(async ({ base, file, start }) => {
      await linesOf(start(":"));
      const script = `mount --bind ${base} ${base} && mount -o remount,ro,bind ${base} && ` +
        `PENTAD_CACHE=${base} exec ${file} version`;
      const child = new Deno.Command("unshare", {
        args: ["--mount", "--propagation", "private", "/bin/sh", "-c", script],
        stdout: "piped",
        stderr: "piped",
      }).spawn();
      assert.equal((await linesOf(child)).at(-1), "word version");
    });
  },
});

Deno.test({
  name: "a user without a home gets a private directory, and a foreign symlink is refused",
  ignore: !IS_ROOT,
  fn: async () => {
    await withFile(async ({ folder, file }) => {
      const [nobody, place] = ["65534", `${folder}/tmp`];
      Deno.chmodSync(folder, 0o755);
      Deno.mkdirSync(place);
      Deno.chmodSync(place, 0o1777);
      const start = (...env: string[]) =>
        new Deno.Command("setpriv", {
          args: [
            ...[`--reuid=${nobody}`, `--regid=${nobody}`, "--clear-groups", "env", "-u", "HOME"],
            ...["-u", "PENTAD_CACHE", "-u", "XDG_CACHE_HOME", `TMPDIR=${place}`, ...env],
            ...[file, "version"],
          ],
          stdout: "piped",
          stderr: "piped",
        }).spawn();
      assert.equal((await linesOf(start())).at(-1), "word version");
      const own = `${place}/pentad-${nobody}`;
      assert.equal((Deno.statSync(own).mode ?? 0) & 0o777, 0o700);
      Deno.removeSync(own, { recursive: true });
      Deno.symlinkSync("/etc", own);
      for (const env of [[], ["PENTAD_CACHE=/proc/none"]]) {
        const { code, stderr } = await start(...env).output();
        assert.equal(code, 1);
        assert.match(new TextDecoder().decode(stderr), /^error: .*in PENTAD_CACHE\n$/);
      }
    });
  },
});

/** Names of the programs that a process has started and not waited for yet. */
async function childrenOf(pid: number): Promise<string> {
  try {
    const pids = Deno.readTextFileSync(`/proc/${pid}/task/${pid}/children`).trim().split(" ");
    return (await Promise.all(pids.map((each) => Deno.readTextFile(`/proc/${each}/comm`)))).join();
  } catch {
    return "";
  }
}
