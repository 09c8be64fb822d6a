/**
 * Starts user-mode kernels that were built for a newer Debian than this machine's. `README.md` says how
 * PENTAD_LAB_KERNEL chooses one for the labs.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { existsSync } from "node:fs";

const LOADER = "lib64/ld-linux-x86-64.so.2";

export interface LabKernel {
  readonly command: readonly string[];
  /** The directory that has a folder of modules for its release. */
  readonly modules: string;
}

export const INSTALLED_KERNEL: LabKernel = describeKernel(["linux.uml"], "");

/** Returns the kernel that PENTAD_LAB_KERNEL names; null if that is not set. */
export function provideChosenKernel(): LabKernel | null {
  const folder = Deno.env.get("PENTAD_LAB_KERNEL");
  if (!folder) return null;

  const root = Deno.realPathSync(folder);
  const linux = `${root}/linux`;
  if (!existsSync(linux)) {
    const draft = `${linux}.${Deno.pid}`;
    Deno.copyFileSync(`${root}/usr/bin/linux.uml`, draft);
    makeLoaderRelative(draft);
    Deno.renameSync(draft, linux);
  }
  return describeKernel([...commandWithLibraries(root, linux), "seccomp=on"], root);
}

function describeKernel(command: readonly string[], root: string): LabKernel {
  const modules = `${root}/usr/lib/uml/modules`;
  return { command: [...command, `LABMODULES=${modules}`], modules };
}

/** Returns the command that starts a kernel with the libc below `root`, if its loader is relative. */
export function commandWithLibraries(root: string, linux: string): string[] {
  const libraries = `LD_LIBRARY_PATH=${root}/usr/lib/x86_64-linux-gnu`;
  return ["setarch", "-R", "env", "-C", `${root}/usr`, libraries, linux];
}

/**
 * Lets a program find its loader below the working directory. The kernel needs a newer libc, and
 * miscounts its memory if it is started through that loader instead.
 */
export function makeLoaderRelative(program: string): void {
  const bytes = Buffer.from(Deno.readFileSync(program));
  bytes.write(`${LOADER}\0`, bytes.indexOf(`/${LOADER}`));
  Deno.writeFileSync(program, bytes);
}
