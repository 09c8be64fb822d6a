/**
 * dpkg knows only the checksum that a conffile has in the installed version. A file with that of an
 * earlier version is certainly unedited, so pentad notes each one that it sees, and also consults the
 * daily backups of dpkg's status.
 *
 * @module
 */
import fs from "node:fs";
import type { ReplicatedFiles } from "../../../base/updates/service_packages.ts";
import { attempt, readText } from "../footprint/files.ts";
import { outputOf } from "../system/command.ts";
import type { PackagedFile } from "./packaged_files.ts";

const DPKG_BACKUPS = "/var/backups";
const LINES_MAX = 3000;

/** Notes the present checksums of these conffiles. A full disk only costs that evidence. */
export function noteConffileSums(service: ReplicatedFiles, files: readonly PackagedFile[]): void {
  const ledger = locateLedger(service);
  const known = new Set(readText(ledger).split("\n"));
  const lines = files.filter(({ isConffile }) => isConffile).map(({ path, sum }) =>
    ` ${path} ${sum}`
  );
  if (lines.every((line) => known.has(line))) return;

  const text = [...new Set([...lines, ...known])].slice(0, LINES_MAX).join("\n");
  attempt(() => Deno.writeTextFileSync(ledger, text, { mode: 0o600 }));
}

/** Returns true if some version of its package is known to have shipped the file with this checksum. */
export async function wasShipped(
  service: ReplicatedFiles,
  path: string,
  sum: string | null,
): Promise<boolean> {
  const backups = (attempt(() => fs.readdirSync(DPKG_BACKUPS)) ?? [])
    .filter((name) => name.startsWith("dpkg.status.")).map((name) => `${DPKG_BACKUPS}/${name}`);
  const { out } = await outputOf([
    "zgrep",
    "-hxF",
    ` ${path} ${sum}`,
    locateLedger(service),
    ...backups,
  ]);
  return out !== "";
}

/** Only root can write to either directory. */
function locateLedger({ root, backups }: ReplicatedFiles): string {
  return `${root ?? backups}/.conffile-sums`;
}
