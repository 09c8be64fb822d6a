/**
 * What `deploy` does for a host without Proxmox VE, so that it ends up like one that has installed
 * the package and has joined over SSH. Neither step stops a deployment: the host is a useful member
 * without them, so a failure is reported with its remedy.
 *
 * @module
 */
import { decodeText } from "../../base/codec/bytes.ts";
import {
  adviseInstall,
  namePackages,
  OS_RELEASE,
  parseDistribution,
} from "../../base/platform/distribution.ts";
import { HOST_PACKAGES } from "../../base/platform/host_packages.ts";
import { messageOf } from "../../base/problem/message_of.ts";
import type { Ssh } from "../../host/linux/net/ssh.ts";
import { sleep } from "../../host/waiting.ts";
import { type Description, ownAddresses, readDescription } from "../../join/mod.ts";
import { linked, ownTrust, trust } from "./trust.ts";
import type { JoinWork } from "./work.ts";

const LOOK_MS = 200;
/** Time for a new member to mount the tree, through which sshd reads the members' keys. */
const MOUNT_MS = 15_000;
/** Prints those of its arguments that are no programs. */
const PRINT_MISSING =
  'PATH=$PATH:/usr/sbin:/sbin; for each; do command -v "$each" >/dev/null || echo "$each"; done';
const APT = [
  "env",
  "DEBIAN_FRONTEND=noninteractive",
  "apt-get",
  "-qq",
  "-o",
  "DPkg::Lock::Timeout=120",
];

export interface DeployStep {
  readonly name: string;
  readonly does: string;
  run(): Promise<string>;
}

/** Returns the steps that come before the installation, and those that come after the join. */
export function listPlainHostSteps(
  work: JoinWork,
): Readonly<Record<"before" | "after", readonly DeployStep[]>> {
  const packages = {
    name: "packages",
    does: "install the packages that pentad recommends, if the host lacks any",
    run: () => installHostPackages(work.ssh),
  };
  const keys = {
    name: "trust",
    does: "let root on each member log in to the others over SSH",
    run: () =>
      exchangeKeys(work).catch((error) =>
        `the SSH keys were NOT exchanged (${messageOf(error)}); ` +
        "run pentad join trust --members on both hosts"
      ),
  };
  return { before: [packages], after: [keys] };
}

/** Installs what the other host lacks, and says what is now the case. */
export async function installHostPackages(ssh: Pick<Ssh, "run">): Promise<string> {
  const missing = await findMissingPackages(ssh);
  if (missing.length === 0) return "it has all the packages that pentad needs";

  const release = await ssh.run(["cat", OS_RELEASE]);
  const distribution = parseDistribution(decodeText(release.stdout) ?? "");
  let why = "";
  if (distribution.manager === "apt-get") {
    // If one repository is unreachable, the others may still have the packages.
    await ssh.run([...APT, "update"]);
    // Without its recommendations, drbd-utils brings no mail server along.
    const install = [...APT, "install", "--no-install-recommends", "--no-remove"];
    const { stderr } = await ssh.run([...install, ...namePackages(distribution, missing)]);
    why = ` (${stderr.trim().split("\n").at(-1)})`;
  }

  const left = await findMissingPackages(ssh);
  if (left.length === 0) return `installed ${missing.join(", ")}`;
  return `it still LACKS ${left.join(", ")}${why}; before you protect a service, ` +
    `${adviseInstall(distribution, left)} there`;
}

/** Looks for the programs, because an administrator may have built one, as is common with DRBD. */
async function findMissingPackages(ssh: Pick<Ssh, "run">): Promise<string[]> {
  const programs = Object.values(HOST_PACKAGES);
  const { stdout } = await ssh.run(["sh", "-c", PRINT_MISSING, "sh", ...programs]);
  const absent = (decodeText(stdout) ?? "").split("\n");
  return Object.entries(HOST_PACKAGES).filter(([, program]) => absent.includes(program))
    .map(([name]) => name);
}

async function exchangeKeys(work: JoinWork): Promise<string> {
  const { cli, ssh, order } = work;
  const here = await cli.client.get<Description>("/v1/join/describe");
  await trust(cli, await ownTrust(cli.home, here.node, ownAddresses(here)));
  const left = await linked(cli.home, here.mount);

  if (here.mount !== null) await awaitMount(work);
  const { code, stderr } = await ssh.run([...order.remotePentad, "join", "trust", "--members"]);
  const notes = stderr.trim().split("\n");
  if (code !== 0) throw new Error(notes.slice(0, 2).map((line) => line.trim()).join(": "));

  // The last note there says that the keys were shared, and the others what could not be done.
  const faults = [...left, ...notes.slice(0, -1).map((note) => `on the other host, ${note}`)];
  return faults.length === 0
    ? "root on each of the two hosts can log in to the other"
    : faults.join("; ");
}

async function awaitMount(work: JoinWork): Promise<void> {
  for (const end = performance.now() + MOUNT_MS; performance.now() < end;) {
    if (readDescription(await work.far(["join", "describe"]))?.mount !== null) return;
    await sleep(LOOK_MS);
  }
}
