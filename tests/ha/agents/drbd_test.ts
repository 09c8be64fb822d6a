/** DRBD refuses some commands temporarily, and others permanently. */
import assert from "node:assert/strict";
import { resourceId } from "../../../mod/base/id.ts";
import { changeOf, Drbd, failureOf } from "../../../mod/ha/agents/disk/drbd.ts";
import type { ProcessPort } from "../../../mod/host/process_port.ts";

/** Runs the command with a drbdadm that exits with these statuses, one after the other. */
async function change(
  verb: "primary" | "secondary",
  ...statuses: readonly number[]
): Promise<readonly [number, number]> {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-drbdadm-" });
  try {
    const script = `#!/bin/sh\necho >> ${folder}/calls\n` +
      `exit "$(sed -n "$(wc -l < ${folder}/calls)p" ${folder}/statuses)"\n`;
    Deno.writeTextFileSync(`${folder}/drbdadm`, script, { mode: 0o700 });
    Deno.writeTextFileSync(`${folder}/sleep`, "#!/bin/sh\n", { mode: 0o700 });
    Deno.writeTextFileSync(`${folder}/statuses`, statuses.join("\n") + "\n");
    const [program = "", ...args] = changeOf(verb, "data");
    const env = { PATH: `${folder}:/usr/bin:/bin` };
    const { code } = await new Deno.Command(program, { args, env }).output();
    return [code, Deno.readTextFileSync(`${folder}/calls`).length];
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}

Deno.test("a role change is retried while the disk is in use, but not forever", async () => {
  assert.deepEqual(await change("primary", 0), [0, 1]);
  assert.deepEqual(await change("primary", 11, 10, 11, 0), [0, 4]);
  assert.deepEqual(await change("primary", 11, 17, 0), [0, 3], "the hosts were just connecting");
  assert.deepEqual(await change("secondary", 11, 0), [0, 2]);
  assert.deepEqual(await change("secondary", ...Array<number>(20).fill(11)), [11, 10]);
});

Deno.test("on a node without a copy of the disk, demotion succeeds and promotion fails", async () => {
  assert.deepEqual(await change("secondary", 10), [0, 1]);
  assert.deepEqual(await change("secondary", 11, 1), [0, 2]);
  assert.deepEqual(await change("primary", 1), [1, 1]);
});

Deno.test("a failure includes DRBD's message, not just the program's name", () => {
  const cause = "200: State change failed: (-2) Need access to UpToDate data";
  const output = `${cause}\nCommand 'drbdsetup-84 primary 200' terminated with exit code 17\n`;
  assert.deepEqual(failureOf("primary", { status: 17, failure: null, output }), {
    why: `drbdadm primary: it exited with 17: ${cause}`,
    scope: "once",
  });
});

/** Gives the preloaded process of a change this input, and returns the changes that it makes. */
async function changeLater(verb: "primary" | "secondary", input: string): Promise<string[]> {
  let waiter: readonly string[] = [];
  const processes: Partial<ProcessPort> = {
    places: { ocf: "", path: "" },
    preload: (preload) => (waiter = preload.waiter ?? [], () => {}),
  };
  new Drbd(processes as ProcessPort).preload(resourceId("disk:data"), verb, "data");

  const script = `drbdadm() { echo "$1"; }; ${waiter[2]}`;
  const args = ["-c", 'printf "$0" | "$@"', input, ...waiter.with(2, script)];
  const { stdout } = await new Deno.Command("sh", { args }).output();
  return new TextDecoder().decode(stdout).split("\n").slice(0, -1);
}

Deno.test("a preloaded change of role waits for its line, and ends with the daemon", async () => {
  for (const verb of ["primary", "secondary"] as const) {
    assert.deepEqual(await changeLater(verb, "\n"), [verb]);
    assert.deepEqual(await changeLater(verb, ""), []);
  }
});
