/** The run directory is lost while the host keeps running. */
import assert from "node:assert/strict";
import { LocalCluster } from "../../support/local_cluster.ts";
import { promised } from "../../support/promised.ts";
import { existsSync } from "node:fs";

Deno.test("a daemon that restarts without its run directory does not start a running resource twice", async () => {
  const cluster = new LocalCluster({ names: ["solo"], disk: false, watchdog: "none" });
  const solo = cluster.node(0);
  const [run, lock, twice] = ["run", "lock", "twice"].map((name) => `${solo.folder}/${name}`);
  assert.ok(run && lock && twice);
  try {
    await cluster.form("standard");
    // If the lock is taken, another instance is already running.
    const script = `exec 9>${lock}; flock -n 9 || echo twice >>${twice}; exec sleep 1000`;
    await solo.run("ha", "add", "exec:web", "--command", `sh -c "${script}"`);
    const before = await solo.until(
      "it runs",
      ({ resources }) => resources.some(({ state }) => state === "started"),
    );
    await lockTaken(lock);
    lose(run);
    await solo.crash();
    await solo.start();
    await solo.until(
      "it runs again",
      ({ node, resources, guard }) =>
        node?.boot !== before.node?.boot && guard.state === "held" &&
        resources.some(({ state }) => state === "started"),
    );
    await solo.until("one runs", () => running(lock) === 1);
    promised(!existsSync(twice), "It never ran twice");
  } finally {
    await cluster.close();
  }
});

Deno.test("a keeper started after the run directory was lost recognizes the same processes", async () => {
  const cluster = new LocalCluster({ names: ["solo"], disk: false, watchdog: "none" });
  const solo = cluster.node(0);
  const run = `${solo.folder}/run`;
  try {
    await cluster.form();
    const token = Deno.readTextFileSync(`${run}/node-token`);
    lose(run);
    solo.signal("SIGKILL", "keeper");
    await solo.until("there is a keeper", () => {
      try {
        return Deno.statSync(`${run}/keeper.pid`).isFile;
      } catch {
        return false;
      }
    });
    assert.equal(Deno.readTextFileSync(`${run}/node-token`), token);
  } finally {
    await cluster.close();
  }
});

/**
 * Moves the folder away in one step before deleting it, because the daemon recreates what is
 * missing.
 */
function lose(folder: string): void {
  Deno.renameSync(folder, `${folder}-lost`);
  Deno.removeSync(`${folder}-lost`, { recursive: true });
}

/** Number of processes that have the file open as descriptor 9. */
function running(file: string): number {
  let count = 0;
  for (const { name } of Deno.readDirSync("/proc")) {
    try {
      if (Deno.readLinkSync(`/proc/${name}/fd/9`) === file) count++;
    } catch {
      // The process has exited, or does not have this descriptor.
    }
  }
  return count;
}

async function lockTaken(file: string): Promise<void> {
  while (running(file) === 0) await new Promise((resolve) => setTimeout(resolve, 10));
}
