/**
 * Makes a new copy of MariaDB's data with mariadb-backup, which has to run on the writer's host.
 *
 * The follower stops its server and listens on that server's port, which any firewall between the
 * two already permits. The writer learns from the record that the follower is being overwritten, and
 * connects. The key of the connection comes from the replication password and the epoch, so neither
 * a stranger nor a replaced writer can take part.
 *
 * The writer sends an empty message, the backup in pieces, another empty message, and then why the
 * backup failed, which is empty if it did not.
 *
 * @module
 */
import { decodeText, encodeText } from "../../../base/codec/bytes.ts";
import type { Millis } from "../../../base/time.ts";
import { commandOf } from "../../../host/linux/system/command.ts";
import { randomBytes } from "../../../host/linux/system/random.ts";
import { meetHello, sayHello, type SealedStream } from "../../../host/witness/sealed_stream.ts";
import { lastLineOf, runScriptAs, scriptCommandAs } from "../script.ts";

const HANDSHAKE_MS: Millis = 10_000;
const WRITER_MS: Millis = 30_000;
/** The backup may wait for a long statement before it ends. */
const SILENCE_MS: Millis = 600_000;
const PIECE_BYTES_MAX = 1024 ** 2;
const COMPLAINT_MAX = 4096;
/** The handshake has fields that only a witness needs. */
const [NO_ID, NOBODY] = ["0".repeat(32), { machine: "0".repeat(32), start: "0".repeat(16) }];
const NOTHING = new Uint8Array(0);

/** The directory, inside the data directory, that receives the copy. */
export const STAGE = ".pentad-copy";

/** The password goes into a file, because one in the configuration would override the environment. */
const BACK_UP = `ulimit -n "$(ulimit -Hn)"
options=$(mktemp); trap 'rm -f "$options"' EXIT
printf '!include %s\\n[client]\\npassword=%s\\n' "$1" "$MYSQL_PWD" >"$options"
mariadb-backup --defaults-file="$options" --datadir="$2" -S "$3" -u "$4" --backup --stream=xbstream \\
  --databases-exclude=lost+found --target-dir="$2"`;

const EXTRACT = `rm -rf "$1/${STAGE}"; mkdir -m 700 "$1/${STAGE}"
exec mbstream -x -C "$1/${STAGE}"`;

const PREPARE = `cd "$1/${STAGE}"; ulimit -n "$(ulimit -Hn)"
mariadb-backup --no-defaults --prepare --target-dir="$PWD" 2>.log ||
  { grep -i error .log | tail -n 1 >&2; exit 1; }
rm .log; sync -f .`;

/** Deletes the data. `mysql` goes first, because a directory without it is never started. */
const CLEAR = `rm -rf "$1/mysql"
find "$1/" -mindepth 1 -maxdepth 1 ! -name lost+found ! -name 'debian-*.flag' ! -name ${STAGE} \\
  -exec rm -rf {} +`;

/** Logs that lie outside the data directory belong to the old data, and would give its position. */
const INSTALL = `${CLEAR}
if [ -n "$2" ] && [ -e "$2.index" ]; then
  old=$(mktemp -d "$(dirname "$2")/before-pentad.XXXX")
  for each in "$2".[0-9][0-9][0-9]* "$2.state" "$2.index"; do [ ! -e "$each" ] || mv "$each" "$old"; done
fi
cd "$1/${STAGE}"
find . -mindepth 1 -maxdepth 1 ! -name mysql -exec mv -t .. {} +
sync -f .; mv mysql ..; cd ..; rmdir ${STAGE}; sync -d .`;

/** Where the follower listens, and what both ends must agree on. */
export interface Meeting {
  readonly hostname: string;
  readonly port: number;
  readonly password: string;
  readonly epoch: number;
}

/** The writer's server, and the account with which its host logs in. */
export interface Origin {
  /** The user that runs the server. */
  readonly owner: string;
  readonly config: string;
  readonly data: string;
  readonly socket: string;
  readonly user: string;
  readonly password: string;
}

/** Sends a copy to a follower. Returns false if the backup fails, or something else answers. */
export async function sendCopy(meeting: Meeting, origin: Origin): Promise<boolean> {
  const { hostname, port } = meeting;
  using socket = await Deno.connect({ hostname, port, signal: AbortSignal.timeout(HANDSHAKE_MS) });
  const options = { id: NO_ID, psk: await keyOf(meeting), secret: randomBytes(32) };
  const hello = await within(HANDSHAKE_MS, socket, sayHello(socket, options));
  if (hello.kind !== "open") return false;
  const send = (bytes: Uint8Array) => within(SILENCE_MS, socket, hello.stream.send(bytes));
  await send(NOTHING);
  const { config, data, user, password } = origin;
  const child = commandOf(
    scriptCommandAs(origin.owner, BACK_UP, [config, data, origin.socket, user]),
    {
      env: { MYSQL_PWD: password },
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
    },
  ).spawn();
  const complaint = complaintOf(child.stderr);
  // Leaving the loop closes the pipe, which ends the program.
  for await (const piece of child.stdout) if (piece.length > 0) await send(piece);
  const { success } = await child.status;
  await send(NOTHING);
  await send(encodeText(success ? "" : await complaint || "it was killed"));
  return success;
}

/** Waits for the writer to begin. The caller must close the connection. */
export async function awaitWriter(meeting: Meeting): Promise<SealedStream> {
  const { hostname, port } = meeting;
  const key = await keyOf(meeting);
  using listener = Deno.listen({ hostname, port });
  const timer = setTimeout(() => listener[Symbol.dispose](), WRITER_MS);
  try {
    for await (const socket of listener) {
      const begun = meetHello(socket, { self: NOBODY, keysOf: () => [key], random: randomBytes })
        .then(async (met) => await met?.stream.receive(0) ? met : null, () => null);
      const met = await within(HANDSHAKE_MS, socket, begun);
      if (met !== null) return met.stream;
      socket[Symbol.dispose]();
    }
  } finally {
    clearTimeout(timer);
  }
  throw new Error(`The writer sends no copy to port ${port}`);
}

/** Receives a copy into {@link STAGE}, and makes it consistent. Leaves nothing there if it fails. */
export async function receiveCopy(stream: SealedStream, data: string, user: string): Promise<void> {
  try {
    await extract(stream, data, user);
    await runScriptAs(user, PREPARE, [data]);
  } catch (error) {
    await runScriptAs(user, `rm -rf "$1/${STAGE}"`, [data]);
    throw error;
  }
}

export async function deleteData(data: string, user: string): Promise<void> {
  await runScriptAs(user, CLEAR, [data]);
}

/** Replaces the data with the received copy. `log` is the path of the log files, without a number. */
export async function installCopy(data: string, user: string, log: string): Promise<void> {
  await runScriptAs(user, INSTALL, [data, log]);
}

async function extract(stream: SealedStream, data: string, user: string): Promise<void> {
  const child = commandOf(scriptCommandAs(user, EXTRACT, [data]), {
    stdin: "piped",
    stdout: "null",
    stderr: "piped",
  }).spawn();
  const complaint = complaintOf(child.stderr);
  const pipe = child.stdin.getWriter();
  const next = async () => {
    const piece = await within(SILENCE_MS, stream, stream.receive(PIECE_BYTES_MAX));
    if (piece === null) throw new Error("The connection to the writer broke during the copy");
    return piece;
  };
  const failed = async () => new Error(`mbstream failed: ${await complaint}`);
  try {
    for (let piece = await next(); piece.length > 0; piece = await next()) {
      if (!await pipe.write(piece).then(() => true, () => false)) throw await failed();
    }
    const why = decodeText(await next());
    if (why !== "") throw new Error(`mariadb-backup failed on the writer: ${why}`);
  } finally {
    await pipe.close().catch(() => {});
    await child.status;
  }
  if (!(await child.status).success) throw await failed();
}

/** Closes a connection if some work on it takes too long, which ends that work. */
async function within<T>(limitMs: Millis, end: { close(): void }, work: Promise<T>): Promise<T> {
  const timer = setTimeout(() => end.close(), limitMs);
  return await work.finally(() => clearTimeout(timer));
}

/**
 * Returns the line of a program's messages that explains its failure. That is the last one, unless
 * another has the system's error, such as a full disk.
 */
async function complaintOf(messages: ReadableStream<Uint8Array>): Promise<string> {
  const decoder = new TextDecoder();
  let tail = "";
  for await (const chunk of messages) tail = (tail + decoder.decode(chunk)).slice(-COMPLAINT_MAX);
  return lastLineOf(tail.split("\n").findLast((line) => line.includes("(Errcode: ")) ?? tail);
}

async function keyOf({ password, epoch }: Meeting): Promise<Uint8Array> {
  const text = new TextEncoder().encode(`pentad copy of MariaDB ${epoch} ${password}`);
  return new Uint8Array(await crypto.subtle.digest("SHA-256", text));
}
