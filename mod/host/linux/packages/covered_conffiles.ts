/**
 * An update beside a service changes the conffiles on its disk, and misses the host's own, which that
 * disk covers. Once the host is the standby, dpkg would take those for edited ones and ask about them,
 * so unattended-upgrades would hold the package back for ever.
 *
 * @module
 */
import { isWithin } from "../../../base/requirements/places.ts";
import type { ReplicatedFiles } from "../../../base/updates/service_packages.ts";
import { attempt } from "../footprint/files.ts";
import { wasShipped } from "./former_sums.ts";
import { readCoveredFile, replaceCoveredFile } from "./host_copies.ts";
import { type PackagedFile, readContent, sumContent } from "./packaged_files.ts";

/** Gives each covered conffile the installed version, unless somebody has edited it. */
export async function updateCoveredConffiles(
  service: ReplicatedFiles,
  files: readonly PackagedFile[],
): Promise<void> {
  for (const { path, sum } of files.filter(({ isConffile }) => isConffile)) {
    const directory = service.directories.find((each) => isWithin(path, each)) ?? "/";
    const coveredSum = sumContent(readCoveredFile(directory, path));
    if (coveredSum === null || coveredSum === sum) continue;

    const installed = await readContent(path);
    if (installed === null || sumContent(installed) !== sum) continue;
    if (!await wasShipped(service, path, coveredSum)) continue;
    // On a full or read-only root, the next search tries again.
    attempt(() => replaceCoveredFile(directory, path, installed));
  }
}
