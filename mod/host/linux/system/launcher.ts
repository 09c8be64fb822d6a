/**
 * What a program learns from the launcher script of the self-extracting executable
 * (`scripts/build/unpacking.ts`).
 *
 * @module
 */
import { ARENAS, EVENT_INTERVAL, V8_FLAGS } from "./runtime_flags.ts";

/**
 * Returns the path of the self-extracting executable; undefined if this program was started in
 * another way. Helper processes inherit the path with its links resolved, so that they get this
 * version even after a link has been changed to lead to another one.
 */
export function unpackedFrom(): string | undefined {
  const path = Deno.env.get("PENTAD_FILE");
  if (path === undefined) return undefined;
  try {
    const real = Deno.realPathSync(path);
    if (real !== path) Deno.env.set("PENTAD_FILE", real);
    return real;
  } catch {
    // The file has been removed, or this user may not see it.
    return path;
  }
}

/** Returns the command that runs `program` on this runtime, with the launcher's flags, if any. */
export function runtimeCommand(program: readonly string[]): readonly [string, ...string[]] {
  const flags = Deno.env.has("PENTAD_FILE") ? [`--v8-flags=${V8_FLAGS}`] : [];
  return [Deno.execPath(), "run", "-A", "--quiet", "--no-check", ...flags, ...program];
}

/**
 * Sets the launcher's variables in a linked executable, which has no launcher. Returns true if they
 * were missing: they take effect only when a program starts.
 */
export function addLauncherVariables(): boolean {
  if (Deno.env.has("DENO_TOKIO_EVENT_INTERVAL")) return false;
  Deno.env.set("DENO_TOKIO_EVENT_INTERVAL", `${EVENT_INTERVAL}`);
  Deno.env.set("MALLOC_ARENA_MAX", Deno.env.get("MALLOC_ARENA_MAX") ?? `${ARENAS}`);
  // This one tells `process/session.ts` to keep them all from services.
  Deno.env.set("PENTAD_FILE", Deno.execPath());
  return true;
}
