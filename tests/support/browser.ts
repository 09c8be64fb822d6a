/** The system's Chromium, for tests of the page. @module */
import type { Browser } from "playwright-core";
import { shellWord } from "../../mod/base/text/shell_word.ts";

const NAMES = ["chromium", "chromium-browser", "google-chrome"];

/** Where Chromium is installed; null if it is not. */
export const CHROMIUM = (Deno.env.get("PATH") ?? "").split(":")
  .flatMap((folder) => NAMES.map((name) => `${folder}/${name}`)).find(isFile) ?? null;

/** The reason to skip a test that needs Chromium; null if it is installed. */
export const CHROMIUM_MISSING = CHROMIUM === null ? "not installed: chromium" : null;

/**
 * Starts Chromium with all features disabled that contact other hosts. `prefix` is a command that
 * runs it, for example in a network namespace.
 */
export async function openBrowser(prefix: readonly string[] = []): Promise<Browser> {
  // Loading it takes a second and every permission, which `deno task bench --help` should not need.
  const { chromium } = await import("playwright-core");
  const launcher = Deno.makeTempFileSync({ prefix: "pentad-chromium-" });
  try {
    const command = [...prefix, CHROMIUM ?? "chromium"].map(shellWord).join(" ");
    Deno.writeTextFileSync(launcher, `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o700 });
    return await chromium.launch({
      executablePath: launcher,
      args: [
        ...["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync"],
        ...["--disable-background-networking", "--disable-component-update", "--no-proxy-server"],
      ],
    });
  } finally {
    Deno.removeSync(launcher);
  }
}

function isFile(path: string): boolean {
  try {
    return Deno.statSync(path).isFile;
  } catch {
    return false;
  }
}
