/** Measures the web console. @module */
import { benchOpenPages } from "./open_pages.ts";
import { benchPage } from "./page.ts";

export async function benchConsole(): Promise<void> {
  await benchPage();
  await benchOpenPages();
}
