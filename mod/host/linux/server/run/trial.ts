/**
 * Boots a server's copy once, without a network, and discards what that has written.
 *
 * An overlay would try something else than the real boot: it cannot be ID-mapped, and cannot hold the
 * overlays of nested containers. So the trial runs on the copy itself. Afterwards each file whose
 * path, inode or change time is new is deleted, and the next pass of the copy restores the original.
 * A large file, such as that of a database, is only marked, so that the pass sends just its changed blocks.
 *
 * @module
 */
import type { ServerBoot } from "../../../../base/server/boot.ts";
import { isGuest } from "../../../../base/server/guest.ts";
import { encodeRecords, readRecords, run } from "../../data/programs.ts";
import { outputOf } from "../../system/command.ts";
import { tryGuest } from "../proxmox/container.ts";
import { ALTERED_TIME_S, LARGE_DATA } from "../source/mirror.ts";
import {
  bootContainer,
  type ContainerSetup,
  makeRunner,
  mustHaveNoTrialWrites,
  type ServerRunner,
  TRIAL_MANIFEST,
} from "./container.ts";
import { connectToNothing } from "./network.ts";

/** Runs `observe` while the copy boots. The copy is incomplete until a whole pass has followed. */
export async function withTrialBoot<Result>(
  server: ServerBoot,
  observe: (runInside: ServerRunner) => Promise<Result>,
): Promise<Result> {
  const manifest = `${server.root}/${TRIAL_MANIFEST}`;
  mustHaveNoTrialWrites(server);
  await listFiles(server, manifest);
  await run("sync", "-f", "--", manifest);

  // After an error, the container may still run, so its files stay as they are.
  const result =
    await (isGuest(server) ? tryGuest(server.vmid, observe) : tryInUnit(server, observe));
  await discardWrites(server, manifest);
  return result;
}

/** Begins a boot that no client can reach, in `unit`. It is killed when the unit `tether` ends. */
export async function bootWithoutNetwork(
  server: ServerBoot,
  { unit, tether, properties = [] }: Omit<ContainerSetup, "connect"> & { readonly tether: string },
): Promise<ServerRunner> {
  const bond = [`BindsTo=${tether}`, `After=${tether}`, "KillSignal=SIGKILL"];
  await bootContainer(server, {
    unit,
    properties: [...properties, ...bond, "PrivateNetwork=yes"],
    connect: (processes) => connectToNothing(server, processes),
  });
  return makeRunner(unit);
}

async function tryInUnit<Result>(
  server: ServerBoot,
  observe: (runInside: ServerRunner) => Promise<Result>,
): Promise<Result> {
  const unit = `pentad-trial-${server.name}.service`;
  const tether = `pentad-tether-${server.name}.service`;

  // The failed unit of an interrupted trial keeps both names.
  await outputOf(["systemctl", "reset-failed", "--", unit]);

  // The container is bound to a unit that ends with this process, however that ends.
  const awaitExit = ["tail", "--follow", "--sleep-interval=0.2", `--pid=${Deno.pid}`, "/dev/null"];
  await run("systemd-run", "--quiet", "--collect", `--unit=${tether}`, ...awaitExit);
  try {
    return await observe(await bootWithoutNetwork(server, { unit, tether }));
  } finally {
    // By their order, the tether stops only when the container has no process left.
    await run("systemctl", "stop", "--", tether);
    await outputOf(["systemctl", "reset-failed", "--", unit]);
  }
}

/** Lists everything but the directories, which each pass of the copy compares in full. */
async function listFiles({ root }: ServerBoot, list: string): Promise<void> {
  await run("find", `${root}/rootfs`, "-xdev", "!", "-type", "d", "-fprintf", list, "%i:%C@ %p\\0");
  await run("sort", "-z", "-o", list, "--", list);
}

/** Deletes or marks the files that the manifest lacks. find follows no link, so all are within the copy. */
async function discardWrites(server: ServerBoot, manifest: string): Promise<void> {
  const present = `${manifest}.present`;
  const changed = `${manifest}.changed`;
  const altered = `${manifest}.altered`;
  await listFiles(server, present);

  const large = new Set<string>();
  for await (
    const paths of readRecords("find", `${server.root}/rootfs`, "-xdev", ...LARGE_DATA, "-print0")
  ) {
    for (const path of paths) large.add(path);
  }

  for (const list of [changed, altered]) await Deno.writeTextFile(list, "");
  for await (const entries of readRecords("comm", "-z", "-13", "--", manifest, present)) {
    const paths = entries.map((entry) => entry.slice(entry.indexOf(" ") + 1));
    const lists = Map.groupBy(paths, (path) => large.has(path) ? altered : changed);
    for (const [list, each] of lists) {
      await Deno.writeFile(list, encodeRecords(each), { append: true });
    }
  }
  await run("xargs", "-0r", `--arg-file=${changed}`, "rm", "--");
  await run(
    "xargs",
    "-0r",
    `--arg-file=${altered}`,
    "touch",
    "-hm",
    `--date=@${ALTERED_TIME_S}`,
    "--",
  );

  // The journal of ext4 keeps the order of these deletions.
  await run("rm", "--", present, changed, altered, manifest);
  await run("sync", "-f", "--", server.root);
}
