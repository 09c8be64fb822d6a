/** The directory and the control group that contain everything of one run. @module */
import { readableText } from "../../../mod/host/linux/fs/readable.ts";

const LOOK_MS = 20;
/** The exit code of a shell's command that SIGINT has ended. */
const INTERRUPTED = 130;

/** Where cgroup2 is mounted; null if it is not. */
export function cgroupMount(): string | null {
  return /^\S+ (\S+) cgroup2 /m.exec(Deno.readTextFileSync("/proc/self/mounts"))?.[1] ?? null;
}

/** A directory and a control group, which are removed with all that is in them. */
export class Rig implements Disposable {
  readonly folder: string;
  readonly group: string;
  /** What a signal must close besides, because it has directories and control groups of its own. */
  readonly outside = new Set<{ close(): Promise<void> }>();

  private constructor(folder: string, group: string) {
    this.folder = folder;
    this.group = group;
    Deno.mkdirSync(group);
  }

  /** Creates the rig of a run. A signal that ends this process removes it first. */
  static open(): Rig {
    const folder = Deno.makeTempDirSync({ prefix: "pentad-outage-" });
    // PostgreSQL and Pacemaker have users of their own.
    Deno.chmodSync(folder, 0o755);
    const rig = new Rig(folder, `${cgroupMount()}/${folder.split("/").at(-1)}`);
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
      Deno.addSignalListener(signal, async () => {
        await Promise.allSettled([...rig.outside].map((each) => each.close()));
        rig[Symbol.dispose]();
        Deno.exit(INTERRUPTED);
      });
    }
    return rig;
  }

  /** Creates a rig inside this one. */
  part(name: string): Rig {
    Deno.mkdirSync(`${this.folder}/${name}`, { mode: 0o755 });
    return new Rig(`${this.folder}/${name}`, `${this.group}/${name}`);
  }

  /** Kills all processes at once, faster than they can fork. */
  kill(): void {
    Deno.writeTextFileSync(`${this.group}/cgroup.kill`, "1");
  }

  get isPopulated(): boolean {
    return readableText(`${this.group}/cgroup.events`)?.includes("populated 1") ?? false;
  }

  /** Blocks, so that nothing new starts meanwhile. */
  [Symbol.dispose](): void {
    do {
      this.kill();
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, LOOK_MS);
    } while (this.isPopulated || !removeGroup(this.group));
    Deno.removeSync(this.folder, { recursive: true });
  }
}

/** Removes a control group with its subgroups. Returns false if a process is still in one. */
function removeGroup(group: string): boolean {
  const args = [group, "-depth", "-type", "d", "-delete"];
  return new Deno.Command("find", { args }).outputSync().success;
}
