/**
 * Boots a server's files with systemd-nspawn, in a transient unit of the host. The files are
 * untrusted, and must boot on a machine again, so pentad neither reads nor edits them. What a
 * container needs beyond them goes into its own /run.
 *
 * @module
 */
import {
  enterCommand,
  type ServerBoot,
  type ServerStart,
  serverUnit,
  TRANSIENT_UNITS,
} from "../../../../base/server/boot.ts";
import { type Allowance, planAllowance } from "../../../../base/server/limits.ts";
import { listRuntimeFiles } from "../../../../base/server/runtime_files.ts";
import { renderPreInit, SHARED } from "../../../../base/server/startup.ts";
import { run } from "../../data/programs.ts";
import { folderOf, isThere } from "../../fs/files.ts";
import { nullIfAbsent } from "../../fs/off_thread.ts";
import { readableText, readableValue } from "../../fs/readable.ts";
import { exemptFromNeedrestart } from "../../jobs/needrestart.ts";
import { listTasks } from "../../process/cgroup.ts";
import { type BoundedResult, outputOf, resultOf } from "../../system/command.ts";
import { loadTraits } from "../source/traits.ts";
import { raiseSharedLimits, separateProfiles } from "./host_kernel.ts";
import { assignStaticAddress, connectServer } from "./network.ts";

/**
 * The server has this many user IDs, which begin at the same number on the host. That is just above
 * the IDs that directory services hand out, so both sides can use all of those.
 */
export const ID_COUNT = 0x7800_0000;
export const COMMAND_BOUNDS = { limitMs: 60_000, bytesMax: 4 * 1024 ** 2 };

/** This file on the disk exists while the server's files may contain the writes of a trial boot. */
export const TRIAL_MANIFEST = "trial-manifest";

const UNIT_PROPERTIES = [
  "Type=notify",
  "Slice=machine.slice",
  "Delegate=yes",
  "KillMode=mixed",
  "OOMPolicy=continue",
  // pentad stops it, with its own time limit, also when the host shuts down.
  "DefaultDependencies=no",
  "IgnoreOnIsolate=yes",
  "TimeoutStopSec=infinity",
  // A killed systemd-nspawn would leave a mount behind that prevents its next start.
  "PrivateMounts=yes",
  // The server's files may include device nodes.
  "DevicePolicy=closed",
  "DeviceAllow=char-pts rw",
  "DeviceAllow=/dev/net/tun rwm",
  "DeviceAllow=/dev/fuse rwm",
  "Environment=SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 SYSTEMD_NSPAWN_TMPFS_TMP=0 TERM=dumb",
];

const NSPAWN_OPTIONS = [
  "--quiet",
  "--keep-unit",
  "--register=no",
  "--settings=no",
  "--console=read-only",
  "--kill-signal=SIGRTMIN+4",
  "--private-network",
  "--link-journal=no",
  "--resolv-conf=off",
  "--timezone=off",
  "--capability=CAP_IPC_LOCK",
  // A nested container needs these calls.
  "--system-call-filter=@keyring @pkey bpf",
];

const USER_NAMESPACE = [
  `--private-users=${ID_COUNT}:${ID_COUNT}`,
  "--private-users-ownership=map",
  // A time server asks for this capability. Only its holder in the host's namespace can set the clock.
  "--capability=CAP_SYS_TIME",
  // These too give no power over the host. A program or a nested container that lists one would
  // not even start without it. The system calls that come with them stay closed.
  "--capability=CAP_SYS_MODULE,CAP_SYS_RAWIO,CAP_SYS_PACCT,CAP_SYSLOG,CAP_AUDIT_READ",
  "--capability=CAP_WAKE_ALARM,CAP_BLOCK_SUSPEND,CAP_PERFMON,CAP_BPF,CAP_CHECKPOINT_RESTORE",
  "--system-call-filter=~@module @raw-io acct syslog",
  // A nested container may mount sysfs only where a whole one is visible.
  "--bind=/sys:/run/host/sysfs:norbind",
];

/** Runs a command as root of a server. Its output is untrusted. */
export type ServerRunner = (command: readonly string[]) => Promise<BoundedResult>;

/** The host's IDs of a container's first process, and of its systemd-nspawn. */
export interface ContainerProcesses {
  readonly init: number;
  readonly supervisor: number;
}

/** How a container differs between a real boot and a trial. */
export interface ContainerSetup {
  readonly unit: string;
  readonly properties?: readonly string[];
  /** Gives it its interface. */
  readonly connect: (processes: ContainerProcesses) => Promise<void>;
}

/** Begins a server's boot, and returns its supervisor's ID. The caller cleans up after a failure. */
export async function startServer(server: ServerStart): Promise<number> {
  mustHaveNoTrialWrites(server);
  const supervisor = await bootContainer(server, {
    unit: serverUnit(server.name),
    connect: ({ init }) => connectServer(server, init),
  });

  // A full or read-only /etc must not fail a takeover.
  const rule = "$nrconf{override_rc}{qr(^pentad-server-)} = 0;\n";
  await exemptFromNeedrestart("pentad-servers", rule).catch(() => {});
  return supervisor;
}

/** Begins a container's boot, and returns its supervisor's ID. */
export async function bootContainer(server: ServerBoot, setup: ContainerSetup): Promise<number> {
  const folder = `/run/${setup.unit}`;
  // A failed run keeps the unit's name.
  const isLoaded = isThere(`${TRANSIENT_UNITS}/${setup.unit}`);
  if (isLoaded) await outputOf(["systemctl", "reset-failed", "--", setup.unit]);
  const allowance = planAllowance(await raiseSharedLimits());
  await writeSharedFiles(server, folder, allowance);

  const processes = await launchContainer(server, setup, allowance);
  await setup.connect(processes);
  await assignStaticAddress(server, processes.init);
  await Deno.writeTextFile(`${folder}/connected`, "");
  return processes.supervisor;
}

async function writeSharedFiles(
  server: ServerBoot,
  folder: string,
  allowance: Allowance,
): Promise<void> {
  const traits = await loadTraits({ root: server.root, boot: server });
  await Deno.remove(folder, { recursive: true }).catch(nullIfAbsent);

  // The server's root is not the host's, so everyone must be able to read them.
  const umask = Deno.umask(0o022);
  try {
    for (const [name, text] of listRuntimeFiles(server, traits)) {
      const path = `${folder}/systemd/${name}`;
      Deno.mkdirSync(folderOf(path), { recursive: true });
      Deno.writeTextFileSync(path, text);
    }
    Deno.writeTextFileSync(`${folder}/pre-init`, renderPreInit(server, traits, allowance));
  } finally {
    Deno.umask(umask);
  }
}

async function launchContainer(
  { name, root, isPrivileged }: ServerBoot,
  { unit, properties = [] }: ContainerSetup,
  allowance: Allowance,
): Promise<ContainerProcesses> {
  if (!isThere(`${root}/rootfs`)) {
    throw new Error(`${root}/rootfs is missing; mount its disk first`);
  }
  // On the disk, the server's setuid programs belong to the host's root.
  await Deno.chmod(root, 0o700);

  const confinement = [...allowance.properties, ...await separateProfiles()];
  const settings = [...UNIT_PROPERTIES, ...confinement, `RuntimeDirectory=${unit}`, ...properties];
  const { code, err } = await outputOf([
    ...["systemd-run", "--quiet", `--unit=${unit}`, `--description=Server ${name}, run by pentad`],
    ...settings.map((each) => `--property=${each}`),
    ...["systemd-nspawn", ...NSPAWN_OPTIONS, `--directory=${root}/rootfs`],
    ...allowance.rlimits.map((limit) => `--rlimit=RLIMIT_${limit}`),
    ...isPrivileged ? [] : USER_NAMESPACE,
    // Before version 257, systemd-nspawn does not create this device.
    ...isThere("/dev/fuse") ? ["--bind=/dev/fuse"] : [],
    `--machine=${name.replace(/[^a-z0-9]/gi, "") || "server"}`,
    `--bind-ro=/run/${unit}:${SHARED}`,
    ...["/bin/sh", `${SHARED}/pre-init`],
  ]);

  const processes = code === 0 ? await findProcesses(unit) : null;
  if (processes !== null) return processes;
  throw new Error(`it does not boot: ${await quoteUnit(unit) || err.trim().split("\n")[0]}`);
}

/** Returns how to run commands in a server; null if it does not run on this host. */
export async function findRunningServer(name: string): Promise<ServerRunner | null> {
  const unit = serverUnit(name);
  return await findProcesses(unit) === null ? null : makeRunner(unit);
}

/** Returns how to run commands in the container of a unit. */
export function makeRunner(unit: string): ServerRunner {
  return (command) => resultOf(enterCommand(unit, command), COMMAND_BOUNDS);
}

/** Returns the output of a command in a server; throws its complaint if it fails. */
export async function readOutput(run: ServerRunner, command: readonly string[]): Promise<string> {
  const { code, out, err } = await run(command);
  if (code !== 0) throw new Error(err.trim() || `${command[0]} exited with ${code}`);
  return out;
}

/** Throws if a trial boot was interrupted. After a power cut, nothing shows what it has written. */
export function mustHaveNoTrialWrites({ root }: Pick<ServerBoot, "root">): void {
  if (!isThere(`${root}/${TRIAL_MANIFEST}`)) return;
  throw new Error("An interrupted trial boot has altered the copy; run pentad protect again");
}

async function findProcesses(unit: string): Promise<ContainerProcesses | null> {
  const supervisor = readSupervisor(unit) ?? Number(await showProperty(unit, "MainPID"));
  const init = parseInt(readableText(`/proc/${supervisor}/task/${supervisor}/children`) ?? "");
  return init > 0 ? { init, supervisor } : null;
}

/** Returns the ID of systemd-nspawn, unless a command that has entered the server shares its group. */
function readSupervisor(unit: string): number | null {
  const group = `/sys/fs/cgroup/machine.slice/${unit}/supervisor`;
  const [pid, ...others] = listTasks(group, "procs");
  const isAlone = pid !== undefined && others.length === 0;
  return isAlone && readableValue(`/proc/${pid}/comm`) === "systemd-nspawn" ? pid : null;
}

/** Returns the last lines that the unit's present run has printed. */
async function quoteUnit(unit: string): Promise<string> {
  const match = `_SYSTEMD_INVOCATION_ID=${await showProperty(unit, "InvocationID")}`;
  await outputOf(["journalctl", "--sync"]);
  const { out } = await outputOf(["journalctl", "--quiet", "--output=cat", "--lines=3", match]);
  return out.trim().replace(/\s*\n/g, "; ");
}

async function showProperty(unit: string, property: string): Promise<string> {
  return (await run("systemctl", "show", "--value", `--property=${property}`, "--", unit)).trim();
}
