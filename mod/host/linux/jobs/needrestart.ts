/** Keeps needrestart away from units that must not be restarted behind pentad's back. @module */
import { makeFolder, pathExists, writeDurably } from "../fs/off_thread.ts";

const FOLDER = "/etc/needrestart/conf.d";

/** Writes a rule even without needrestart, which may be installed later. An administrator's edit stays. */
export async function exemptFromNeedrestart(name: string, rule: string): Promise<void> {
  const path = `${FOLDER}/${name}.conf`;
  if (await pathExists(path)) return;
  await makeFolder(FOLDER, 0o755);
  await writeDurably(path, rule, 0o644);
}
