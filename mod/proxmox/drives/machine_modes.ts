/** Watches in which modes one machine on this host has opened its replicated hard disks. @module */
// deno-lint-ignore-file no-await-in-loop -- one program at a time
import type { Drive, GuestPlace } from "../../base/proxmox/drives.ts";
import type { VolumeLabels } from "../../base/volumes/labels.ts";
import { needsIoUring } from "../../ha/agents/vm/write_through.ts";
import { findCopyingFault, isCopying } from "../../host/linux/disk/copying_target.ts";
import { readProcFile, UNREAD } from "../../host/linux/process/proc_file.ts";
import { runBounded } from "../../host/linux/system/command.ts";
import type { DriveFault } from "../../node/view.ts";
import { QEMU_FOLDER } from "../guests/presence.ts";
import { findOpenDevices } from "./direct_io.ts";
import { isVolume } from "./rules.ts";
import {
  findSkippedFlush,
  findSlowMode,
  findUnsafeMode,
  hasWriteCache,
  type OpenDrive,
  usesThreads,
} from "./verdicts.ts";

export interface ModeFindings {
  readonly faults: readonly DriveFault[];
  readonly notes: readonly DriveFault[];
}

const NO_FINDINGS: ModeFindings = { faults: [], notes: [] };
const VERSION_BOUNDS = { limitMs: 20_000, bytesMax: 4096 };

/** An instance serves one version of the definition, which changes when a drive is attached or moved. */
export class MachineModes {
  findings: ModeFindings;
  readonly #guest: GuestPlace;
  readonly #disks: readonly Drive[];
  /** The process that had all disks open when it was judged. */
  #judgedPid: number | null = null;

  constructor(guest: GuestPlace, disks: readonly Drive[], former = NO_FINDINGS) {
    this.#guest = guest;
    this.#disks = disks;
    this.findings = former;
  }

  /** Reads only two small files if the process is the same as before. */
  async inspect(labels: VolumeLabels): Promise<void> {
    const guest = this.#guest;
    const pidFile = `${QEMU_FOLDER}/${guest.vmid}.pid`;
    const text = await readProcFile(pidFile);
    if (text === UNREAD) return;
    const pid = Number(text);
    const command = text === null ? null : await readProcFile(`/proc/${pid}/cmdline`);
    if (command === null) return void (this.findings = NO_FINDINGS);
    if (command === UNREAD || pid === this.#judgedPid) return;

    const devices = this.#disks.map(({ source }) => labels.findDevice(source) ?? source);
    const modes = await findOpenDevices(pidFile, devices);
    if (modes === null) return;
    const words = command.split("\0");
    const threaded = this.#disks.filter((drive) => usesThreads(words, drive));
    const version = threaded.length > 0 ? await readQemuVersion() : "";

    const open: OpenDrive[] = [];
    for (const [at, drive] of this.#disks.entries()) {
      const device = devices[at] ?? "";
      const isDirect = modes.get(device);
      if (isDirect === undefined) continue;
      const isCopied = isVolume(drive) && await isCopying(device);
      const kernelFault = isVolume(drive) && !isCopied ? await findCopyingFault() : null;
      const hasCache = hasWriteCache(words, drive);
      const lacksIoUring = threaded.includes(drive) && needsIoUring(version ?? "");
      open.push({ drive, isDirect, isCopied, kernelFault, hasWriteCache: hasCache, lacksIoUring });
    }

    this.findings = {
      faults: open.flatMap((each) =>
        findUnsafeMode(guest, each) ?? findSkippedFlush(guest, each) ?? []
      ),
      notes: open.flatMap((each) => findSlowMode(guest, each) ?? []),
    };
    if (open.length === this.#disks.length && version !== null) this.#judgedPid = pid;
  }
}

/** Asks the installed QEMU, because a stale PID may name any user's program. Null if that fails. */
function readQemuVersion(): Promise<string | null> {
  return runBounded(["kvm", "--version"], VERSION_BOUNDS).catch(() => null);
}
