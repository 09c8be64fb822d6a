/**
 * Builds a self-extracting executable: a script, followed by the whole runtime and program. It
 * unpacks once, into a directory that only its user may write to (PENTAD_CACHE names another), and
 * runs from there. The same sources and the same deno always produce the same bytes.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { gzipSync } from "node:zlib";
import { tar, type TarFile } from "../../mod/cli/bundle/tar.ts";
import {
  ARENAS,
  DAEMON_V8_FLAGS,
  EVENT_INTERVAL,
  STATUS_V8_FLAGS,
  UNCACHED_V8_FLAGS,
  V8_FLAGS,
} from "../../mod/host/linux/system/runtime_flags.ts";
import { BUNDLE_DAEMON, BUNDLE_MAIN, BUNDLE_STATUS, BUNDLE_WITNESS, filesBelow } from "./bundle.ts";
import type { NpmPackage } from "./npm_packages.ts";

/** Placeholder in the script for the digest of the payload. */
const DIGEST = "@DIGEST@";
/**
 * Placeholder in the script for the name of the unpacked directory, which is the beginning of the
 * digest.
 */
const NAME = "@NAME@";
/** Placeholder in the script for the architecture. */
const MACHINE = "@MACHINE@";
/**
 * Placeholder in the script for the script's own length in bytes. The number is padded to the
 * length of the placeholder, so that inserting it does not change the length of the script.
 */
const LENGTH = "@LENGTH@";
/**
 * How long the script waits for the lock of the cache directory. A cleanup holds the lock only for
 * a few renames, and a cleanup that hangs must not keep pentad from starting.
 */
const LOCK_SECONDS = 5;
/** How long the script waits for another one that is unpacking, before it unpacks beside it. */
const UNPACK_SECONDS = 30;
const PLAIN = 0o644;
const PROGRAM = 0o755;

/**
 * The script at the beginning of the file, which unpacks the program and starts it. It never runs
 * the program from a directory of another user, or from one that others may write to. The unpacked
 * directory gets its name only once it is on the disk, so a power cut leaves all of it or nothing.
 * The lock is held until the program runs, so that no other process removes the directory in
 * between; the program must then release the lock and remove old versions
 * (`mod/host/linux/system/unpacked_versions.ts`). If neither the lock nor the file `used` can be
 * written (a full disk, a read-only cache), the program runs anyway, because nothing can be
 * removed there either. The program gets PATH and umask unchanged.
 *
 * Each process that the script starts costs every command some milliseconds, so it uses shell
 * builtins where it can, and other programs load no locale.
 */
const SCRIPT = `#!/bin/sh
set -eu
path="$PATH"
PATH="/usr/sbin:/usr/bin:/sbin:/bin:$path"
while read -r key _ me _; do [ "$key" != Uid: ] || break; done < /proc/self/status
ours() {
  case "$(LC_ALL=C stat -L -c '%u %A' "$@")" in
    "$me d"????-??-? | "$me d"????-??-?"
$me d"????-??-?) return 0 ;;
  esac
  echo "error: \\"$1\\"\${2:+ or \\"$2\\"} belongs to another user, or other users may write to it" >&2
  exit 1
}
if [ "$me" = 0 ]; then base=/var/cache/pentad; else base="\${XDG_CACHE_HOME:-\${HOME:-}/.cache}/pentad"; fi
if [ -n "\${PENTAD_CACHE:-}" ]; then base="$PENTAD_CACHE"
elif ! [ -d "$base" ] && ! (umask 077; mkdir -p "$base") 2>/dev/null; then
  # The user of a service may have no home directory.
  base="\${TMPDIR:-/tmp}/pentad-$me"
  if [ -L "$base" ]; then
    echo "error: \\"$base\\" is a link; name a directory of your own in PENTAD_CACHE" >&2
    exit 1
  fi
fi
dir="$base/${NAME}"
if ! [ -d "$base" ] && ! (umask 077; mkdir -p "$base") 2>/dev/null; then
  echo "error: cannot unpack itself into \\"$base\\"; name a directory of your own in PENTAD_CACHE" >&2
  exit 1
fi
if [ -e "$dir/whole" ]; then ours "$base" "$dir"; else ours "$base"; fi
[ -e "$base/lock" ] || (umask 077; true >> "$base/lock") 2>/dev/null || true
if [ -w "$base/lock" ]; then
  exec 9>>"$base/lock"
  LC_ALL=C flock -s -w ${LOCK_SECONDS} 9 2>/dev/null || true
fi
if ! [ -e "$dir/whole" ]; then
  if [ "$(uname -m)" != ${MACHINE} ]; then
    echo "error: \\"$0\\" is built for ${MACHINE}, but this host is $(uname -m)" >&2
    exit 1
  fi
  (
    # One at a time: processes in different PID namespaces may have the same number.
    exec 8<"$base"
    LC_ALL=C flock -w ${UNPACK_SECONDS} 8 2>/dev/null || true
    if [ -e "$dir/whole" ]; then exit 0; fi
    # What a cleaner of caches has left would keep the new directory from getting its name.
    rm -rf "$dir"
    umask 077
    new="$base/unpacking.$$"
    payload="$new.tar.gz"
    # Clean up after any failure: otherwise each start would put more files on a full disk.
    trap 'rm -rf "$new" "$payload"' EXIT
    # Not every shell runs the EXIT trap when a signal ends it.
    trap 'exit 1' HUP INT TERM
    rm -rf "$new"
    mkdir "$new"
    tail -c +${LENGTH} "$0" > "$payload"
    if [ "$(sha256sum < "$payload" | cut -c 1-64)" != ${DIGEST} ]; then
      echo "error: \\"$0\\" is damaged: its content has changed since it was built" >&2
      exit 1
    fi
    tar -xzf "$payload" -C "$new"
    rm "$payload"
    : > "$new/whole"
    sync -f "$new/whole" 2>/dev/null || sync
    mv -T "$new" "$dir" 2>/dev/null || rm -rf "$new"
    trap - EXIT HUP INT TERM
  )
  ours "$dir"
fi
{ true > "$dir/used"; } 2>/dev/null || true
DENO_DIR="$dir/cache"
DENO_NO_UPDATE_CHECK=1
DENO_TOKIO_EVENT_INTERVAL=${EVENT_INTERVAL}
MALLOC_ARENA_MAX="\${MALLOC_ARENA_MAX:-${ARENAS}}"
# The program resolves links and dots in this path.
case "$0" in /*) PENTAD_FILE="$0" ;; *) PENTAD_FILE="$PWD/$0" ;; esac
PATH="$path"
export PATH DENO_DIR DENO_NO_UPDATE_CHECK DENO_TOKIO_EVENT_INTERVAL MALLOC_ARENA_MAX PENTAD_FILE
# The names of Proxmox VE's programs, of which this file understands the commands.
case "\${0##*/}" in ha-manager | pvecm) set -- "\${0##*/}" "$@" ;; esac
main=${BUNDLE_MAIN}
flags=--v8-flags=${V8_FLAGS}
case "$*" in
  "witness serve" | "witness serve --listen "* | "witness serve --state "*) main=${BUNDLE_WITNESS} ;;
  status | "status --json"* | "status --socket "* | "status --quiet"* | "status -q"*)
    main=${BUNDLE_STATUS}
    # The flag replaces deno.json: searching for that file takes a twentieth of the command's time.
    flags="--no-config --unstable-net --no-code-cache --v8-flags=${STATUS_V8_FLAGS}"
    ;;
esac
# Only the daemon's usual command lines; the full program parses all others.
case "$#:\${1-}:\${2-}:\${3-}" in
  1:daemon:: | 3:daemon:--settings:[!-]*)
    main=${BUNDLE_DAEMON}
    flags="--no-code-cache --v8-flags=${UNCACHED_V8_FLAGS},${DAEMON_V8_FLAGS}"
    ;;
  # The runtime would write to its code cache on the thread that renews the lease.
  *:daemon:*) flags="--no-code-cache $flags" ;;
esac
exec "$dir/deno" run -A --quiet --no-check --cached-only $flags "$dir/$main" "$@"
# To a shell that only checks the syntax (sh -n), everything below is text.
: << 'PAYLOAD'
`;

/** The parts of an executable, besides the repository's own files. */
export interface Parts {
  /** Path of the deno that the program will run on. */
  readonly runtime: string;
  /** The architecture of that deno, as uname(1) names it. */
  readonly machine: string;
  /** The bundled program. */
  readonly program: readonly TarFile[];
  readonly packages: readonly NpmPackage[];
}

/** Returns the content of the executable; `root` is the repository, and `level` is gzip's. */
export function unpackingFile(
  root: string,
  { runtime, machine, program, packages }: Parts,
  level = 9,
): Uint8Array<ArrayBuffer> {
  const file = (path: string, from: string, mode = PLAIN): TarFile => ({
    path,
    data: Deno.readFileSync(from),
    mode,
  });
  const files: TarFile[] = [
    file("deno", runtime, PROGRAM),
    { path: "deno.json", data: new TextEncoder().encode(settingsOf(root)), mode: PLAIN },
    file("LICENSE", `${root}/LICENSE`),
    ...packages.flatMap(({ name, folder }) =>
      filesBelow(folder).filter((path) => /^(LICEN[CS]E|COPYING|NOTICE)\b/i.test(path))
        .map((path) => file(`licenses/${name}/${path}`, `${folder}/${path}`))
    ),
    ...program,
  ];
  const payload = gzipSync(tar(files, 0), { level });
  const digest = createHash("sha256").update(payload).digest("hex");
  const script = SCRIPT.replaceAll(DIGEST, digest).replaceAll(NAME, digest.slice(0, 16))
    .replaceAll(MACHINE, machine);
  // `tail -c +N` counts bytes from 1.
  const length = String(script.length + 1).padStart(LENGTH.length, "0");
  const head = new TextEncoder().encode(script.replace(LENGTH, length));
  const whole = new Uint8Array(head.length + payload.length);
  whole.set(head, 0);
  whole.set(payload, head.length);
  return whole;
}

/**
 * Returns the settings in deno.json that the program needs. The imports are not among them, because
 * everything that the program imports is in the bundle.
 */
function settingsOf(root: string): string {
  const whole = JSON.parse(Deno.readTextFileSync(`${root}/deno.json`)) as Record<string, unknown>;
  const { name, version, license, unstable } = whole;
  return `${JSON.stringify({ name, version, license, unstable }, null, 2)}\n`;
}
