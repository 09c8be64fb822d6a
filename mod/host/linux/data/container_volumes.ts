/**
 * Copies the volumes of a compose project between its engine and its store, which
 * `ha/agents/container/store.ts` describes. Each verb may be repeated, and none deletes a volume's data.
 *
 * @module
 */
import type { DataRequest, ProjectStore } from "../../../base/shell/data_verbs.ts";
import { NOTE, STORE } from "../../../base/shell/data_worker.ts";
import { isThere } from "../fs/files.ts";
import { openDirectory, type PathHandle } from "../fs/resolver.ts";
import { outputOf } from "../system/command.ts";
import { run } from "./programs.ts";
import { removeChild, removeTree } from "./remove_tree.ts";
import { measureTreeBytes, mustHaveRoom } from "./room.ts";
import { openDisk } from "./service_disk.ts";
import { mustHaveNoWriter } from "./set_aside.ts";
import { copyTree, removeStamp } from "./tree_copy.ts";
import { openWorkDirectory } from "./work_directory.ts";

/** A volume is copied to this name first, so that the store never has half of it. */
const INCOMING = "incoming";

/** Makes one pass into the store. The last one reads the originals, which the stop has set aside. */
export async function copyVolumes(request: DataRequest<"copy-volumes">): Promise<void> {
  const { engine, volumes, pass } = request;
  using store = await openStore(request);
  const originals = `${await findVolumesRoot(engine)}.before-pentad/${request.originals}`;
  if (pass === "last") await mustHaveNoWriter(originals);

  for (const { name, source } of volumes) {
    console.log(source);
    const path = pass === "last" ? `${originals}/${name}` : await findMountPoint(engine, source);
    using from = await openDirectory(path);
    using to = await store.openBelow(`volumes/${name}`, 0o755);
    await copyTree({ from, to, stamp: `${store.pinned}/copied/${name}`, pass });
  }
}

/** Copies the volumes that are new to the project. */
export async function adoptVolumes(request: DataRequest<"adopt-volumes">): Promise<void> {
  const { engine, names } = request;
  using store = await openStore(request);
  using volumes = await store.openBelow("volumes");
  for (const name of names) {
    if (isThere(volumes.at(name)) || await isBound(engine, name)) continue;
    await receiveVolume(store, name, await findMountPoint(engine, name));
    await Deno.rename(store.at(INCOMING), volumes.at(name));
  }
}

/** Copies the volumes that the administrator has recreated: they are not bound, and have the present data. */
export async function reclaimVolumes(request: DataRequest<"reclaim-volumes">): Promise<void> {
  const { engine, stamp } = request;
  using store = await openStore(request);
  using volumes = await store.openBelow("volumes");
  for (const { name, source } of request.volumes) {
    if (await isBound(engine, source)) continue;
    using replaced = await store.openBelow(`replaced/${stamp}`, 0o755);

    if (!isThere(replaced.at(name)) || !isThere(volumes.at(name))) {
      await receiveVolume(store, name, await findMountPoint(engine, source));
      if (isThere(volumes.at(name))) await Deno.rename(volumes.at(name), replaced.at(name));
      await Deno.rename(store.at(INCOMING), volumes.at(name));
      await run("sync", "-f", "--", store.pinned);
    }

    if (!isThere(replaced.at(name)) || Deno.readDirSync(replaced.at(name)).next().done) continue;
    const kept = `${replaced.path}/${name}`;
    console.error(`${NOTE}the volume ${name} was created anew; its former data is in ${kept}`);
  }
}

/** Makes one pass from the store to the engine's file system, and loads the missing images. */
export async function stageVolumes(request: DataRequest<"stage-volumes">): Promise<void> {
  const { engine, project, pass } = request;
  using store = await openStore(request);
  using volumes = await store.openBelow("volumes");
  const root = await findVolumesRoot(engine);
  const staged = locateStaged(root, project);
  if (!isThere(staged)) {
    const bytes = await measureTreeBytes(volumes);
    for (const place of [staged, root]) mustHaveRoom(place, bytes, "the data of the volumes");
  }
  if (pass === "last") await mustHaveNoWriter(volumes.path);

  using work = await openWorkDirectory(staged);
  using stamps = await work.openBelow(".copied", 0o700);
  for (const [name = ""] of readList(store, "volumes")) {
    console.log(name);
    using from = await volumes.openBelow(name);
    using to = await work.openBelow(name, 0o700);
    await copyTree({ from, to, stamp: stamps.at(name), pass });
  }

  for (const [tag = "", id = ""] of readList(store, "images")) {
    if (await hasImage(engine, tag) || await hasImage(engine, id)) continue;
    await callEngine(engine, "load", "--input", `${store.path}/images/${id}.tar`);
  }
  for (const list of ["images", "volumes"]) {
    await Deno.copyFile(`${store.pinned}/current/${list}`, work.at(`.${list}`));
  }
  await run("sync", "-f", "--", work.pinned);
}

/** Deletes what {@link stageVolumes} has written. */
export async function dropStagedVolumes({ engine, project }: ProjectStore): Promise<void> {
  await removeTree(locateStaged(await findVolumesRoot(engine), project));
}

async function openStore({ root }: ProjectStore): Promise<PathHandle> {
  using disk = await openDisk(root);
  for (const name of ["volumes", "copied"]) {
    Deno.mkdirSync(`${disk.at(STORE)}/${name}`, { recursive: true, mode: 0o700 });
  }
  return await disk.openBelow(STORE);
}

async function receiveVolume(store: PathHandle, name: string, path: string): Promise<void> {
  const stamp = `${store.pinned}/copied/${name}`;
  using from = await openDirectory(path);
  await removeChild(store, INCOMING);
  await removeStamp(stamp);
  mustHaveRoom(store.path, await measureTreeBytes(from), `the volume ${name}`);

  using to = await store.openBelow(INCOMING, 0o700);
  await copyTree({ from, to, stamp, pass: "last" });
}

/** Returns the words of each line in a list of the current revision. */
function readList(store: PathHandle, list: "images" | "volumes"): readonly string[][] {
  const lines = Deno.readTextFileSync(`${store.pinned}/current/${list}`).split("\n");
  return lines.filter((line) => line !== "").map((line) => line.split(" "));
}

function locateStaged(volumesRoot: string, project: string): string {
  return `${volumesRoot}.from-pentad/${project}`;
}

async function findVolumesRoot(engine: string): Promise<string> {
  const isPodman = (await callEngine(engine, "--version")).includes("podman");
  const format = isPodman ? "{{.Store.VolumePath}}" : "{{.DockerRootDir}}/volumes";
  return await callEngine(engine, "info", "--format", format);
}

function findMountPoint(engine: string, volume: string): Promise<string> {
  return callEngine(engine, "volume", "inspect", "--format", "{{.Mountpoint}}", volume);
}

async function isBound(engine: string, volume: string): Promise<boolean> {
  const format = '{{index .Options "device"}}';
  return await callEngine(engine, "volume", "inspect", "--format", format, volume) !== "";
}

function hasImage(engine: string, image: string): Promise<boolean> {
  return callEngine(engine, "image", "inspect", image).then(() => true, () => false);
}

/** Runs the engine with root's own settings, which it finds by a variable that a daemon lacks. */
async function callEngine(...command: readonly string[]): Promise<string> {
  const home = (await run("getent", "passwd", "root")).split(":")[5] ?? "/root";
  const { code, out, err } = await outputOf(command, { env: { HOME: home } });
  if (code !== 0) throw new Error(err.trim() || `${command[0]} exited with ${code}`);
  return out.trim();
}
