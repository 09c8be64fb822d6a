/** Measures the web console. @module */
import { benchOpenPages } from "./open_pages.ts";

export async function benchConsole(): Promise<void> {
  await benchOpenPages();
}
