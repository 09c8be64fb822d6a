/** The same calls give the same answers on the stand-in, and on a lab host with the real dm-thin. */
import assert from "node:assert/strict";
import { Lab } from "../../../../scripts/lab/lab.ts";
import { labMissing } from "../../../../scripts/lab/missing.ts";
import { must, type Ran, until } from "../../../../scripts/lab/shell.ts";
import { Rack } from "../../../support/rack.ts";
import { isSkipped, programsMissing } from "../../../support/skip.ts";
import { findMissing } from "../bed.ts";
import { AFTER_CUT, BEFORE_CUT, type Case, PRELUDE } from "./contract.ts";
import { INSTALL_MAPPER, Mapper } from "./mapper.ts";

const DISK_SIZE = "96M";

/** A host whose disk is /dev/shared. */
interface Host {
  run(script: string): Promise<Ran>;
  cutAndBoot(): Promise<void>;
}

async function expectAnswers(host: Host, cases: readonly Case[]): Promise<void> {
  for (const [what, script, expected] of cases) {
    const { out, err } = await host.run(`set +e; exec 2>&1; ${PRELUDE}\n${script}`);
    assert.match(`${out}${err}`.trim(), expected, `${what}: ${script}\nprints: ${out}${err}`);
  }
}

async function expectContract(host: Host): Promise<void> {
  await expectAnswers(host, BEFORE_CUT);
  await host.cutAndBoot();
  await expectAnswers(host, AFTER_CUT);
}

const REAL = "the kernel's device mapper keeps the contract";
const labLacks = labMissing() ?? programsMissing("thin_dump");

Deno.test({ name: REAL, ignore: isSkipped(REAL, labLacks) }, async () => {
  const lab = await Lab.make({ hosts: 1 });
  try {
    const host = lab.host(1);
    const attach = `modprobe -a loop dm-thin-pool; truncate -s ${DISK_SIZE} /disk/shared; sync
      cp -a "$(losetup --find --show /disk/shared)" /dev/shared`;
    await host.must(attach);
    await expectContract({
      run: (script) => host.run(script),
      async cutAndBoot() {
        await host.cut();
        await host.boot();
        await host.must(attach);
      },
    });
  } finally {
    await lab.close();
  }
});

const STAND_IN = "the stand-in keeps the contract, and lets go of the disk at its end";

Deno.test({ name: STAND_IN, ignore: isSkipped(STAND_IN, await findMissing()) }, async () => {
  const rack = await Rack.make({ names: ["host"], diskGib: 1 });
  {
    await using cleanup = new AsyncDisposableStack();
    cleanup.defer(() => rack.close());
    await must("truncate", "-s", DISK_SIZE, `${rack.folder}/shared`);
    const device = (await must("losetup", "--find", "--show", `${rack.folder}/shared`)).trim();
    cleanup.defer(async () => void await must("losetup", "--detach", device));
    const mapper = await Mapper.start(rack);
    cleanup.defer(() => mapper.close());

    const numbers = (await must("stat", "--format=%Hr %Lr", device)).trim();
    const boot = () => rack.boot("host", `mknod /dev/shared b ${numbers}; ${INSTALL_MAPPER}`);
    await boot();
    await expectContract({
      run: (script) => rack.run("host", script, 60),
      async cutAndBoot() {
        rack.host("host").freeze();
        await mapper.cutPower("host");
        await rack.cutPower("host");
        await boot();
      },
    });
  }
  await until("the disk is detached", 60, async () => {
    return !(await must("losetup", "--list", "--output=BACK-FILE")).includes(rack.folder);
  });
});
