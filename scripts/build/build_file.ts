/** Builds the single executable for tests and benchmarks. @module */

const ROOT = new URL("../..", import.meta.url).pathname.replace(/\/$/, "");

/**
 * Environment variable that names an executable built from this tree with {@link UNPACKING}. Many
 * tests need one, so it is built only once.
 */
export const BUILT_VARIABLE = "PENTAD_BUILT";
/**
 * Flags that build the self-extracting executable. It can be built even where linking does not
 * work.
 */
export const UNPACKING: readonly string[] = ["--unpacking"];

/**
 * Builds the executable `file` from the source tree at `root`, and returns its path. Throws an
 * Error with the build's output.
 */
export async function buildFile(
  file: string,
  { root = ROOT, flags = [], env = {} }: {
    readonly root?: string;
    readonly flags?: readonly string[];
    readonly env?: Readonly<Record<string, string>>;
  } = {},
): Promise<string> {
  const built = Deno.env.get(BUILT_VARIABLE);
  if (built !== undefined && root === ROOT && flags === UNPACKING) {
    await Deno.mkdir(file.slice(0, file.lastIndexOf("/")), { recursive: true });
    await Deno.copyFile(built, file);
    return file;
  }
  const script = ["run", "-A", "--no-check", `${root}/scripts/build.ts`];
  const { success, stderr } = await new Deno.Command(Deno.execPath(), {
    args: [...script, ...flags, "--output", file],
    env,
  }).output();
  if (!success) throw new Error(new TextDecoder().decode(stderr));
  return file;
}
