/** The page of `pentad page` in Chromium, with states that a fake node can show at will. */
import assert from "node:assert/strict";
import type { Browser, Route } from "playwright-core";
import type { ProofAhead } from "../../../mod/base/cluster/death_outlook.ts";
import { ProblemError } from "../../../mod/base/problem/problem.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { healthy } from "../../api/fakes/healthy.ts";
import { PROTECTED, withVerdict } from "../../api/fakes/verdicts.ts";
import { withProtected } from "../../operations/interrupted/protect.ts";
import { CHROMIUM_MISSING, openBrowser } from "../../support/browser.ts";
import { isSkipped } from "../../support/skip.ts";
import { withDaemon, type World } from "../world.ts";
import { MARKUP, Visitor } from "./visitor.ts";

const STATUS = "**/v1/status*";
const VERDICT = "web survives the loss of any one host";
const PHONE = { viewport: { width: 360, height: 740 }, colorScheme: "dark" } as const;

async function withLink(
  { cli }: World,
  words: readonly string[],
  body: (link: string) => Promise<void>,
) {
  const [printed, end] = [Promise.withResolvers<string>(), new AbortController()];
  const given = { heard: printed.resolve, signal: end.signal };
  const run = cli(["page", "--listen", "127.0.0.1:0", ...words], given);
  try {
    await body(
      (await Promise.race([printed.promise, run.then(({ err }) => assert.fail(err))])).trim(),
    );
  } finally {
    end.abort();
    await run;
  }
}

function protect(node: FakeNode): void {
  const protection = {
    code: "ha.protected",
    cause: "ready",
    reason: "nodeB is ready to take over",
    remedy: "",
    service: "exec:web",
    takeover_node: "nodeB",
    outage_s: 20.2,
  } as const;
  node.document = healthy();
  node.document.resources = node.document.resources.map((each) => ({ ...each, protection }));
  node.put("ha/resources.cfg", "exec: web\n\tcommand httpd\n");
}

async function neverStale(browser: Browser, node: FakeNode, link: string): Promise<void> {
  protect(node);
  const visitor = await Visitor.of(browser);
  const { page } = visitor;
  const verdict = page.getByRole("heading", { level: 1 });
  const mustDoubt = async (banner: string) => {
    await visitor.sees(banner, page.getByRole("alert"));
    await page.locator("main.doubtful").waitFor();
    assert.ok(await page.getByRole("button", { name: "Add a resource" }).isDisabled());
  };
  await page.clock.install();
  await page.goto(link);
  await visitor.sees(VERDICT, verdict);
  await visitor.sees("about 21 s of outage", visitor.row("exec:web"));
  assert.equal(new URL(page.url()).hash, "", "the token has left the address bar");

  // A connection that falls silent reports no error.
  await page.route(STATUS, () => {});
  await mustDoubt("Not live");
  await visitor.sees("The state of the services is unknown", verdict);
  await visitor.inspect();
  await page.unroute(STATUS);
  await visitor.sees(VERDICT, verdict);

  // While a laptop sleeps, only the time of day moves on. No timeout has fired when it wakes.
  await page.clock.pauseAt(await page.evaluate<number>("Date.now()") + 60_000);
  const tick = () => page.clock.runFor(300);
  do await tick(); while (await page.getByText("Live from nodeA").count() === 0);
  await page.route(STATUS, () => {});
  await page.clock.setSystemTime(await page.evaluate<number>("Date.now()") + 8 * 3_600_000);
  for (let ticks = 0; ticks < 3; ticks++) await tick();
  await visitor.sees(/Not live.*8 h \d+ min ago/);
  await page.unroute(STATUS);
  await page.clock.resume();
  await visitor.sees(VERDICT, verdict);

  node.document.quorate = false;
  await mustDoubt("nodeA has no quorum");
  await visitor.inspect();
  await page.close();
}

async function lostAnswer(browser: Browser, node: FakeNode, link: string): Promise<void> {
  protect(node);
  const visitor = await Visitor.of(browser, PHONE);
  const { page, dialog } = visitor;
  await page.goto(link);
  await visitor.follow("exec:web");
  await visitor.press("Edit");
  await visitor.type("Command", "nginx");
  await visitor.inspect();
  await visitor.press("Review");
  await visitor.sees("+\tcommand nginx", dialog);
  assert.match(node.text("ha/resources.cfg"), /httpd/, "the review changes nothing");
  const keys: (string | undefined)[] = [];
  await page.route("**/v1/ha/resources/*", async (route: Route) => {
    if (route.request().method() !== "PATCH") return await route.continue();
    keys.push(route.request().headers()["idempotency-key"]);
    await (keys.length === 1 ? route.abort() : route.continue());
  });
  await visitor.press("Save");
  await visitor.sees("The change may have been made", dialog);
  await visitor.inspect();
  await visitor.confirm("Send again");
  assert.match(node.text("ha/resources.cfg"), /nginx/);
  assert.ok(keys.length === 2 && keys[0] !== undefined && keys[0] === keys[1], String(keys));
  await page.close();
}

/** An older daemon's answer has warnings, but no situations. */
async function olderDaemon(browser: Browser, node: FakeNode, link: string): Promise<void> {
  protect(node);
  const visitor = await Visitor.of(browser);
  const { page } = visitor;
  await page.goto(link);
  await visitor.sees("You do not need to do anything.");

  await page.route(STATUS, async (route: Route) => {
    const { situations: _, notes: __, ...older } = await (await route.fetch()).json();
    const advice = [{
      grade: "warn",
      code: "ha.disarmed",
      what: "HA rests",
      fix: "run pentad ha arm",
    }];
    await route.fulfill({ json: { ...older, advice } });
  });
  await visitor.sees(/HA rests.*Arm HA/, page.getByRole("region", { name: "Needs attention" }));
  await visitor.sees("exec:web survives", page.getByRole("heading", { level: 1 }));
  assert.doesNotMatch(await page.getByRole("main").innerText(), /do not need to do anything/);
  await page.unrouteAll({ behavior: "ignoreErrors" });
  await page.close();
}

async function failover(browser: Browser, node: FakeNode, link: string): Promise<void> {
  const silenceNodeB = (proofs: readonly ProofAhead[]) => {
    const status = withVerdict({ ...PROTECTED, code: "ha.not-running", cause: "fence" }, "nodeB");
    const down = { state: "down", silent_ms: 9000, proofs };
    node.document = {
      ...status,
      nodes: status.nodes.map((each) => each.self ? each : { ...each, ...down }),
      resources: status.resources.map((each) => ({ ...each, state: "fence" })),
    };
  };
  silenceNodeB([{ proof: "wait", in_ms: 12_000 }]);
  const visitor = await Visitor.of(browser);
  const { page } = visitor;
  const confirmations = page.getByRole("button", { name: /^Confirm/ });
  await page.goto(link);
  await visitor.sees("web is moving to nodeA", page.getByRole("heading", { level: 1 }));
  await visitor.sees(/in about 12 s.*You do not need to do anything/);
  await visitor.sees("Waiting for the failover", visitor.row("exec:web"));
  assert.equal(await confirmations.count(), 0);
  await visitor.follow("nodeB");
  await visitor.sees("not proven yet");
  assert.equal(await confirmations.count(), 0);

  silenceNodeB([]);
  await visitor.sees("Confirm dead", confirmations);
  await visitor.follow("Services");
  await visitor.sees("Confirm nodeB dead", confirmations);
  await page.close();
}

async function replaceHost(browser: Browser, node: FakeNode, link: string): Promise<void> {
  protect(node);
  const { document } = node;
  document.nodes = document.nodes.map((each) => each.self ? each : { ...each, state: "down" });
  document.ha = { ...document.ha, dead: ["nodeB"] };
  const why = '"nodeB" has the only current copy';
  node.replaceMember = () => Promise.reject(new ProblemError("config.irreplaceable", why));
  const visitor = await Visitor.of(browser, PHONE);
  const { page, dialog } = visitor;
  await page.goto(link);
  await visitor.sees("nodeB", page.getByRole("heading", { level: 1 }));
  await visitor.inspect();
  await visitor.follow("Replace nodeB");
  await visitor.sees(why, page.getByRole("alert"));
  assert.deepEqual(await page.getByRole("button").allInnerTexts(), []);

  node.replaceMember = ({ commit }) => {
    if (commit) document.nodes = document.nodes.filter(({ self }) => self);
    const disk = { name: "web", place: "vg0", bytes: 2 ** 30, spare: 0, address: null };
    return Promise.resolve([{ kind: "disk", ...disk }]);
  };
  await page.reload();
  await visitor.sees("The replica of web needs drbd-utils, and 1 GiB in vg0");
  await visitor.inspect();
  await visitor.press("Remove the old nodeB");
  await visitor.sees("The cluster would accept this", dialog);
  assert.ok(await dialog.getByRole("button", { name: "Remove" }).isDisabled());
  assert.equal(document.nodes.length, 2, "the review changes nothing");
  await dialog.getByRole("checkbox").check();
  await visitor.confirm("Remove");

  await page.reload();
  await visitor.sees("2. Remove the old nodeBDone");
  await visitor.press("Create a ticket");
  await visitor.sees("Let the new nodeB join", dialog);
  await page.close();
}

async function oneService(browser: Browser, node: FakeNode, link: string): Promise<void> {
  node.document = healthy();
  withProtected(node);
  const members = node.document.resources.map(({ id }) => id);
  const service = { name: "nginx", resource: "group:nginx", members, directories: ["/var/www"] };
  node.document = {
    ...node.document,
    groups: [{ id: service.resource, members }],
    services: [{
      ...service,
      inspected_by: ["nodeA", "nodeB"],
      findings: [],
      answered_at: {},
      stays_behind: ["/var/log/nginx"],
    }],
  };
  const visitor = await Visitor.of(browser);
  await visitor.page.goto(link);
  assert.doesNotMatch(await visitor.row("nginx").innerText(), /ocf:/);
  await visitor.sees("never answered on nodeB", visitor.row("nginx"));
  await visitor.follow("nginx");
  await visitor.sees("Stays behind/var/log/nginx");
  await visitor.press("Unprotect");
  await visitor.sees("nodeA gets the present content of /etc/nginx, /var/www", visitor.dialog);
  await visitor.inspect();
  await visitor.page.close();
}

async function chooseService(browser: Browser, node: FakeNode, link: string): Promise<void> {
  const out = ["cups", "getty@tty1", "nginx", "ssh"]
    .map((name) => `${name}.service   loaded active running ${MARKUP}\n`).join("");
  node.lookAtHost = () => Promise.resolve({ code: 0, out, err: "" });
  const visitor = await Visitor.of(browser, PHONE);
  await visitor.page.goto(link);
  await visitor.press("Protect a service");

  const choices = visitor.dialog.getByRole("combobox", { name: "Running services" });
  await choices.selectOption("cups");
  assert.deepEqual((await choices.locator("option").allTextContents()).slice(1), [
    `cups: ${MARKUP}`,
  ]);
  const field = visitor.dialog.getByRole("textbox", { name: "Service", exact: true });
  assert.equal(await field.inputValue(), "cups");
  await visitor.inspect();
  await visitor.page.close();
}

/** The API would refuse some of these names, but a member or a file could still bring them. */
function withMarkup(node: FakeNode): void {
  protect(node);
  const text = JSON.stringify(node.document).replaceAll(/nodeB|prod-a|placed|view 88/g, MARKUP);
  node.document = JSON.parse(text);
  node.document.resources = node.document.resources
    .map((each) => ({ ...each, endpoint: MARKUP, state: "error" }));
  node.past = node.past.map((each) => ({ ...each, author: MARKUP, reason: MARKUP }));
  node.recorded = [{
    seq: 1,
    at: node.document.at,
    node: null,
    stream: "heartbeat",
    code: "heartbeat.silent",
    text: `${MARKUP} is DOWN`,
    args: { node: MARKUP },
  }];
}

async function viewerWithMarkup(browser: Browser, node: FakeNode, link: string): Promise<void> {
  withMarkup(node);
  const visitor = await Visitor.of(browser, PHONE);
  const { page } = visitor;
  const refused: string[] = [];
  page.on("response", (response) => response.status() === 403 && refused.push(response.url()));
  await page.goto(link);
  for (
    const [name, text] of [
      ["Services", `web is not running.*The last error was: (hidden from viewers).*${MARKUP}`],
      ["exec:web", `Address${MARKUP}`],
      ["Cluster", `Hosts and links.*${MARKUP}`],
      ["Incidents", `${MARKUP} is DOWN`],
      ["History", `Number${MARKUP}`],
    ] as const
  ) {
    await visitor.follow(name);
    await visitor.sees(new RegExp(text.replaceAll(/[()]/g, "\\$&")), page.getByRole("main"));
    await visitor.inspect();
    assert.deepEqual(await page.getByRole("button").allInnerTexts(), [], name);
  }
  assert.deepEqual(refused, []);
  await page.close();
}

Deno.test({
  name: "the page in Chromium",
  ignore: isSkipped("the page in Chromium", CHROMIUM_MISSING),
  async fn(test) {
    await using browser = await openBrowser();
    await withDaemon(async (world) => {
      await withLink(world, ["--changes"], async (link) => {
        await test.step("silence, sleep and a lost quorum are never shown as live", () =>
          neverStale(browser, world.node, link));
        await test.step("a change without an answer is sent again with the same key", () =>
          lostAnswer(browser, world.node, link));
      });
      await withLink(world, [], async (link) => {
        await test.step("markup stays text, and a viewer gets no control that cannot work", () =>
          viewerWithMarkup(browser, world.node, link));
      });
      await withLink(world, ["--changes"], async (link) => {
        await test.step("a protected service is one row, and has a way back", () =>
          oneService(browser, world.node, link));
        await test.step("the host's other running services are offered for protection", () =>
          chooseService(browser, world.node, link));
        await test.step("an older daemon's warnings are shown in place of situations", () =>
          olderDaemon(browser, world.node, link));
        await test.step("a death can be confirmed only if the failover cannot go on without that", () =>
          failover(browser, world.node, link));
        await test.step("a dead host is replaced across a reload, unless that gives up data", () =>
          replaceHost(browser, world.node, link));
      });
    });
  },
});
