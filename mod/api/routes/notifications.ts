/** `/v1/notifications`: the targets that pentad notifies when something needs attention. @module */
import * as z from "zod";
import { ProblemError } from "../../base/problem/problem.ts";
import { parseSections, printSections, withProperties, withSection } from "../../ha/mod.ts";
import { sendTest } from "../notify/notifier.ts";
import { NOTIFICATIONS_FILE, readTargets, type Target } from "../notify/targets.ts";
import { targetOf, TARGETS_MAX } from "../notify/targets.ts";
import { DONE, done, json, type Route, route } from "../route.ts";
import { removeOnce, updateFile } from "../transact.ts";

const KIND = z.enum(["mail", "webhook", "script"]);
const NAME = /^[A-Za-z0-9][\w.-]{0,63}$/;
const TARGET = z.lazy(() =>
  z.strictObject({
    name: z.string(),
    kind: KIND,
    to: z.string().meta({ description: "Where messages go: email addresses, a URL or a command" }),
    daily: z.string().nullable(),
    only_bad: z.boolean().meta({ description: "True if warnings are omitted" }),
  })
);

export const notificationRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/notifications",
    summary: "Lists the notification targets",
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({
          schema: z.literal("pentad.notifications/1"),
          targets: z.array(TARGET),
          faults: z.array(z.string()),
        })
      ),
    },
    problems: ["join.not-a-member"],
    handle: ({ node }) => {
      const { targets, faults } = readTargets(node.read(NOTIFICATIONS_FILE));
      return json({ schema: "pentad.notifications/1", targets: targets.map(shown), faults });
    },
  }),
  route({
    method: "PUT",
    path: "/v1/notifications/{name}",
    summary: "Adds a target, or changes it; null removes a property",
    body: z.strictObject({
      kind: KIND,
      properties: z.record(z.string(), z.string().max(1024).nullable()),
    }),
    answer: { status: 200, content: TARGET },
    problems: ["notify.bad-target", "ha.bad-file", "config.no-quorum"],
    async handle(call) {
      const { kind, properties } = call.body;
      const name = nameIn(call.parameters.name);
      let target: Target | string = "";
      await updateFile(call, NOTIFICATIONS_FILE, (text) => {
        const file = parseSections(text);
        const old = file.sections.find(({ id }) => id === name);
        const blank = { type: kind, id: name, lines: [], at: 1 };
        const changed = withProperties(old?.type === kind ? old : blank, properties);
        const next = printSections({ head: [], sections: [changed] });
        // Parse the text just generated for this target, to catch a value that contains a line
        // break and would inject a line into the configuration file.
        const { sections } = parseSections(next);
        target = sections.length === 1 && sections[0] !== undefined ? targetOf(sections[0]) : next;
        if (typeof target === "string") throw new ProblemError("notify.bad-target", target);
        if (old === undefined && file.sections.length >= TARGETS_MAX) {
          throw new ProblemError(
            "notify.bad-target",
            `there can be at most ${TARGETS_MAX} targets`,
          );
        }
        const others = file.sections.filter((each) => each !== old);
        return printSections({ ...file, sections: withSection(others, changed) });
      });
      return json(shown(target as unknown as Target));
    },
  }),
  route({
    method: "DELETE",
    path: "/v1/notifications/{name}",
    summary: "Removes a target",
    answer: { status: 200, content: DONE },
    problems: ["notify.no-such-target", "ha.bad-file", "config.no-quorum"],
    async handle(call) {
      const name = nameIn(call.parameters.name);
      await updateFile(
        call,
        NOTIFICATIONS_FILE,
        (text) =>
          removeOnce(call, "notify.no-such-target", () => {
            const file = parseSections(text);
            const sections = file.sections.filter(({ id }) => id !== name);
            if (sections.length === file.sections.length) throw unknown(name);
            return printSections({ ...file, sections });
          }),
      );
      return done();
    },
  }),
  route({
    method: "POST",
    path: "/v1/notifications/{name}/test",
    summary: "Sends a test message from this node",
    answer: { status: 200, content: DONE },
    problems: ["notify.no-such-target", "notify.not-sent"],
    async handle({ node, parameters }) {
      const name = nameIn(parameters.name);
      const { targets } = readTargets(node.read(NOTIFICATIONS_FILE));
      const target = targets.find((each) => each.name === name);
      if (target === undefined) throw unknown(name);
      const why = await sendTest(node, target);
      if (why !== null) throw new ProblemError("notify.not-sent", why);
      return done();
    },
  }),
];

function nameIn(name = ""): string {
  if (NAME.test(name)) return name;
  throw new ProblemError("notify.bad-target", `"${name.slice(0, 80)}" is not a valid name`);
}

function unknown(name: string): ProblemError {
  return new ProblemError("notify.no-such-target", `there is no target "${name}"`);
}

function shown(target: Target): z.infer<typeof TARGET> {
  const { name, kind, daily, onlyBad: only_bad } = target;
  const to = target.kind === "mail"
    ? target.to
    : target.kind === "script"
    ? target.command.join(" ")
    // Show only the origin: the path or query of a chat webhook URL often contains its secret.
    : new URL(target.url).origin;
  return { name, kind, to, daily, only_bad };
}
