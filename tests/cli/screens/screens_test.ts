/**
 * The ten screens of `docs/status.md` are what a terminal shows for status documents of real daemons.
 * The pair with `nginx` ran on booted hosts with DRBD, and the pair with `web` on loopback.
 */
import assert from "node:assert/strict";
import { realIo } from "../../../mod/cli/io.ts";
import { Printer } from "../../../mod/cli/output/print.ts";
import { exitOf, printStatus } from "../../../mod/cli/output/status.ts";
import type { StatusDocument } from "../../../mod/node/view.ts";

const MANUAL = Deno.readTextFileSync(new URL("../../../docs/status.md", import.meta.url));

/** Each heading of the page, with its document, the exit code, and whether pentad needs overruling. */
const SCREENS = [
  ["A healthy pair", "healthy", 0, false],
  ["A failover is under way", "failover", 3, false],
  ["The standby is dead", "standby-dead", 3, false],
  ["A replica is catching up", "catching-up", 3, false],
  ["The witness is missing", "witness-missing", 3, false],
  ["A service fails on both hosts", "failing", 3, false],
  ["The standby and the witness are gone", "sole-survivor", 4, false],
  ["The active host and the witness are gone", "both-lost", 4, false],
  ["A host was removed by force", "forced", 3, true],
  ["A sole owner has died", "sole-owner-dead", 3, true],
] as const;

function show(status: StatusDocument): string {
  let screen = "";
  const out = (text: string | Uint8Array) => void (screen += text);
  const env = (name: string) => name === "NO_COLOR" ? "1" : undefined;
  printStatus(new Printer({ ...realIo(), out, env, terminal: true, columns: 100 }, null), status);
  return screen;
}

for (const [heading, name, exit, needsOverruling] of SCREENS) {
  Deno.test(`status: ${heading}`, () => {
    const status = JSON.parse(Deno.readTextFileSync(new URL(`./${name}.json`, import.meta.url)));
    const screen = show(status);
    const [, shown = ""] =
      /^```text\n([^]*?)^```/m.exec(MANUAL.split(`\n## ${heading}\n`)[1] ?? "") ?? [];

    assert.match(shown, /\nHOST .*\n/);
    assert.equal(screen.slice(0, shown.length), shown);
    assert.equal(exitOf(status), exit);
    assert.equal(/confirm-dead|--accept-loss/.test(screen), needsOverruling);
    assert.doesNotMatch(screen, /quorate|\bdc\b|state fence|\b(exec|group|systemd):/);
  });
}
