/**
 * Turns a message into the HTTP requests that a webhook's receiver expects. A message may quote
 * what a service printed, so each format keeps it from acting as markup, and within the receiver's
 * limit. Has no side effects.
 *
 * @module
 */
import { encodeText } from "../../base/codec/bytes.ts";
import type { WebhookTarget } from "../../operations/files/notification_targets.ts";
import type { WebhookFormat, WebhookService } from "../../operations/files/webhook_formats.ts";
import { isSerious } from "../../explain/mod.ts";
import type { Letter, News } from "./messages.ts";

/** A POST request. */
export interface WebhookRequest {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

type Format = (url: URL, letter: Letter, service: WebhookService) => readonly WebhookRequest[];

/** Discord refuses more than 2,000 characters, of which the code block needs a few. */
const DISCORD_BYTES = 1980;
/** Telegram refuses more than 4,096 characters, and ntfy makes a file of more than 4,096 bytes. */
const TEXT_BYTES = 4000;
/** Teams refuses a card of more than 28 KB, and each line is an element of its own. */
const TEAMS_LINES = 100;
const CUT = "…\nmore: pentad explain\n";

const FORMATS: Readonly<Record<WebhookFormat, Format>> = {
  discord,
  teams,
  ntfy,
  gotify,
  telegram,
  pagerduty,
};

export function requestsOf(
  { url, service }: WebhookTarget,
  letter: Letter,
): readonly WebhookRequest[] {
  if (service === undefined) return [generic(new URL(url), letter)];
  return FORMATS[service.format](new URL(url), letter, service);
}

function generic(url: URL, { id, subject, text, news }: Letter): WebhookRequest {
  const { occasion, cluster, node, at, fresh, others } = news;
  return json(url, {
    schema: "pentad.notification/1",
    id,
    occasion,
    cluster,
    node,
    at,
    // Chat services such as Slack, Mattermost and Rocket.Chat show the field `text`.
    text: withoutMentions(`${subject}\n${text}`),
    warnings: [...fresh, ...others].map(({ grade, code, what, fix }) => ({
      grade,
      code,
      what,
      fix,
    })),
  });
}

/**
 * Keeps what a service printed from acting as chat markup: `<!channel>` and `@all` would alert
 * everyone, and `<https://…|text>` would disguise a link.
 */
function withoutMentions(text: string): string {
  return text.replace(/<(?=[!@#]|\w+:)/g, "&lt;")
    .replace(/(?<!\w)@(?=(?:channel|here|all|everyone)\b)/gi, "@\u200b");
}

function discord(url: URL, { subject, text }: Letter): readonly WebhookRequest[] {
  // Without this, Discord reports success before it has stored the message.
  url.searchParams.set("wait", "true");
  // Three backticks in a row would end the code block.
  const quoted = clipped(`${subject}\n${text}`.replace(/`(?=`)/g, "`\u200b"), DISCORD_BYTES);
  return [json(url, { content: "```\n" + quoted + "\n```", allowed_mentions: { parse: [] } })];
}

function teams(url: URL, { subject, text }: Letter): readonly WebhookRequest[] {
  const lines = clipped(text, TEXT_BYTES).split("\n").filter((line) => line !== "");
  // Unlike a TextBlock, a TextRun is not read as Markdown.
  const block = (line: string, style: Readonly<Record<string, string>>) => ({
    type: "RichTextBlock",
    spacing: "small",
    inlines: [{ type: "TextRun", text: line, ...style }],
  });
  const body = [
    block(subject, { weight: "bolder" }),
    ...lines.slice(0, TEAMS_LINES).map((line) => block(line, { fontType: "monospace" })),
  ];
  const content = { type: "AdaptiveCard", version: "1.2", body, msteams: { width: "Full" } };
  const contentType = "application/vnd.microsoft.card.adaptive";
  return [json(url, { type: "message", attachments: [{ contentType, content }] })];
}

function ntfy(url: URL, letter: Letter, { token }: WebhookService): readonly WebhookRequest[] {
  // A header could not hold every character of a subject.
  url.searchParams.set("title", letter.subject);
  url.searchParams.set("priority", { bad: "5", warn: "4", none: "3" }[gradeOf(letter.news)]);
  const headers = {
    "Content-Type": "text/plain; charset=utf-8",
    ...(token !== "" && { Authorization: `Bearer ${token}` }),
  };
  return [{ url: url.href, headers, body: clipped(letter.text, TEXT_BYTES) }];
}

function gotify(url: URL, letter: Letter, { token }: WebhookService): readonly WebhookRequest[] {
  url.pathname = url.pathname.replace(/(\/message)?\/?$/, "/message");
  const body = {
    title: letter.subject,
    message: clipped(letter.text, TEXT_BYTES),
    priority: { bad: 8, warn: 5, none: 3 }[gradeOf(letter.news)],
  };
  return [json(url, body, { "X-Gotify-Key": token })];
}

function telegram(url: URL, letter: Letter, service: WebhookService): readonly WebhookRequest[] {
  url.pathname = url.pathname.replace(/\/?$/, `/bot${service.token}/sendMessage`);
  const text = clipped(`${letter.subject}\n${letter.text}`, TEXT_BYTES).trimEnd();
  // In preformatted text, Telegram looks for neither links, mentions nor commands.
  const entities = [{ type: "pre", offset: 0, length: text.length }];
  return [json(url, { chat_id: service.chat, text, entities })];
}

/**
 * PagerDuty does not page again for an alert that is open. So warnings and serious problems are two
 * alerts: an acknowledged warning must not hide an outage.
 */
function pagerduty(url: URL, letter: Letter, { token }: WebhookService): readonly WebhookRequest[] {
  const { id, subject, text, news } = letter;
  const event = (action: string, alert: string, more = {}) => {
    const key = `pentad/${news.clusterId}/${alert}`;
    return json(url, { routing_key: token, event_action: action, dedup_key: key, ...more });
  };
  const trigger = (alert: string, severity: string) => {
    const details = { message: clipped(text, TEXT_BYTES) };
    const payload = { summary: subject, source: news.cluster, severity, custom_details: details };
    return event("trigger", alert, { payload, client: "pentad" });
  };
  if (news.occasion === "test") return [trigger(`test-${id}`, "critical")];
  const grade = gradeOf(news);
  if (grade === "none") return [event("resolve", "bad"), event("resolve", "warn")];
  return [trigger(grade, grade === "bad" ? "critical" : "warning")];
}

/** The grade of the worst problem that a message names. */
function gradeOf({ fresh, others }: News): "bad" | "warn" | "none" {
  const all = [...fresh, ...others];
  if (all.length === 0) return "none";
  return all.some(isSerious) ? "bad" : "warn";
}

function json(url: URL, body: unknown, more: WebhookRequest["headers"] = {}): WebhookRequest {
  const headers = { "Content-Type": "application/json", ...more };
  return { url: url.href, headers, body: JSON.stringify(body) };
}

/** Shortens a text to at most `bytes` in UTF-8, between two characters. */
function clipped(text: string, bytes: number): string {
  if (encodeText(text).length <= bytes) return text;
  const room = new Uint8Array(bytes - encodeText(CUT).length);
  return `${text.slice(0, new TextEncoder().encodeInto(text, room).read)}${CUT}`;
}
