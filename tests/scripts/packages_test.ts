/** The packages for both architectures: names, metadata and reproducibility. */
import assert from "node:assert/strict";
import { gunzipSync } from "node:zlib";
import { packagesOf } from "../../scripts/build/packages/packages.ts";
import { safeRestart } from "../../scripts/build/packages/restart.ts";
import { TARGETS } from "../../scripts/build/target.ts";

/** How each distribution names an architecture. */
const NAMES: Readonly<Record<string, { readonly deb: string; readonly npm: string }>> = {
  x86_64: { deb: "amd64", npm: "x64" },
  aarch64: { deb: "arm64", npm: "arm64" },
};
const AR_HEADER = 60;

function make(machine: string): ReadonlyMap<string, Uint8Array> {
  const papers = [{ path: "man/man8/pentad.8", text: ".TH PENTAD 8\n" }];
  const program = new TextEncoder().encode("#!/bin/sh\n");
  const rest = { licence: "Licence", notices: [], seconds: 1_767_225_600 };
  return packagesOf({ version: "1.2.3", machine, program, papers, ...rest });
}

/** The second member of an ar(5) archive, which in a Debian package is control.tar.gz. */
function controlOf(deb: Uint8Array): string {
  const first = 8;
  const sizeAt = (at: number) =>
    Number(new TextDecoder().decode(deb.subarray(at + 48, at + 58)).trim());
  const second = first + AR_HEADER + sizeAt(first);
  const start = second + AR_HEADER;
  return new TextDecoder().decode(gunzipSync(deb.subarray(start, start + sizeAt(second))));
}

for (const { machine } of TARGETS) {
  Deno.test(`the packages for ${machine} name their architecture, and are reproducible`, () => {
    const made = make(machine);
    const names = NAMES[machine] ?? assert.fail(`${machine} has no names`);
    const of = (name: string) => made.get(name) ?? assert.fail([...made.keys()].join(" "));
    const control = controlOf(of(`pentad_1.2.3_${names.deb}.deb`));
    assert.match(control, new RegExp(`^Architecture: ${names.deb}$`, "m"));
    const rpm = new TextDecoder("latin1").decode(of(`pentad-1.2.3-1.${machine}.rpm`));
    assert.ok(rpm.includes(`\0linux\0${machine}\0`));
    assert.ok(rpm.includes("\0tar\0"), "the executable unpacks itself with tar");
    assert.match(
      control,
      /^Recommends: esmtp-run \|.* drbd-utils,.* rsync,.* thin-.*, mmdebstrap\nSuggests: .* resource-agents$/m,
    );
    const npm = new TextDecoder().decode(gunzipSync(of(`pentad-1.2.3-${names.npm}.tgz`)));
    assert.match(npm, new RegExp(`"cpu": \\[\\s*"${names.npm}"\\s*\\]`));
    assert.deepEqual(make(machine), made);
  });
}

Deno.test("a package restarts the daemon only if the disarming has succeeded, and never fails", () => {
  const script = safeRestart("echo restart", "").replaceAll("/usr/bin/pentad", "pentad");
  for (const code of [0, 1]) {
    const { success, stdout, stderr } = new Deno.Command("sh", {
      args: ["-ec", `pentad() { echo "$2"; return ${code}; }\n${script}`],
    }).outputSync();
    const [steps = "", said = ""] = [stdout, stderr].map((each) => new TextDecoder().decode(each));
    assert.ok(success);
    assert.equal(steps, `--before-restart\n${code === 0 ? "restart\n" : ""}--after-restart\n`);
    assert.equal(said.includes("install.not-restarted"), code !== 0);
  }
});
