/**
 * Sends one message to one target. The result is null on success, and otherwise the reason for the
 * failure. Every wait has a timeout, and long error messages from the receiver are truncated.
 *
 * @module
 */
import { encodeText, toHex } from "../../base/codec/bytes.ts";
import { hmac } from "../../base/codec/seal.ts";
import type { Message, News } from "./messages.ts";
import type { MailTarget, ScriptTarget, Target, WebhookTarget } from "./targets.ts";

/** Time limit for one attempt to send a notification. */
const LIMIT_MS = 30_000;
const WHY_MAX = 300;

/** A message together with its machine-readable details. */
export interface Letter extends Message {
  /** The message's ID. It stays the same across retries, so receivers can detect duplicates. */
  readonly id: string;
  readonly news: News;
}

export async function send(target: Target, letter: Letter): Promise<string | null> {
  try {
    if (target.kind === "mail") await mail(target, letter);
    else if (target.kind === "webhook") await post(target, letter);
    else await run(target, letter);
    return null;
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    return why.replace(/\p{Cc}+/gu, " ").slice(0, WHY_MAX);
  }
}

async function mail(target: MailTarget, { id, subject, text }: Letter): Promise<void> {
  const { to, from, host, port, security, user, password } = target;
  // Few clusters send mail, so the library is loaded only when it is needed.
  const { createTransport } = await import("nodemailer");
  const transport = createTransport({
    ...{ host, port, secure: security === "tls", requireTLS: security === "starttls" },
    ignoreTLS: security === "none",
    ...(user !== null && { auth: { user, pass: password } }),
    ...{ connectionTimeout: LIMIT_MS, greetingTimeout: LIMIT_MS, socketTimeout: LIMIT_MS },
    ...{ disableFileAccess: true, disableUrlAccess: true },
  });
  try {
    const messageId = `<${id}@pentad.invalid>`;
    await transport.sendMail({ from: `pentad <${from}>`, to, subject, text, messageId });
  } finally {
    transport.close();
  }
}

/**
 * Posts a notification to a webhook. If the webhook has a secret, the `Pentad-Signature` header
 * contains the HMAC-SHA-256 of the body in hex.
 */
async function post({ url, secret }: WebhookTarget, letter: Letter): Promise<void> {
  const { news: { occasion, cluster, node, at, fresh, others }, id, subject, text } = letter;
  const body = JSON.stringify({
    ...{ schema: "pentad.notification/1", id, occasion, cluster, node, at },
    // Chat services such as Slack, Mattermost and Rocket.Chat show the field `text`.
    text: `${subject}\n${text}`,
    warnings: [...fresh, ...others].map(({ grade, code, what, fix }) => ({
      grade,
      code,
      what,
      fix,
    })),
  });
  const response = await fetch(url, {
    method: "POST",
    headers: {
      "Content-Type": "application/json",
      "Idempotency-Key": id,
      ...(secret !== null &&
        { "Pentad-Signature": toHex(hmac(encodeText(secret), encodeText(body))) }),
    },
    body,
    redirect: "error",
    signal: AbortSignal.timeout(LIMIT_MS),
  });
  await response.body?.cancel();
  if (!response.ok) throw new Error(`The server responded with ${response.status}`);
}

/**
 * Runs the target's program. It receives the message text on standard input, and the subject and
 * other details in `PENTAD_*` environment variables.
 */
async function run({ command }: ScriptTarget, { id, subject, text, news }: Letter): Promise<void> {
  const [program = "", ...args] = command;
  const child = new Deno.Command(program, {
    args,
    env: {
      ...{ PENTAD_ID: id, PENTAD_OCCASION: news.occasion, PENTAD_SUBJECT: subject },
      ...{ PENTAD_CLUSTER: news.cluster, PENTAD_NODE: news.node },
      PENTAD_CODES: [...news.fresh, ...news.others].map(({ code }) => code).join(" "),
    },
    ...{ stdin: "piped", stdout: "null", stderr: "null" },
  }).spawn();
  const late = setTimeout(() => child.kill("SIGKILL"), LIMIT_MS);
  try {
    const writer = child.stdin.getWriter();
    // Ignore write errors: the program does not have to read the message.
    await writer.write(encodeText(text)).then(() => writer.close()).catch(() => {});
    const { code } = await child.status;
    if (code !== 0) throw new Error(`${program} exited with ${code}`);
  } finally {
    clearTimeout(late);
  }
}
