/**
 * Fence agents on this host: the real `fence_ipmilan` with a simulated board, and faulty agents.
 */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { answerOf, callOf, type FenceAction, readDevices } from "../../../mod/ha/mod.ts";
import type { FenceCall, OperationResult } from "../../../mod/host/ports.ts";
import { boardMissing, IpmiBoard } from "../ipmi_board.ts";
import { LinuxFencePort } from "../../../mod/host/linux/process/fence_agent.ts";

const SYSTEM_PATH = "/usr/sbin:/usr/bin:/sbin:/bin";

function run(port: LinuxFencePort, call: FenceCall): Promise<OperationResult> {
  return new Promise((resolve) => port.run(call, resolve));
}

/** Runs a test with a shell script as agent. */
async function withAgent(
  script: string,
  work: (run: (timeoutMs?: number) => Promise<OperationResult>, folder: string) => Promise<void>,
): Promise<void> {
  const folder = await Deno.makeTempDir({ prefix: "pentad-fence-" });
  const port = new LinuxFencePort(`${folder}:${SYSTEM_PATH}`);
  try {
    await Deno.writeTextFile(`${folder}/fence_it`, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    const call = { agent: "fence_it", input: "ip=1\npassword=top\naction=off\n" };
    await work((timeoutMs = 30_000) => run(port, { ...call, timeoutMs }), folder);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

Deno.test("an agent reads its parameters from standard input, and has no other environment", async () => {
  Deno.env.set("PENTAD_FENCE_TEST", "leaks");
  await withAgent('cat; echo "$# $PENTAD_FENCE_TEST."; exit 2', async (run) => {
    const { status, output } = await run();
    assert.equal(status, 2);
    assert.equal(output, "ip=1\npassword=top\naction=off\n0 .\n");
  });
  Deno.env.delete("PENTAD_FENCE_TEST");
});

Deno.test("an agent that never exits is killed, along with all its children", async () => {
  await withAgent("sleep 600 & wait", async (run) => {
    const { status, failure } = await run(1000);
    assert.equal(status, null);
    assert.match(failure?.why ?? "", /did not finish within 1000 ms/);
  });

  // This agent rings the alarm of timeout(1) itself, because a short limit could expire before it
  // has a child.
  const script = 'sleep 600 & echo $! >"${0%/*}/child"; kill -ALRM $PPID; wait';
  await withAgent(script, async (run, folder) => {
    const { status, failure } = await run(60_000);
    assert.equal(status, null);
    assert.match(failure?.why ?? "", /did not finish within 60000 ms/);
    const child = (await Deno.readTextFile(`${folder}/child`)).trim();
    // The child was signalled before the agent's exit was reported, but may take a moment to
    // end.
    while (isAlive(child)) await new Promise((resolve) => setTimeout(resolve, 10));
  });
});

/** A process that has exited but has not been reaped is a zombie, and counts as dead. */
function isAlive(pid: string): boolean {
  try {
    return !/^\S+ \(.*\) Z/.test(Deno.readTextFileSync(`/proc/${pid}/stat`));
  } catch {
    return false;
  }
}

Deno.test("an agent with endless output is killed, and the tail of its output is kept", async () => {
  await withAgent("yes a line of much too much output", async (run) => {
    const { status, failure, output } = await run();
    assert.equal(status, null);
    assert.match(failure?.why ?? "", /printed more than/);
    assert.ok(output.length <= 4096);
  });
});

Deno.test("an agent that leaves a process running does not block the caller", async () => {
  await withAgent('setsid sleep 600 & echo $! >"${0%/*}/child"; exit 0', async (run, folder) => {
    assert.equal((await run()).status, 0);
    const child = Number(await Deno.readTextFile(`${folder}/child`));
    assert.ok(isAlive(String(child)));
    Deno.kill(child, "SIGKILL");
  });
});

Deno.test("a missing agent is reported as missing", async () => {
  const call = { agent: "fence_none", input: "", timeoutMs: 10_000 };
  const { failure } = await run(new LinuxFencePort(), call);
  assert.equal(failure?.absent, true);
});

/**
 * A process represents the host: the board kills it, starts another one, and checks whether it
 * runs.
 */
const HOST = `case "$*" in
*"get power") kill -0 "$(cat host)" 2>/dev/null && echo power:1 || echo power:0 ;;
*"set power 0") kill -9 "$(cat host)" ;;
*"set power 1") setsid sleep 600 >/dev/null 2>&1 & echo $! >host ;;
esac
`;

const MISSING = boardMissing();
if (MISSING !== null) console.log(`skipped: a real fence agent: ${MISSING}`);

Deno.test({
  name: "fence_ipmilan switches a host off and on, and reports its status",
  ignore: MISSING !== null,
  async fn() {
    const board = new IpmiBoard(HOST);
    await board.host("set", "power", "1");
    const ask = async (action: FenceAction, password = "secret") => {
      const params = board.parameters.join(" ").replace("secret", password);
      const file =
        `fence: it\n\tnode it\n\tagent fence_ipmilan\n\ttimeout 60\n\tparams ${params}\n`;
      const [device] = readDevices(encodeText(file)).all;
      assert.ok(device);
      const result = await run(new LinuxFencePort(), callOf(device, action));
      return answerOf(device, action, result);
    };
    const hostRuns = () => isAlive(Deno.readTextFileSync(`${board.folder}/host`).trim());
    try {
      // The simulated board needs a moment to start.
      let first = await ask("status");
      for (let tries = 0; first.state === "failed" && tries < 10; tries++) {
        first = await ask("status");
      }
      assert.deepEqual(first, { state: "on", why: "" });
      assert.ok(hostRuns());
      assert.equal((await ask("off")).state, "done");
      assert.ok(!hostRuns());
      assert.equal((await ask("status")).state, "off");
      assert.equal((await ask("off")).state, "done", "it is off already");
      assert.equal((await ask("on")).state, "done");
      assert.ok(hostRuns());
      const wrong = await ask("status", "wrong-one");
      assert.equal(wrong.state, "failed");
      assert.match(wrong.why, /^fence_ipmilan exited with 1: /);
      assert.doesNotMatch(wrong.why, /wrong-one/);
    } finally {
      await board.close();
    }
  },
});
