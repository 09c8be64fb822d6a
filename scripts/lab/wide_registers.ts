/**
 * Lets user-mode-linux 6.1 run on a processor with AMX. It keeps a process's registers in a buffer that
 * ends before the tiles, and this machine's kernel only accepts a whole set. So a preloaded library
 * pads each set with zeros, which stand for unused tiles.
 *
 * @module
 */
import { must } from "./shell.ts";

const SOURCE = `#define _GNU_SOURCE
#include <dlfcn.h>
#include <elf.h>
#include <linux/ptrace.h>
#include <string.h>
#include <sys/uio.h>

static long (*next)(int, int, void *, void *);
static char padded[1 << 16];

__attribute__((constructor)) static void find_next(void) { next = dlsym(RTLD_NEXT, "ptrace"); }

long ptrace(int request, int pid, void *kind, struct iovec *given) {
  if (request != PTRACE_SETREGSET || (int) (long) kind != NT_X86_XSTATE) return next(request, pid, kind, given);
  struct iovec whole = { memcpy(padded, given->iov_base, given->iov_len), sizeof padded };
  return next(request, pid, kind, &whole);
}
`;

export function hasWideRegisters(): boolean {
  return /\bamx_tile\b/.test(Deno.readTextFileSync("/proc/cpuinfo"));
}

/** Builds the library in `folder` if it is needed. Returns the words that precede the kernel's command. */
export async function preparePadding(folder: string): Promise<readonly string[]> {
  if (!hasWideRegisters()) return [];
  const path = `${folder}/wide_registers`;
  await Deno.writeTextFile(`${path}.c`, SOURCE);
  await must("gcc", "-O2", "-shared", "-fPIC", "-Wl,-z,now", "-o", `${path}.so`, `${path}.c`);
  return ["env", `LD_PRELOAD=${path}.so`];
}
