/**
 * Gives a service the files and the script run of the updates that it has missed. A reinstallation
 * would not do: dpkg keeps an outdated conffile, and tells the script that no version has changed.
 *
 * @module
 */
import { stripFileName } from "../../../base/requirements/places.ts";
import type { ReplicatedFiles } from "../../../base/updates/service_packages.ts";
import { removeTree } from "../data/remove_tree.ts";
import { readText } from "../footprint/files.ts";
import { replaceFile } from "../fs/off_thread.ts";
import { openDirectory } from "../fs/resolver.ts";
import { commandOf, outputOf } from "../system/command.ts";
import {
  readContent,
  REVERTED_FOLDER,
  type ShippingPackage,
  writeContent,
} from "./packaged_files.ts";
import {
  findLastContact,
  findSkippedUpdates,
  type FoundSkip,
  locateScriptDebt,
} from "./skipped_updates.ts";

/** An upgrade so soon after the last contact is taken for this host's copy of that same update. */
const SAME_UPDATE_MS = 24 * 3_600_000;

/** Applies the skipped updates of a service that runs here. It may be interrupted and repeated. */
export async function repairSkippedUpdates(service: ReplicatedFiles): Promise<void> {
  const { root, missed } = service;
  const skips = await findSkippedUpdates(service);
  const formers = new Map<ShippingPackage, string>();
  for (const { name, shipping } of skips.filter(({ lacksScript }) => lacksScript)) {
    // The new files destroy the evidence, so what the script needs is stored first.
    const debt = root === null ? null : locateScriptDebt(root, name);
    const former = (debt && readText(debt)) || missed?.[name] || await findFormerVersion(shipping);
    if (debt !== null) await replaceFile(debt, former);
    formers.set(shipping, former);
  }

  for (const skip of skips) await replaceOutdatedFiles(skip);
  for (const [shipping, former] of formers) {
    await configure(shipping, former);
    if (root !== null) await Deno.remove(locateScriptDebt(root, shipping.name));
  }
  if (root !== null) await removeTree(`${root}/${REVERTED_FOLDER}`);
}

async function replaceOutdatedFiles(skip: FoundSkip): Promise<void> {
  const { conffiles, files } = skip.shipping;
  for (const path of skip.paths) {
    const replacement = await skip.readReplacement(path);
    if (replacement === null) throw new Error(`the new version of ${path} has vanished`);

    // As under dpkg, a conffile keeps its owner and mode. No `include *` finds its hidden backup.
    const old = conffiles.has(path) ? await readContent(path) : null;
    if (old !== null) await writeContent(path.replace(/[^/]+$/, ".$&.dpkg-old"), old);
    const info = { ...(old ?? replacement).info, mtime: replacement.info.mtime };
    await writeContent(path, { bytes: replacement.bytes, info });
  }

  for (const path of new Set(files.map((file) => stripFileName(file.path)))) {
    using directory = await openDirectory(path).catch(() => null);
    if (directory !== null) await Deno.utime(directory.pinned, new Date(), new Date());
  }
}

/** Returns the version that the data has last met, as far as dpkg's logs still show it. */
async function findFormerVersion(shipping: ShippingPackage): Promise<string> {
  const logs = [...Deno.readDirSync("/var/log")].filter(({ name }) => name.startsWith("dpkg.log"))
    .map(({ name }) => `/var/log/${name}`);
  const { out } = await outputOf(["zgrep", "-hF", ` upgrade ${shipping.name}:`, ...logs]);
  const upgrades = out.split("\n").sort().flatMap((line) => {
    const [day, time, , , from, to] = line.split(" ");
    return from === to ? [] : [{ at: Date.parse(`${day}T${time}`), from }];
  });

  const since = findLastContact(shipping) + SAME_UPDATE_MS;
  return (upgrades.find(({ at }) => at > since) ?? upgrades.at(-1))?.from ?? shipping.version;
}

/** Runs a package's `postinst` as dpkg does after an upgrade from the version `former`. */
async function configure({ name, control }: ShippingPackage, former: string): Promise<void> {
  const architecture = await outputOf(["dpkg-query", "-Wf", "${Architecture}\n", name]);
  const env = {
    DEBIAN_FRONTEND: "noninteractive",
    DPKG_ADMINDIR: "/var/lib/dpkg",
    DPKG_ROOT: "",
    DPKG_MAINTSCRIPT_ARCH: architecture.out.split("\n")[0] ?? "",
    DPKG_MAINTSCRIPT_NAME: "postinst",
    DPKG_MAINTSCRIPT_PACKAGE: name,
    UCF_FORCE_CONFFOLD: "1",
  };
  Deno.umask(0o022);
  const script = commandOf([`${control}.postinst`, "configure", former], { env, stdin: "null" });
  const { code } = await script.spawn().status;
  if (code !== 0) throw new Error(`the postinst of ${name} has exited with ${code}`);
}
