/** The jobs of `protect` report their progress and their end, and never outlive their turn. */
import assert from "node:assert/strict";
import { HostJobs, lookAtHost } from "../../../mod/daemon/protect/host_jobs.ts";
import { lookAtProject } from "../../../mod/operations/protect/compose/survey.ts";
import type { Job, JobState } from "../../../mod/operations/protect/host_calls.ts";
import { until } from "../../../scripts/lab/shell.ts";

const MODULE = new URL("../../../mod/daemon/protect/host_jobs.ts", import.meta.url).href;
/** Prints the ID of a process below the script's shell. */
const ENDLESS = { name: "endless", script: "sleep 100000 & echo $!; wait", args: [] };
const UNSANITIZED = { sanitizeOps: false, sanitizeResources: false };

async function stateOnce(jobs: HostJobs, job: Job, isWanted: (state: JobState) => boolean) {
  for (;;) {
    const state = await jobs.run(job);
    if (isWanted(state)) return state;
  }
}

function untilDead(pid: string): Promise<void> {
  return until("the job's process is dead", 60, async () => {
    return !/\) [^Z]/.test(await Deno.readTextFile(`/proc/${pid}/stat`).catch(() => ""));
  });
}

Deno.test("arguments and secrets reach a script as text", async () => {
  const text = `it's "$(a path)" ; *`;
  const script = { script: 'printf "%s|%s" "$1" "$SECRET"', args: [text], env: { SECRET: text } };
  assert.deepEqual(await lookAtHost(script), { code: 0, out: `${text}|${text}`, err: "" });
});

Deno.test("another job ends the running one with all its processes", UNSANITIZED, async () => {
  const jobs = new HostJobs();
  const running = await stateOnce(jobs, ENDLESS, (now) => "progress" in now && now.progress !== "");
  assert.ok("progress" in running);
  assert.deepEqual(await jobs.run(ENDLESS), running, "asking again starts nothing");
  const next = { name: "next", script: 'echo "$1" >&2; false; echo more >&2', args: ["why"] };
  assert.deepEqual(await stateOnce(jobs, next, (now) => "code" in now), { code: 1, err: "why\n" });
  await untilDead(running.progress);
});

Deno.test("a job dies with its daemon", async () => {
  const program = `const jobs = new (await import("${MODULE}")).HostJobs();
    let state;
    do state = await jobs.run(${JSON.stringify(ENDLESS)}); while (state.progress === "");
    console.log(state.progress);
    Deno.kill(Deno.pid, "SIGKILL");`;
  const { stdout } = await new Deno.Command(Deno.execPath(), { args: ["eval", program] }).output();
  const pid = new TextDecoder().decode(stdout).trim();
  assert.match(pid, /^\d+$/);
  await untilDead(pid);
});

Deno.test("a script does not inherit the daemon's standing with the OOM killer", async () => {
  const script = { script: "cat /proc/self/oom_score_adj >&2", args: [] };
  const program = `const { HostJobs, lookAtHost } = await import("${MODULE}");
    const [jobs, script] = [new HostJobs(), ${JSON.stringify(script)}];
    let state;
    do state = await jobs.run({ ...script, name: "score" }); while ("progress" in state);
    console.log(state.err + (await lookAtHost(script)).err);`;
  // Raising the score needs no privilege, unlike the daemon's exemption.
  const args = ["-n", "500", "--", Deno.execPath(), "eval", program];
  const { stdout } = await new Deno.Command("choom", { args }).output();
  assert.equal(new TextDecoder().decode(stdout), "0\n0\n\n");
});

/** What podman 5 prints if Docker Compose is installed. Debian 12's podman has no `compose`. */
const PODMAN_5 = `#!/bin/sh
echo '>>>> Executing external compose provider "docker-compose". Please see podman-compose(1) <<<<' >&2
case $* in
*version*) echo "Docker Compose version 2.26.1" ;;
*) echo '{"services": {"web": {"image": "app", "command": ["echo $$PASS"]}}}' ;;
esac`;

Deno.test("podman's banner does not decide which compose program has read a project", async () => {
  const folder = await Deno.makeTempDir();
  try {
    await Deno.writeTextFile(`${folder}/podman`, PODMAN_5, { mode: 0o755 });
    const asking = lookAtProject({
      engine: "podman",
      name: "shop",
      folder,
      files: [],
      hasDefaultFiles: true,
      envFiles: [],
    }, []);
    const env = { PATH: `${folder}:/usr/bin:/bin` };
    let next = asking.next();
    while (!next.done) next = asking.next(await lookAtHost({ ...next.value?.args[0] as Job, env }));
    assert.deepEqual(next.value.services[0]?.fields.command, ["echo $PASS"]);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});
