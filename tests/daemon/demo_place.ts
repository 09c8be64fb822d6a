/** A folder in which `pentad demo` runs, and which must be empty afterwards. @module */
import assert from "node:assert/strict";
import { NODE_MARK, readEnvironment } from "../../mod/demo/processes.ts";

/** The caller must remove it. Its name contains spaces and non-ASCII letters. */
export class DemoPlace {
  readonly folder = Deno.makeTempDirSync({ prefix: "pentad-demo-test-" });
  readonly temporary = `${this.folder}/für einen Versuch`;

  constructor() {
    Deno.mkdirSync(this.temporary);
  }

  /** Starts the demo; `command` starts pentad. */
  start(command: readonly string[], ...words: readonly string[]): Deno.ChildProcess {
    const [program = "", ...args] = [...command, "demo", ...words];
    // A proxy must not come between the demo and its web server.
    const env = { TMPDIR: this.temporary, http_proxy: "http://127.0.0.1:9" };
    return new Deno.Command(program, { args, env, stdin: "null", stdout: "piped", stderr: "piped" })
      .spawn();
  }

  /**
   * Starts the demo, and after this number of checks sends it SIGINT or closes its output. Without
   * a reader it plays to its end, and then ignores `--keep`.
   */
  async cutOff(command: readonly string[], checks: number, how: "SIGINT" | "output") {
    const child = this.start(command, "--keep");
    const errors = new Response(child.stderr).text();
    const reader = child.stdout.pipeThrough(new TextDecoderStream()).getReader();
    for (let told = ""; told.split("✓").length <= checks;) {
      const { value, done } = await reader.read();
      assert.ok(!done, `${told}\n${done ? await errors : ""}`);
      told += value;
    }
    assert.ok([...Deno.readDirSync(this.temporary)].length > 0);
    if (how === "SIGINT") {
      child.kill("SIGINT");
      while (!(await reader.read()).done);
    } else await reader.cancel();
    const { code } = await child.status;
    assert.equal(code, how === "SIGINT" ? 130 : 0, await errors);
    this.mustBeClean();
  }

  /** Checks that no file and no process of the demo is left. */
  mustBeClean(): void {
    assert.deepEqual([...Deno.readDirSync(this.temporary)], []);
    const mark = `${NODE_MARK}=${this.temporary}`;
    const left = [...Deno.readDirSync("/proc")].filter(({ name }) =>
      /^\d+$/.test(name) && readEnvironment(Number(name)).includes(mark)
    );
    assert.deepEqual(left, []);
  }

  remove(): void {
    Deno.removeSync(this.folder, { recursive: true });
  }
}
