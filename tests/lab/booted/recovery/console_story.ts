/** The active host dies for good, and an administrator replaces it through the console in Chromium. @module */
import assert from "node:assert/strict";
import { findAddress } from "../../../../scripts/lab/debian/machines.ts";
import { shellWord } from "../../../../mod/base/text/shell_word.ts";
import { Visitor } from "../../../cli/console/visitor.ts";
import { openBrowser } from "../../../support/browser.ts";
import { BEGIN_SECONDS } from "../../forming.ts";
import { log } from "../reader.ts";
import type { BootedSite, NodeName } from "../site.ts";
import { installNewMachine } from "./hosts.ts";

const VIEWPORT = { width: 1100, height: 800 };
const PROTECTED = "nginx survives the loss of any one host";

/** Is called at each screen that is worth a picture. */
export type PageListener = (name: string, visitor: Visitor) => Promise<void>;

interface Roles {
  readonly active: NodeName;
  readonly standby: NodeName;
}

interface Scene extends Roles {
  readonly site: BootedSite;
  readonly admin: Visitor;
  readonly onPage: PageListener;
}

export async function replaceThroughConsole(
  site: BootedSite,
  { active, standby }: Roles,
  onPage: PageListener,
): Promise<void> {
  await site.run(standby, "pentad console enable --wait 120");
  const password = await site.run(standby, "pentad console login add alice --changes");

  await using browser = await openBrowser(site.lab.network.prefix);
  const admin = await Visitor.of(browser, { viewport: VIEWPORT });
  await admin.page.goto(`https://${findAddress(standby)}:8845/`);
  await admin.type("Name", "alice");
  await admin.type("Password", password.trim());
  await admin.press("Log in");

  const scene = { site, active, standby, admin, onPage };
  await watchFailover(scene);
  await replaceHost(scene);
}

async function watchFailover({ site, active, standby, admin, onPage }: Scene): Promise<void> {
  const { page } = admin;
  const headline = page.getByRole("heading", { level: 1 });
  await admin.sees(PROTECTED, headline);
  await onPage("healthy", admin);
  await page.evaluate(`globalThis.texts = new Set();
    new MutationObserver(() => texts.add(document.body.innerText))
      .observe(document.body, { subtree: true, childList: true, characterData: true })`);

  await site.cutPower(active);
  log(`${active} has lost its power`);
  await admin.sees(`nginx is moving to ${standby}, because ${active} has not answered`, headline);
  await admin.sees(/in about \d+ s.*You do not need to do anything/);
  await onPage("failover", admin);

  await admin.sees(`nginx runs on ${standby}, but has no standby`);
  await onPage("after-failover", admin);
  const texts = await page.evaluate<string[]>("[...texts]");
  assert.deepEqual(texts.filter((text) => /confirm.*dead|accept-loss/i.test(text)), []);
}

async function replaceHost({ site, active, admin, onPage }: Scene): Promise<void> {
  const { page, dialog } = admin;
  await admin.follow(`Replace ${active}`);
  await admin.sees("The replica of nginx needs drbd-utils");
  await onPage("replace", admin);
  await admin.press(`Remove the old ${active}`);
  await dialog.getByRole("checkbox").check();
  await admin.confirm("Remove");
  log(`the old ${active} is removed`);

  // Both a reload and the first screen lead back to the next step.
  await page.reload();
  await admin.sees(`2. Remove the old ${active}Done`);
  await installNewMachine(site, active, { hasPentad: true });
  await admin.follow("Services");
  await onPage("removed", admin);
  await admin.follow(`Replace ${active}`);

  await admin.press("Create a ticket");
  await admin.press("Review");
  await admin.press("Create the ticket");
  await admin.sees("On the new host, run this", dialog);
  const [ticket = "", command = ""] = await dialog.locator(".copyable code").allTextContents();
  await site.nodes[active].until("its daemon answers", () => true, BEGIN_SECONDS);
  log(`${active}# ${command}`);
  await site.run(active, `echo ${shellWord(ticket)} | ${command}`);
  await admin.sees(`${active} has joined`, dialog);

  await page.reload();
  await admin.sees(`${active} is a member, and its replicas are up to date`);
  await onPage("replaced", admin);
  await admin.follow("The first screen");
  await admin.sees(PROTECTED, page.getByRole("heading", { level: 1 }));
}
