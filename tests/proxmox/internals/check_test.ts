/** The probes of Proxmox VE's code, the check that keeps their result, and the refusals. */
import assert from "node:assert/strict";
import { outputOf } from "../../../mod/host/linux/system/command.ts";
import { PERL_FOLDER, SIGNALS_FOLDER } from "../../../mod/proxmox/host/paths.ts";
import { findBrokenReliances, renderCheck } from "../../../mod/proxmox/internals/check.ts";
import { expectCode, expectFunctions, inOrder } from "../../../mod/proxmox/internals/probes.ts";
import { renderRefusal } from "../../../mod/proxmox/internals/refusal.ts";
import { isSkipped, programsMissing } from "../../support/skip.ts";

type Install = (module: string, code: string) => void;

/** Runs a test on a root whose modules are empty, until it installs others. */
function testOnRoot(name: string, test: (root: string, install: Install) => Promise<void>): void {
  Deno.test({ name, ignore: isSkipped(name, programsMissing("perl")) }, async () => {
    const root = Deno.makeTempDirSync();
    const install: Install = (module, code) =>
      Deno.writeTextFileSync(`${root}${PERL_FOLDER}/PVE/${module}.pm`, `${code}\n1;\n`);
    try {
      Deno.mkdirSync(`${root}${PERL_FOLDER}/PVE/API2`, { recursive: true });
      Deno.mkdirSync(`${root}${SIGNALS_FOLDER}`, { recursive: true });
      for (const module of ["Cluster", "API2/Qemu", "API2/LXC"]) install(module, "");
      await test(root, install);
    } finally {
      Deno.removeSync(root, { recursive: true });
    }
  });
}

testOnRoot("a function must exist, and still be called at its place", async (root, install) => {
  const program = renderCheck([{
    consequence: "it's broken",
    probes: [
      ...expectFunctions("Job", "run"),
      expectCode("Job", "the calls", inOrder(/^sub run\b/, /first\(/, /second\(/)),
    ],
  }]);
  const table = [
    ["sub run {\n  first();\n\n  second();\n}", /^$/],
    ["sub start {\n  first();\n  second();\n}", /so it's broken: .* the function PVE::Job::run$/],
    ["sub run {\n  second();\n  first();\n}", /the calls/],
    ["sub run {\n  # first();\n  second();\n}", /the calls/],
    ["sub run {\n  first();\n}\nsub other {\n  second();\n}", /the calls/],
    ["sub run { first(); second() }", /^$/],
  ] as const;
  for (const [code, expected] of table) {
    install("Job", `package PVE::Job;\n${code}`);
    const faults = await findBrokenReliances(root, program);
    assert.match(faults.map(({ what }) => what).join(), expected, code);
  }
});

testOnRoot("the modules are loaded again only after a change", async (root, install) => {
  install("API2/Qemu", `open(my $log, '>>', '${root}/loads'); print $log 'x';`);
  const faults = await findBrokenReliances(root);
  assert(faults.some(({ what }) => what.includes("live migrations from this host are refused")));
  assert.deepEqual(await findBrokenReliances(root), faults);
  assert.equal(Deno.readTextFileSync(`${root}/loads`), "x");

  install("API2/Qemu", 'die "half installed";');
  assert.match(
    (await findBrokenReliances(root))[0]?.what ?? "",
    /cannot be checked: half installed/,
  );
});

testOnRoot("a start is refused only if no way to kill the guest is left", async (root, install) => {
  const refusal = renderRefusal("start it", "containerSocket", "containerGroup");
  const table = [
    ["/var/lib/lxc/$vmid/command", /^$/],
    ["dir.container = lxc/$vmid", /^$/],
    ["neither", /^Cannot start it safely: .*Fix: .*\[proxmox.host-changed\]/],
  ] as const;
  for (const [text, expected] of table) {
    install("LXC", `my $text = '${text}';`);
    const perl = ["perl", "-w", `-I${root}${PERL_FOLDER}`, "-Mstrict", "-MPVE::Cluster"];
    assert.match((await outputOf([...perl, "-e", refusal])).err, expected);
  }
});
