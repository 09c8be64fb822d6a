/** What `deploy` does about missing packages if apt cannot help. README's test has the real apt. */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { installHostPackages } from "../../../mod/cli/join/plain_host.ts";

async function equip(system: string, missing: string) {
  const installs: string[] = [];
  const note = await installHostPackages({
    run(words) {
      if (words.includes("apt-get")) installs.push(words.slice(-2).join(" "));
      const stdout = encodeText(words[0] === "cat" ? `ID=${system}\n` : missing);
      return Promise.resolve({ code: 0, stdout, stderr: "E: Unable to locate package\n" });
    },
  });
  return { note, installs };
}

Deno.test("a host that has all programs is left alone", async () => {
  assert.deepEqual((await equip("debian", "")).installs, []);
});

Deno.test("a package that stays missing is named with its remedy", async () => {
  const debian = await equip("debian", "drbdadm\nfuser\n");
  assert.equal(debian.installs.at(-1), "drbd-utils psmisc");
  assert.match(debian.note, /LACKS drbd-utils, psmisc \(E: Unable.*apt-get install .*psmisc there/);

  const fedora = await equip("fedora", "fuser\n");
  assert.deepEqual(fedora.installs, []);
  assert.match(fedora.note, /run dnf install psmisc there/);
});
