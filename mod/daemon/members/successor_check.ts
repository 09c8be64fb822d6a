/**
 * `pentad successor-check`: says why this host could not hold the copies of a dead member. A temporary
 * copy of the program runs it before the installation. It asks the code that will make the copies, and
 * changes no data.
 *
 * @module
 */
import type { DiskNeed, HostNeed } from "../../api/node/membership_node.ts";
import { isToBeMade } from "../../base/cluster/disk_place.ts";
import { isThinPath } from "../../base/cluster/scheduled_copy.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import { formatBytes } from "../../base/size.ts";
import { pathExists, statPath } from "../../host/linux/fs/off_thread.ts";
import { signatureOf } from "../copies/identity.ts";
import { run } from "../copies/programs.ts";
import { Subvolume } from "../copies/scheduled/subvolume.ts";
import { ThinVolume } from "../copies/scheduled/thin_volume.ts";
import type { ShellPrefix } from "../copies/scheduled/volume.ts";
import { loadModule } from "../copies/setup.ts";
import { bytesOf, planVolume, usableBytes } from "../copies/volumes.ts";
import {
  describeExposure,
  describeFitPlaces,
  type EncryptionFinding,
  PLAIN_COPY,
  whySectorsTooLarge,
} from "../../base/replication/storage_traits.ts";
import { inspectPlace } from "../copies/host/storage_report.ts";

/** Reads a list of needs, and prints a refusal or null for each. */
export async function runSuccessorCheck(): Promise<number> {
  const needs: readonly HostNeed[] = await new Response(Deno.stdin.readable).json();
  const refusals = [];
  for (const need of needs) refusals.push(await checkNeed(need, needs).then(() => null, messageOf));
  console.log(JSON.stringify(refusals));
  return 0;
}

/**
 * Throws unless the host can meet `need`, which is one of `all`. With `getsTools`, a later
 * step installs drbd-utils. `encryptedData` is the data directory of a database that must be encrypted.
 */
export async function checkNeed(
  need: HostNeed & { readonly getsTools?: boolean; readonly encryptedData?: string },
  all: readonly HostNeed[],
  shell: ShellPrefix = ["sh", "-c"],
): Promise<void> {
  if (need.kind === "witness" && !await pathExists(need.path)) {
    throw new Error(`mount the share that contains "${need.path}"`);
  }

  if (need.kind === "scheduled") {
    const Volume = isThinPath(need.path) ? ThinVolume : Subvolume;
    const volume = new Volume(need.name, { path: need.path, since: 0 }, shell);
    await volume.checkHost();
    if ((await volume.look()).data === "none") return;
    throw new Error(`"${need.path}" exists, and may hold data: delete or rename it`);
  }

  if (need.encryptedData !== undefined) {
    mustBeEncrypted(await inspectPlace(need.encryptedData), "mount an encrypted file system there");
  }

  if (need.kind !== "disk") return;
  const { name, address } = need;
  if (address !== null && !Deno.networkInterfaces().some((each) => each.address === address)) {
    throw new Error(`the disk is replicated over the address ${address}: assign it to that host`);
  }
  await checkPlace(need, all).catch((error) => {
    throw new Error(`${messageOf(error)}; --place ${name}=PLACE chooses another place`);
  });
  await checkTraits(need);
  await run("drbdadm", "--version").catch((error) => {
    if (!need.getsTools) throw new Error(`${messageOf(error)}: install the package drbd-utils`);
  });
  const lack = await loadModule();
  if (lack !== null) throw new Error(`${lack.what}; ${lack.remedy}`);
}

async function checkTraits(need: DiskNeed): Promise<void> {
  if (need.sector_bytes === undefined && !need.encrypted) return;
  const traits = await inspectPlace(need.place);
  const option = `--place ${need.name}=PLACE`;

  const why = whySectorsTooLarge(traits, need.sector_bytes);
  if (why !== null) {
    throw new Error(`${why}; choose ${describeFitPlaces(need.sector_bytes)}, with ${option}`);
  }
  if (need.encrypted) mustBeEncrypted(traits, `name an encrypted place with ${option}`);
}

function mustBeEncrypted(finding: EncryptionFinding, remedy: string): void {
  const exposure = describeExposure(finding);
  if (exposure === null) return;
  throw new Error(
    `the data is encrypted, but ${exposure}; ${remedy} (docs/reference/encryption.md); or accept that ` +
      `with --waive ${PLAIN_COPY}`,
  );
}

async function checkPlace({ name, place }: DiskNeed, all: readonly HostNeed[]): Promise<void> {
  const bytes = all.filter((each) => each.kind === "disk").filter((each) => each.place === place)
    .reduce((sum, each) => sum + each.bytes, 0);
  if (isToBeMade(place)) {
    return void await planVolume(name, place, { size: usableBytes(bytes), begun: "" });
  }

  if ((await statPath(place))?.isBlockDevice !== true) {
    throw new Error(`there is no device "${place}"`);
  }
  if (!(await signatureOf(place)).isBlank) {
    throw new Error(`"${place}" is not empty: if its data is not needed, run wipefs -a ${place}`);
  }
  if (await bytesOf(place) < bytes) {
    throw new Error(`"${place}" is smaller than ${formatBytes(bytes)}`);
  }
}
