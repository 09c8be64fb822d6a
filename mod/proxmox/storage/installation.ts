/** Keeps the storage plugin on this host, and the host's LVM away from the volumes. @module */
import { messageOf } from "../../base/problem/message_of.ts";
import { folderOf } from "../../host/linux/fs/files.ts";
import {
  makeFolder,
  offThread,
  pathExists,
  readSmallText,
  writeDurably,
} from "../../host/linux/fs/off_thread.ts";
import { runPaths } from "../../host/linux/process/run_directory.ts";
import { resultOf } from "../../host/linux/system/command.ts";
import { every } from "../../host/linux/system/periodic.ts";
import { PLUGIN_FILE } from "../host/paths.ts";
import { renderPlugin } from "./plugin.ts";

const BASE_PLUGIN = "/usr/share/perl5/PVE/Storage/Plugin.pm";
const LVM_SETTINGS = "/etc/lvm/lvm.conf";
/** These load the plugins only when they start. */
const DAEMONS = ["pvedaemon", "pveproxy", "pvestatd", "pvescheduler"];
/**
 * A second SIGHUP kills such a daemon while it restarts, and systemd may repeat a reload.
 * So each gets the signal directly.
 */
const RELOAD = `for unit in ${DAEMONS.join(" ")}; do
  [ "$(systemctl is-active $unit)" != active ] || systemctl kill --kill-who=main --signal=HUP $unit
done`;
const BOUNDS = { limitMs: 60_000, bytesMax: 1000 };
const REJECTION = '"r|^/dev/drbd|"';

/** An update of Proxmox VE may replace either file. */
const AGAIN_MS = 60_000;

/** Returns the function that ends the upkeep. */
export function keepInstalled(
  { socket, run }: { readonly socket: string; readonly run: string },
  say: (text: string) => void,
): () => void {
  const text = renderPlugin(socket, runPaths(run).gates);
  let lastFault = "";
  let isBusy = false;
  const install = async () => {
    if (isBusy) return;
    isBusy = true;
    try {
      if (!await pathExists(BASE_PLUGIN)) return;
      await hideDrbdFromLvm();
      if (await installPlugin(text)) await resultOf(["sh", "-c", RELOAD], BOUNDS);
    } catch (error) {
      if (messageOf(error) !== lastFault) {
        say(`cannot install the storage plugin: ${messageOf(error)}`);
      }
      lastFault = messageOf(error);
    } finally {
      isBusy = false;
    }
  };
  install();
  return every(AGAIN_MS, install);
}

/** Returns false if it was up to date. */
async function installPlugin(text: string): Promise<boolean> {
  if (await readSmallText(PLUGIN_FILE) === text) return false;
  await makeFolder(folderOf(PLUGIN_FILE));
  // pveproxy does not run as root.
  await offThread(folderOf(PLUGIN_FILE), (path) => Deno.chmod(path, 0o755));
  await writeReadable(PLUGIN_FILE, text);
  return true;
}

/** Otherwise pvestatd hangs on a disk that waits for a majority, and activates guests' groups. */
async function hideDrbdFromLvm(): Promise<void> {
  const before = await readSmallText(LVM_SETTINGS);
  if (before === null) return;
  const after = addRejection(before);
  if (after !== before) await writeReadable(LVM_SETTINGS, after);
}

/** Returns lvm.conf(5) with a filter that rejects DRBD's devices, unless its filter mentions them. */
export function addRejection(text: string): string {
  const filter = /^([ \t]*global_filter\s*=\s*)(?:\[((?:"[^"]*"|[^"\]])*)\]|("[^"]*"))/gm;
  if (text.search(filter) < 0) return `${text}\ndevices {\n\tglobal_filter = [${REJECTION}]\n}\n`;
  return text.replace(filter, (whole: string, head: string, list?: string, single = "") => {
    const rest = list ?? single;
    if (rest.includes("drbd")) return whole;
    return `${head}[${REJECTION}${rest.includes('"') ? "," : ""}${rest}]`;
  });
}

async function writeReadable(path: string, text: string): Promise<void> {
  await writeDurably(path, text, 0o644);
  await offThread(path, () => Deno.chmod(path, 0o644));
}
