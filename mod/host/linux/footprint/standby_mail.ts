/**
 * Keeps a standby's own mail working while its mail server, and that server's queue, are on another
 * host. A stand-in for sendmail stores each message, and the inspector passes it on.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { constants } from "node:fs";
import { open } from "node:fs/promises";
import { messageOf } from "../../../base/problem/message_of.ts";
import { parseSubmission, type Submission } from "../../../base/text/sendmail.ts";
import { shellWord } from "../../../base/text/shell_word.ts";
import { isThere } from "../fs/files.ts";
import { replaceFile } from "../fs/off_thread.ts";
import { commandOf, outputOf } from "../system/command.ts";
import { attempt, readText, statFile } from "./files.ts";

export const SENDMAIL = "/usr/sbin/sendmail";
export const SPOOL = "/var/spool/pentad-mail";
const ORIGINAL = `${SENDMAIL}.before-pentad`;
const HEADING = "#!/bin/bash\n# Written by pentad, while another host runs the mail server.\n";
const MESSAGE_BYTES_MAX = 32 * 1024 ** 2;
const LIMIT_MS = 10_000;
const RETRY_MS = 60_000;
const RENEWAL_MS = 3_600_000;

/** Returns the recipients that were refused, and throws if all were. */
type Deliver = (mail: Submission) => Promise<readonly string[]>;

/** By file. */
const failures = new Map<string, { readonly at: number; readonly why: string }>();

/** `root` is the mount point of the server's disk. newaliases and mailq are links to the same program. */
export async function divertSendmail(root: string): Promise<void> {
  const text = `${HEADING}if mountpoint -q ${
    shellWord(root)
  } || [[ $0 != *sendmail || " $* " =~ \\ -(b[^m]|q|I) ]] ||
  [ -n "$(find ${SENDMAIL} -mmin +1440)" ]
then exec -a "$0" ${ORIGINAL} "$@"; fi
file=$(mktemp ${SPOOL}/XXXXXXXXXXXX) &&
  { printf '%s\\0' $(($# + 1)) "-f$(id -un)@$HOSTNAME" "$@" && cat; } > "$file" &&
  sync -d "$file" && mv "$file" "$file.mail" || { rm -f "$file"; exit 75; }
`;
  // The stand-in steps aside a day after it was last written, in case pentad has been removed.
  const ageMs = Date.now() - (statFile(SENDMAIL)?.mtime?.getTime() ?? 0);
  if (readText(SENDMAIL) === text && ageMs < RENEWAL_MS) return;
  Deno.mkdirSync(SPOOL, { recursive: true });
  Deno.chmodSync(SPOOL, 0o1733);
  await runDivert("--add");
  await replaceFile(SENDMAIL, text, 0o755);
}

/** Hands the waiting messages to the real program. Returns false if some are left. */
export async function restoreSendmail(): Promise<boolean> {
  if (readText(SENDMAIL).startsWith(HEADING)) Deno.removeSync(SENDMAIL);
  await runDivert("--remove");
  await emptySpool(async ({ from, to, message }) => {
    const command = [
      "timeout",
      `${LIMIT_MS / 1000}`,
      SENDMAIL,
      "-i",
      "-f",
      from || "<>",
      "--",
      ...to,
    ];
    const child = commandOf(command, { stdin: "piped", stdout: "null", stderr: "null" }).spawn();
    await ReadableStream.from([Buffer.from(message, "latin1")]).pipeTo(child.stdin);
    if ((await child.status).success) return [];
    throw new Error(`${SENDMAIL} has failed`);
  });
  attempt(() => Deno.removeSync(SPOOL));
  return !isThere(SPOOL);
}

async function runDivert(verb: string): Promise<void> {
  const { code, err } = await outputOf([
    "dpkg-divert",
    "--local",
    "--rename",
    "--divert",
    ORIGINAL,
    verb,
    SENDMAIL,
  ]);
  if (code !== 0) throw new Error(err.trim());
}

/** Returns why a message is still waiting; null if none is. */
export function forwardMail(host: string): Promise<string | null> {
  return emptySpool(async ({ from, to, message }) => {
    const { createTransport } = await import("nodemailer");
    const limits = {
      connectionTimeout: LIMIT_MS,
      greetingTimeout: LIMIT_MS,
      socketTimeout: LIMIT_MS,
    };
    // Opportunistic encryption, as between mail servers: no certificate names the service's address.
    const transport = createTransport({
      host,
      port: 25,
      tls: { rejectUnauthorized: false },
      ...limits,
    });
    const send = async (domain: string) => {
      const qualify = (each: string) => `<${each}${each.includes("@") ? "" : domain}>`;
      const envelope = { from: `<${from}>`, to: to.map(qualify) };
      return (await transport.sendMail({ envelope, raw: Buffer.from(message, "latin1") })).rejected;
    };
    // Some servers complete a bare name as they would for sendmail, and others refuse it.
    return await send("").catch((error) =>
      error.code === "EENVELOPE" ? send("@localhost") : Promise.reject(error)
    );
  });
}

async function emptySpool(deliver: Deliver): Promise<string | null> {
  const names = (attempt(() => [...Deno.readDirSync(SPOOL)]) ?? []).map(({ name }) => name);
  const paths = new Set(
    names.filter((name) => name.endsWith(".mail")).map((name) => `${SPOOL}/${name}`),
  );
  for (const path of failures.keys()) if (!paths.has(path)) failures.delete(path);
  const findFailedAt = (path: string) => failures.get(path)?.at ?? -RETRY_MS;
  const began = performance.now();
  for (const path of [...paths].sort((a, b) => findFailedAt(a) - findFailedAt(b))) {
    if (performance.now() > began + LIMIT_MS || began < findFailedAt(path) + RETRY_MS) break;
    await passOn(path, deliver).then(
      () => failures.delete(path),
      (error) => failures.set(path, { at: began, why: messageOf(error) }),
    );
  }
  return failures.values().next().value?.why ?? null;
}

async function passOn(path: string, deliver: Deliver): Promise<void> {
  const mail = await readMail(path);
  const left = await deliver(mail);
  if (left.length > 0) {
    const args = ["-f", mail.from, "--", ...left];
    const rest = Buffer.from([args.length, ...args, mail.message].join("\0"), "latin1");
    await replaceFile(`${SPOOL}/${crypto.randomUUID()}.mail`, rest);
  }
  Deno.removeSync(path);
}

/** Every user may write to the spool, so no link there must make root mail another file. */
async function readMail(path: string): Promise<Submission> {
  await using file = await open(
    path,
    constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK,
  );
  const info = await file.stat();
  if (!info.isFile() || info.nlink !== 1 || info.size > MESSAGE_BYTES_MAX) {
    throw new Error(`${path} is too large, or is no plain file`);
  }
  const [count = "", ...parts] = (await file.readFile("latin1")).split("\0");
  if (!/^\d{1,5}$/.test(count)) throw new Error(`${path} is no message`);
  return parseSubmission(
    parts.splice(0, Number(count)),
    parts.join("\0"),
    info.mtime.toUTCString(),
  );
}
