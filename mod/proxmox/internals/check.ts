/**
 * Probes all reliances against the installed Proxmox VE. Loading its modules takes a second or two,
 * so the result is kept until one of them changes.
 *
 * @module
 */
import { encodeText } from "../../base/codec/bytes.ts";
import { crc32 } from "../../base/codec/checksum.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import { isThere } from "../../host/linux/fs/files.ts";
import { writeDurably } from "../../host/linux/fs/off_thread.ts";
import { readableText } from "../../host/linux/fs/readable.ts";
import { resultOf } from "../../host/linux/system/command.ts";
import type { ProxmoxHostFault } from "../../node/view.ts";
import { PACKAGES_FILE, PERL_FOLDER, SIGNALS_FOLDER } from "../host/paths.ts";
import { quotePerl, renderProbes } from "./probes.ts";
import { CORE_MODULE, REMEDY } from "./refusal.ts";
import { type Reliance, RELIANCES } from "./reliances.ts";

const RESULT_FILE = `${SIGNALS_FOLDER}/reliances`;
const BOUNDS = { limitMs: 240_000, bytesMax: 1 << 20 };
const FAULT_LINE = /^Proxmox VE has changed.*/gm;

/** Returns a program that prints one line for each broken reliance. */
export function renderCheck(reliances: readonly Reliance[] = Object.values(RELIANCES)): string {
  const reports = reliances.map(({ consequence, probes }) => {
    const head = quotePerl(`Proxmox VE has changed, so ${consequence}: pentad expected `);
    return `if (my $expected = ${renderProbes(probes)}) { print ${head}, $expected, "\\n" }`;
  });
  return ["use PVE::API2::Qemu;", "use PVE::API2::LXC;", ...reports].join("\n");
}

/** Never rejects: a check that cannot run is a fault too. */
export async function findBrokenReliances(
  root: string,
  program = renderCheck(),
): Promise<readonly ProxmoxHostFault[]> {
  if (!isThere(`${root}${PERL_FOLDER}/${CORE_MODULE}`)) return [];
  try {
    const lines = (await runIfChanged(root, program)).match(FAULT_LINE) ?? [];
    return lines.map((what) => ({ what, fix: REMEDY }));
  } catch (error) {
    const what = `Proxmox VE's code cannot be checked: ${messageOf(error)}`;
    return [{
      what,
      fix: "complete its update with apt full-upgrade, then run pentad check as root",
    }];
  }
}

async function runIfChanged(root: string, program: string): Promise<string> {
  const modules = `${root}${PERL_FOLDER}`;
  const watched = [`${modules}/PVE`, `${root}${PACKAGES_FILE}`];
  const changes = await resultOf(["find", ...watched, "-printf", "%i %s %C@,"], BOUNDS);
  const stamp = `${crc32(encodeText(program + changes.out))}\n`;
  const kept = readableText(`${root}${RESULT_FILE}`);
  if (kept?.startsWith(stamp)) return kept;

  const { code, out, err } = await resultOf(["perl", "-I", modules, "-e", program], BOUNDS);
  if (code !== 0) throw new Error(err.split("\n", 1).join().slice(0, 200));
  // Without this file, the next check only takes longer.
  await writeDurably(`${root}${RESULT_FILE}`, stamp + out, 0o644).catch(() => {});
  return out;
}
