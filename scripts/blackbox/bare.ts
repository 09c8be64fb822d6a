/**
 * A bare host that has nothing but the single executable: namespaces of the real host with no
 * network but loopback, no runtimes in PATH, an empty home and a read-only working directory.
 * Everything that is started there is killed when the bare host shuts down.
 *
 * @module
 */

/** Programs that a bare host does not have. */
const RUNTIMES = ["deno", "node", "nodejs", "npm", "npx", "bun"];
/**
 * The default PATH of a login (login.defs(5)), and the directories for runtimes installed by hand.
 */
const PATHS = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];

/**
 * The shell script of the first process on the bare host. It sets the host up, runs the tests, and
 * reaps orphaned processes. $1 is the bare host's directory, $2 the runtime that runs the tests,
 * the rest are the runtime's arguments.
 */
const SCRIPT = `set -eu
here="$1" runtime="$2"; shift 2
ip link set lo up
mount -t tmpfs -o mode=755 tmpfs /var/cache
mkdir -p /run/netns && mount -t tmpfs tmpfs /run/netns
mkdir -p "$here/home" "$here/read-only" "$here/runtime"
mount -t tmpfs -o ro tmpfs "$here/read-only"
: > "$here/runtime/deno"
mount --bind "$runtime" "$here/runtime/deno"
for folder in ${PATHS.join(" ")}; do
  for name in ${RUNTIMES.join(" ")}; do
    [ ! -e "$folder/$name" ] || mount --bind /dev/null "$folder/$name"
  done
done
cd "$here/read-only"
if "$here/runtime/deno" "$@"; then code=0; else code=$?; fi
[ -z "$(ls -A "$here/home")" ] || { echo "HOME is not empty any more:" >&2; ls -A "$here/home" >&2; code=1; }
exit $code
`;

/** Returns the missing prerequisite for {@link bareMachine}; null if none is missing. */
export async function bareMissing(): Promise<string | null> {
  if (Deno.uid() !== 0) return "not root";
  const { code, stderr } = await unshare(["-c", "ip link set lo up"], {}).output();
  return code === 0 ? null : new TextDecoder().decode(stderr).trim();
}

/**
 * Runs deno with `args` on the bare host, with the executable in PENTAD_EXECUTABLE; returns the
 * exit code.
 */
export async function bareMachine(
  folder: string,
  { file, args }: { readonly file: string; readonly args: readonly string[] },
): Promise<number> {
  const home = Deno.env.get("HOME") ?? "/root";
  const env = {
    PENTAD_EXECUTABLE: file,
    PATH: PATHS.join(":"),
    HOME: `${folder}/home`,
    // The cache of the deno that runs the tests; the executable does not use it.
    DENO_DIR: Deno.env.get("DENO_DIR") ?? `${home}/.cache/deno`,
    NO_COLOR: "1",
  };
  const words = ["-c", SCRIPT, "sh", folder, Deno.execPath(), ...args];
  const child = unshare(words, env, "inherit").spawn();
  return (await child.status).code;
}

function unshare(
  words: readonly string[],
  env: Readonly<Record<string, string>>,
  output: "inherit" | "piped" = "piped",
): Deno.Command {
  const spaces = ["--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
  return new Deno.Command("unshare", {
    args: [...spaces, "--propagation", "private", "sh", ...words],
    env,
    stdin: "null",
    stdout: output,
    stderr: output,
  });
}
