/**
 * `pentad demo`, without root if possible: it shows what it promises, and leaves nothing behind.
 */
import assert from "node:assert/strict";
import { executable, pentad } from "../support/pentad_command.ts";
import { DemoPlace } from "./demo_place.ts";

/** The user "nobody", which exists in every distribution. */
const NOBODY = 65_534;
const SETPRIV = [`--reuid=${NOBODY}`, `--regid=${NOBODY}`, "--clear-groups"];

/** The command that starts pentad; as an unprivileged user if that can be tested here. */
function commandIn({ folder, temporary }: DemoPlace): readonly string[] {
  const file = executable();
  if (Deno.uid() !== 0 || file === null) return pentad();
  const copy = `${folder}/pentäd of mine`;
  Deno.copyFileSync(file, copy);
  for (const path of [folder, temporary]) Deno.chownSync(path, NOBODY, NOBODY);
  return ["setpriv", ...SETPRIV, "env", `HOME=${folder}`, "PENTAD_CACHE=", copy];
}

Deno.test("pentad demo shows what it promises, and leaves nothing behind", async () => {
  const place = new DemoPlace();
  try {
    const { code, stdout, stderr } = await place.start(commandIn(place), "--json").output();
    const decoder = new TextDecoder();
    assert.equal(code, 0, decoder.decode(stderr));
    const { schema, checks } = JSON.parse(decoder.decode(stdout));
    assert.equal(schema, "pentad.demo/1");
    assert.ok(checks.length > 15 && checks.every(({ ok }: { ok: boolean }) => ok));
    place.mustBeClean();
  } finally {
    place.remove();
  }
});

Deno.test("pentad demo tells its story in at most 70 lines, with a sample of each stream", async () => {
  const place = new DemoPlace();
  try {
    const { code, stdout, stderr } = await place.start(commandIn(place)).output();
    const decoder = new TextDecoder();
    assert.equal(code, 0, decoder.decode(stderr));
    const text = decoder.decode(stdout);
    assert.ok(text.trimEnd().split("\n").length <= 70, text);
    for (const stream of ["heartbeat", "config", "ha", "storage", "join"]) {
      assert.match(text, new RegExp(`^ {3}${stream} +(?!none yet)\\S`, "m"));
    }
  } finally {
    place.remove();
  }
});

for (const how of ["SIGINT", "output"] as const) {
  Deno.test(`pentad demo leaves nothing behind when it is interrupted: ${how}`, async () => {
    const place = new DemoPlace();
    try {
      await place.cutOff(commandIn(place), 1, how);
    } finally {
      place.remove();
    }
  });
}
