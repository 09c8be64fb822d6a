/**
 * An administrator uses the console by keyboard, through a floating address, while the host that
 * serves it loses its power. Two nodes and Chromium each have a network namespace.
 */
import assert from "node:assert/strict";
import type { Browser } from "playwright-core";
import { MARKUP, Visitor } from "../../cli/console/visitor.ts";
import { CHROMIUM_MISSING, openBrowser } from "../../support/browser.ts";
import { addLogin, PASSWORD } from "../../support/console.ts";
import { LocalCluster, type LocalNode } from "../../support/local_cluster.ts";
import { Namespaces, namespacesMissing } from "../../support/namespaces.ts";
import { pentad } from "../../support/pentad_command.ts";
import { isSkipped } from "../../support/skip.ts";

const NAME = "the console in Chromium follows a takeover of its own address";
const COMMAND = `sh -c 'echo "${MARKUP}"; exec sleep 100000'`;
const WAIT_MS = 120_000;
/** The namespace after those of the nodes. */
const BROWSER = 2;

/** The command connects to each node's console, so it must run inside the test's network. */
async function enableConsole(node: LocalNode, network: Namespaces): Promise<void> {
  const words = ["--socket", node.socket, "console", "enable", "--wait", "120"];
  const [program = "", ...args] = [...network.prefix(BROWSER), ...pentad(), ...words];
  const { success, stderr } = await new Deno.Command(program, { args, stdin: "null" }).output();
  assert.ok(success, new TextDecoder().decode(stderr));
}

async function logIn(browser: Browser, address: string, name: string): Promise<Visitor> {
  const visitor = await Visitor.of(browser);
  await visitor.page.goto(`https://${address}:8845/`);
  await visitor.type("Name", name);
  await visitor.type("Password", PASSWORD);
  await visitor.inspect();
  await visitor.press("Log in");
  await visitor.sees("Live from");
  return visitor;
}

async function addService(admin: Visitor): Promise<void> {
  await admin.press("Add a resource");
  await admin.type("Name", "web");
  await admin.type("Command", COMMAND);
  await admin.press("Review");
  await admin.sees("pentad ha add exec:web --command 'sh -c", admin.dialog);
  await admin.sees("+exec: web", admin.dialog);
  await admin.sees(/exec:web.*Runs on node/, admin.dialog.getByRole("row"));
  await admin.inspect();
  await admin.confirm("Add");
  await admin.sees("Add a resource", admin.page.locator("button:focus"));
}

async function editService(admin: Visitor): Promise<void> {
  await admin.follow("shop");
  await admin.follow("exec:web");
  await admin.sees(MARKUP, admin.page.getByRole("log"));
  await admin.press("Edit");
  await admin.type("Cleanup", "echo a mistake");
  await admin.press("Review");
  await admin.confirm("Save");
  await admin.sees("echo a mistake", admin.page.getByRole("definition"));
  await admin.inspect();
}

async function askAboutDeath(viewer: Visitor, home: string, other: string): Promise<void> {
  await viewer.follow("Cluster");
  await viewer.follow("heartbeat : ok");
  await viewer.sees(/seq=\d+, vote=1, online=2\/2/, viewer.page.getByRole("log"));
  await viewer.follow(new RegExp(`^${home} Online`));
  await viewer.sees(new RegExp(`exec:web${home}Runs on ${other}\\d+ s`));
  await viewer.inspect();
}

async function readIncident(admin: Visitor, home: string, other: LocalNode): Promise<void> {
  await admin.follow("Incidents");
  await admin.sees(`no heartbeat from ${home}`, admin.page.getByRole("row"));
  // On a busy machine, the daemon may name a stall of its own as the cause.
  const { incidents } = await (await other.api("GET", "/v1/explain?summary=true")).json();
  await admin.sees(incidents[0].summary.because, admin.page.locator(".cause"));
  const lanes = admin.page.locator(".lane");
  await admin.sees(new RegExp(`^${home}.*DetectionProof of death`), lanes);
  await admin.sees(new RegExp(`^${other.name}.*exec:webStart`), lanes);
  await admin.page.getByRole("img", { name: /^Lease margin: node. from/ }).locator("canvas")
    .waitFor();
  await admin.inspect();
}

async function undoEdit(admin: Visitor): Promise<void> {
  await admin.follow("History");
  await admin.sees("console:alice@", admin.row("ha set exec:web"));
  await admin.follow("ha set exec:web");
  await admin.sees("+\tcleanup echo a mistake");
  await admin.inspect();
  await admin.press("Undo");
  await admin.sees("-\tcleanup echo a mistake", admin.dialog);
  await admin.confirm("Undo");
}

async function story(cluster: LocalCluster, network: Namespaces, browser: Browser): Promise<void> {
  const first = cluster.node(0);
  const floating = network.address(49);
  await first.run("ha", "add", "ip:front", "--address", `${floating}/24`, "--wait", "120");
  await enableConsole(first, network);
  await addLogin(first, "alice", "change");
  await addLogin(first, "victor", "view");
  const admin = await logIn(browser, floating, "alice");
  await addService(admin);

  await first.run("ha", "add", "group:shop", "--members", "ip:front,exec:web");
  const { resources } = await first.until(
    "the group is protected, on one node",
    ({ protection, resources }) =>
      protection?.protected === true && protection.services === 1 &&
      resources.every(({ state, node }) => state === "started" && node === resources[0]?.node),
    WAIT_MS,
  );
  const at = cluster.nodes.findIndex(({ name }) => name === resources[0]?.node);
  const [home, other] = [cluster.node(at), cluster.node(1 - at)];
  await admin.sees(`Live from ${home.name}`);
  await admin.sees("shop survives the loss of any one host");
  await admin.sees(new RegExp(`Running${floating}/24${home.name}.*Protected`), admin.row("shop"));
  await admin.inspect();
  await editService(admin);
  await admin.follow("Services");
  const viewer = await logIn(browser, network.address(1 - at), "victor");
  await askAboutDeath(viewer, home.name, other.name);

  await admin.page.evaluate(`globalThis.claims = [];
    new MutationObserver(() => claims.push(document.querySelector(".connection")?.textContent))
      .observe(document.body, { subtree: true, childList: true, characterData: true })`);
  // With the cable out first, nothing tells the browser that its connections are dead.
  await network.plug(at, false);
  await home.powerCut();
  await viewer.sees("Link between nodeA and nodeB: broken");
  await viewer.inspect();
  await viewer.page.close();
  await admin.sees(`Live from ${other.name}`);
  await admin.sees(
    new RegExp(`Running${floating}/24${other.name}.*Not protected`),
    admin.row("shop"),
  );
  await admin.sees(`shop runs on ${other.name}, but has no standby`);
  await admin.sees(`Replace ${home.name}`, admin.page.getByRole("link"));
  const claims = await admin.page.evaluate<string[]>("claims");
  assert.equal(claims[claims.indexOf(`Live from ${other.name}`) - 1], "Not live");
  await admin.inspect();

  await readIncident(admin, home.name, other);
  await undoEdit(admin);
  assert.doesNotMatch(await other.run("config", "get", "ha/resources.cfg"), /mistake/);
  await other.run("console", "login", "revoke", "alice");
  await admin.sees("Your session has ended");
  assert.doesNotMatch(await admin.page.content(), /shop|node[AB]/);
}

Deno.test({
  name: NAME,
  ignore: isSkipped(NAME, CHROMIUM_MISSING ?? await namespacesMissing()),
  async fn() {
    const network = await Namespaces.make(3);
    const names = ["nodeA", "nodeB"];
    const cluster = new LocalCluster({ names, disk: true, watchdog: "process", network });
    try {
      // Chromium starts first: on a busy machine, its start could be an incident of its own.
      await using browser = await openBrowser(network.prefix(BROWSER));
      await cluster.form("standard");
      await cluster.turnOffPadding();
      await story(cluster, network, browser);
    } finally {
      await cluster.close();
      await network.close();
    }
  },
});
