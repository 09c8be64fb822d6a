/** Uses the console in Chromium by keyboard alone, and watches for what must never happen. @module */
import assert from "node:assert/strict";
import axe from "axe-core";
import type { Browser, BrowserContextOptions, Locator, Page } from "playwright-core";

/** Text that would run a script if it were taken for HTML. */
export const MARKUP = "<img src=x onerror=alert(1)>";

const WAIT_MS = 180_000;
const TABS_MAX = 100;

export class Visitor {
  readonly page: Page;
  readonly dialog: Locator;
  /** Errors of the page, violations of its security policy, and scripts that were not its own. */
  readonly #faults: string[] = [];

  private constructor(page: Page) {
    this.page = page;
    this.dialog = page.getByRole("dialog");
    page.setDefaultTimeout(WAIT_MS);
    page.on("pageerror", (error) => this.#faults.push(error.stack ?? String(error)));
    page.on("dialog", () => this.#faults.push("a text ran as a script"));
    page.on("console", (line) => {
      // Chromium also logs each refused or failed request.
      const isFault = line.type() === "error" && !line.text().startsWith("Failed to load resource");
      if (isFault) this.#faults.push(line.text());
    });
  }

  static async of(browser: Browser, options: BrowserContextOptions = {}): Promise<Visitor> {
    return new Visitor(await browser.newPage({ ignoreHTTPSErrors: true, ...options }));
  }

  /** Waits until a text is shown. A failure quotes the page. */
  async sees(text: string | RegExp, within: Locator = this.page.locator("body")): Promise<void> {
    try {
      await within.filter({ hasText: text }).first().waitFor();
    } catch (cause) {
      const shown = await this.page.locator("body").innerText();
      throw new Error(`The page does not show ${text}:\n${shown}\n${this.#faults}`, { cause });
    }
  }

  /** The row of a table that begins with this name. */
  row(name: string): Locator {
    const head = this.page.getByRole("link", { name, exact: true });
    return this.page.getByRole("row").filter({ has: head });
  }

  /** Presses a button; while a dialog is open, one of its own. */
  async press(name: string): Promise<void> {
    const scope = await this.dialog.count() > 0 ? this.dialog : this.page;
    const button = scope.getByRole("button", { name, exact: true });
    await this.#tabTo(button);
    await button.and(this.page.locator(':not([aria-disabled="true"])')).waitFor();
    await this.page.keyboard.press("Enter");
  }

  async follow(name: string | RegExp): Promise<void> {
    await this.#tabTo(this.page.getByRole("link", { name, exact: true }).first());
    await this.page.keyboard.press("Enter");
  }

  async type(label: string, text: string): Promise<void> {
    await this.#tabTo(this.page.getByRole("textbox", { name: label, exact: true }));
    await this.page.keyboard.press("Control+A");
    await this.page.keyboard.insertText(text);
  }

  /** Confirms the change under review, waits for its end, and leaves the dialog. */
  async confirm(verb: string): Promise<void> {
    await this.press(verb);
    await this.sees("Done", this.dialog.getByRole("status"));
    await this.page.keyboard.press("Escape");
    await this.dialog.waitFor({ state: "detached" });
  }

  /** Asserts that the screen is accessible and fits, and that nothing has gone wrong so far. */
  async inspect(): Promise<void> {
    const { page } = this;
    if (await page.evaluate("globalThis.axe === undefined")) await page.evaluate(axe.source);
    const violations = await page.evaluate(`axe.run({ resultTypes: ["violations"] }).then((all) =>
      all.violations.map(({ id, nodes }) => id + ": " + nodes[0].html))`);
    assert.deepEqual(violations, [], page.url());
    assert.ok(
      await page.evaluate("document.documentElement.scrollWidth <= innerWidth"),
      page.url(),
    );
    assert.equal(await page.locator('img:not([src="/icon.svg"])').count(), 0);
    assert.deepEqual(this.#faults, []);
  }

  /** Presses Tab until an element has the focus, and asserts that the focus can be seen. */
  async #tabTo(target: Locator): Promise<void> {
    await target.waitFor();
    const focused = target.and(this.page.locator(":focus"));
    for (let tabs = 0; await focused.count() === 0; tabs++) {
      assert.ok(tabs < TABS_MAX, `the keyboard does not reach ${target}`);
      await this.page.keyboard.press("Tab");
    }
    const outline = await this.page.evaluate(
      "getComputedStyle(document.activeElement).outlineStyle",
    );
    assert.equal(outline, "solid", `the focus on ${target}`);
  }
}
