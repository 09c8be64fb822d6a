/**
 * `deno run -A scripts/console_picture.ts`: takes README's picture of the console, from a real pair
 * with a witness. It needs root, for network namespaces, and Chromium.
 *
 * @module
 */
import { openBrowser } from "../tests/support/browser.ts";
import { LocalCluster, type LocalNode } from "../tests/support/local_cluster.ts";
import { Namespaces } from "../tests/support/namespaces.ts";
import { servePage } from "./bench/console/page_process.ts";
import { answerHelp } from "./usage.ts";

const PICTURE = decodeURIComponent(new URL("../docs/images/console.png", import.meta.url).pathname);
const SERVICES = ["mail", "shop", "wiki"];
const WIDTH = 1000;

async function addServices(node: LocalNode): Promise<void> {
  for (const [at, name] of SERVICES.entries()) {
    const address = `192.0.2.${10 + at}/24`;
    await node.run("ha", "add", `ip:${name}`, "--address", address, "--interface", "eth0");
    await node.run("ha", "add", `exec:${name}`, "--command", "sleep infinity");
    await node.run("ha", "add", `group:${name}`, "--members", `ip:${name},exec:${name}`);
  }
  await node.until("all are protected", ({ protection, resources }) => {
    return protection?.protected === true && resources.every((each) => (each.running_s ?? 0) > 5);
  }, 120_000);
}

async function takePicture(node: LocalNode): Promise<void> {
  await using served = await servePage(node);
  await using browser = await openBrowser();
  const page = await browser.newPage({ viewport: { width: WIDTH, height: 800 } });
  await page.goto(served.link);
  const { y = 0, height = 0 } =
    await page.getByRole("region", { name: "Services" }).boundingBox() ?? {};
  await page.screenshot({
    path: PICTURE,
    clip: { x: 0, y: 0, width: WIDTH, height: y + height + 15 },
  });
}

answerHelp();
const network = await Namespaces.make(2);
const names = ["nodeA", "nodeB"];
const cluster = new LocalCluster({ names, disk: true, watchdog: "process", network });
try {
  await cluster.form("standard");
  await cluster.turnOffPadding();
  await addServices(cluster.node(0));
  await takePicture(cluster.node(0));
} finally {
  await cluster.close();
  await network.close();
}
console.log(PICTURE);
