/** Each format against the rules in its service's documentation, which are written as schemas. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import * as z from "zod";
import type { Letter, News } from "../../../mod/api/notify/messages.ts";
import { requestsOf } from "../../../mod/api/notify/requests.ts";
import { send } from "../../../mod/api/notify/senders.ts";
import type { Warning } from "../../../mod/explain/mod.ts";
import { readTargets } from "../../../mod/operations/files/notification_targets.ts";

const KEY = "0123456789abcdef0123456789abcdef";
const BAD: Warning = { grade: "bad", code: "ha.unprotected", what: "bad", fix: "" };
const WARN: Warning = { ...BAD, grade: "warn" };

function read(lines: string) {
  const text = `webhook: h\n${lines.split(", ").map((line) => `\t${line}\n`).join("")}`;
  return readTargets(new TextEncoder().encode(text));
}

function targetOf(lines: string) {
  const { targets: [target], faults } = read(lines);
  assert.ok(target?.kind === "webhook", faults.join());
  return target;
}

function letterOf(text: string, parts: Partial<News> = {}): Letter {
  const news: News = {
    occasion: "new",
    cluster: "prod",
    clusterId: "c1",
    node: "nodeA",
    at: "",
    fresh: [BAD],
    others: [],
    incident: null,
    drill: null,
    ...parts,
  };
  return { id: "1", subject: "[pentad prod] nodeB → DOWN & more", text, news };
}

function upTo(length: number) {
  return z.string().min(1).refine((text) => text.length <= length);
}

const textRun = z.object({ type: z.literal("TextRun"), text: z.string().min(1) });
const card = z.object({
  type: z.literal("AdaptiveCard"),
  version: z.literal("1.2"),
  body: z.array(z.object({ type: z.literal("RichTextBlock"), inlines: z.array(textRun) })).min(1),
});

const SERVICES = [
  {
    lines: "format discord, url https://discord.example/api/webhooks/1/x?thread_id=7",
    url: "https://discord.example/api/webhooks/1/x?thread_id=7&wait=true",
    body: z.strictObject({
      content: upTo(2000).refine((text) => text.split("```").length === 3, "one code block"),
      allowed_mentions: z.strictObject({ parse: z.tuple([]) }),
    }),
  },
  {
    lines: "format teams, url https://flow.example/invoke?sp=%2Frun&sig=x",
    url: "https://flow.example/invoke?sp=%2Frun&sig=x",
    bytes: 28_000,
    body: z.strictObject({
      type: z.literal("message"),
      attachments: z.tuple([z.strictObject({
        contentType: z.literal("application/vnd.microsoft.card.adaptive"),
        content: card,
      })]),
    }),
  },
  {
    lines: "format ntfy, url https://ntfy.example/alerts, token tk_1",
    url: "https://ntfy.example/alerts?title=%5Bpentad+prod%5D+nodeB+%E2%86%92+DOWN+%26+more" +
      "&priority=5",
    header: ["Authorization", "Bearer tk_1"],
    bytes: 4095,
  },
  ...["/push", "/push/", "/push/message"].map((path) => ({
    lines: `format gotify, url https://gotify.example${path}, token A1`,
    url: "https://gotify.example/push/message",
    header: ["X-Gotify-Key", "A1"],
    body: z.strictObject({ title: z.string(), message: z.string().min(1), priority: z.literal(8) }),
  })),
  {
    lines: "format telegram, token 12:ab-C, chat -100",
    url: "https://api.telegram.org/bot12:ab-C/sendMessage",
    body: z.strictObject({
      chat_id: z.literal("-100"),
      text: upTo(4096),
      entities: z.tuple([z.strictObject({
        type: z.literal("pre"),
        offset: z.literal(0),
        length: z.int(),
      })]),
    }).refine(({ text, entities }) => entities[0].length === text.length),
  },
  {
    lines: `format pagerduty, token ${KEY}`,
    url: "https://events.pagerduty.com/v2/enqueue",
    body: z.object({
      routing_key: z.literal(KEY),
      event_action: z.literal("trigger"),
      dedup_key: upTo(255),
      payload: z.object({
        summary: upTo(1024),
        source: z.string().min(1),
        severity: z.enum(["critical", "error", "warning", "info"]),
      }),
    }),
  },
];

Deno.test("whatever a service printed, each format's request is one that its receiver accepts", async () => {
  const piece = fc.constantFrom("a", "`", "```", "\n", '"', "\\", "ü", "😀", "@everyone", "[x](y)");
  const run = fc.tuple(piece, fc.nat(3000)).map(([text, times]) => text.repeat(times));
  const texts = fc.array(fc.oneof(piece, run), { maxLength: 12 }).map((all) =>
    `x${all.join("")}\n`
  );
  await fc.assert(fc.property(texts, (text) => {
    for (const service of SERVICES) {
      const [request, ...more] = requestsOf(targetOf(service.lines), letterOf(text));
      assert.ok(request !== undefined && more.length === 0);
      assert.equal(request.url, service.url);
      const [name, value] = "header" in service && service.header || [];
      if (name !== undefined) assert.equal(request.headers[name], value);
      const bytes = "bytes" in service && service.bytes || Infinity;
      assert.ok(new TextEncoder().encode(request.body).length <= bytes, service.lines);
      assert.doesNotMatch(request.body, /\\ud83d|\p{Cs}/u, "half a character");
      service.body?.parse(JSON.parse(request.body));
    }
  }));
});

Deno.test("PagerDuty pages again for a worse problem, and all is resolved at the end", () => {
  const target = targetOf(`format pagerduty, token ${KEY}`);
  const cases: readonly (readonly [Partial<News>, string])[] = [
    [{ fresh: [WARN] }, "trigger pentad/c1/warn"],
    [{ fresh: [BAD], others: [WARN] }, "trigger pentad/c1/bad"],
    [{ occasion: "daily", fresh: [], others: [BAD] }, "trigger pentad/c1/bad"],
    [{ occasion: "over", fresh: [] }, "resolve pentad/c1/bad, resolve pentad/c1/warn"],
    [{ occasion: "daily", fresh: [] }, "resolve pentad/c1/bad, resolve pentad/c1/warn"],
    [{ occasion: "test", fresh: [] }, "trigger pentad/c1/test-1"],
  ];
  for (const [news, expected] of cases) {
    const events = requestsOf(target, letterOf("text", news)).map(({ body }) => JSON.parse(body));
    assert.equal(events.map((it) => `${it.event_action} ${it.dedup_key}`).join(", "), expected);
  }
});

Deno.test("a webhook that lacks what its format needs is refused, without quoting a token", () => {
  for (
    const [lines, fault] of [
      ["format slack, url https://x/", /format must be one of discord, teams/],
      ["format discord", /"url" is missing/],
      ["secret s", /"url" is missing/],
      ["format ntfy, url https://ntfy.example", /url must end with the topic/],
      ["format gotify, url https://x/", /"token" is missing; it must be the token of an app/],
      ["format telegram, token hunter2/.., chat 1", /"token" must be the token of a bot/],
      ["format telegram, token 1:a", /"chat" is missing/],
      ["format pagerduty, token hunter2", /"token" must be an integration key/],
      ["url https://x/, token hunter2", /"token" does not belong to this format/],
    ] as const
  ) {
    const { targets, faults: [said = ""] } = read(lines);
    assert.deepEqual(targets, []);
    assert.match(said, fault);
    assert.doesNotMatch(said, /hunter2/);
  }
});

Deno.test("a token stays out of the reason why a delivery failed", async () => {
  const listen = { port: 0, hostname: "127.0.0.1", onListen: () => {} };
  await using server = Deno.serve(listen, ({ url }) => new Response(url, { status: 401 }));
  const lines =
    `format telegram, url http://127.0.0.1:${server.addr.port}, token 1:hunter2, chat 1`;
  const { isSent, why } = await send(targetOf(lines), letterOf("text"));
  assert.equal(isSent, false);
  assert.match(why ?? "", /^The server responded with 401: .*\/sendMessage$/);
  assert.doesNotMatch(why ?? "", /hunter2/);
});
