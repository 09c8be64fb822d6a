/**
 * The eight everyday commands, for each kind of service, from the host that does not run it. What
 * they claim is checked on the hosts themselves. `deno test -A FILE -- KIND…` plays only some kinds.
 */
import assert from "node:assert/strict";
import { type Bed, findPeer, type Node, NODES } from "../bed/bed.ts";
import { command, testOffice } from "../servers/steps.ts";
import { KINDS, type ServiceKind } from "./kinds.ts";
import { describeBed } from "./root.ts";

async function exchangeKeys(bed: Bed): Promise<void> {
  for (const node of NODES) {
    await bed.shell(node, "systemctl -q enable --now ssh; pentad join trust --members");
  }
}

async function playCommands(bed: Bed, service: ServiceKind): Promise<void> {
  const { name, shell: [script, output] } = service;
  const identify = async (node: Node) => (await bed.run(node, service.identify)).out.trim();
  const findHost = async () => {
    const running: Node[] = [];
    for (const node of NODES) if (await identify(node) !== "") running.push(node);
    assert.ok(running.length <= 1, `${name} runs on one host at most`);
    return running[0];
  };
  const mustRun = async () => await findHost() ?? assert.fail(`${name} runs nowhere`);
  const type = async (node: Node, line: string) => {
    const screen = (await command(bed, node, `{ ${line}; }`)).trim();
    console.log(`${node}# ${line}\n${screen.split("\n").slice(-9).join("\n")}`);
    return screen;
  };
  const runsOn = (node: Node) => new RegExp(`^${name} is running on ${node}\\b.*\\.$`, "m");

  await service.protect(bed);
  const home = await mustRun();
  const away = findPeer(home);
  const row = new RegExp(`^${name}\t${service.kind}\trunning\t${home}\t`, "m");
  assert.match(await type(away, "pentad list"), row);
  assert.match(await type(away, `pentad status ${name} || [ $? = 3 ]`), runsOn(home));
  assert.match(await type(away, `pentad logs ${name}`), service.logged);
  assert.match(await type(away, script), output);

  const firstRun = await identify(home);
  const restarted = await type(away, `pentad restart ${name}`);
  const host = await mustRun();
  assert.match(restarted, runsOn(host));
  assert.notEqual(await identify(host), firstRun);

  assert.match(await type(findPeer(host), `pentad stop ${name}`), /is stopped, until you run/);
  assert.equal(await findHost(), undefined);
  const started = await type(findPeer(host), `pentad start ${name}`);
  const target = findPeer(await mustRun());
  assert.match(started, runsOn(findPeer(target)));

  const moved = await type(target, `pentad move ${name}`);
  assert.match(moved, service.method);
  assert.match(moved, runsOn(target));
  assert.equal(await findHost(), target);
}

testOffice("the everyday commands work for each kind of service, from the other host", {
  "the hosts exchange their SSH keys": exchangeKeys,
  async "each kind takes the eight commands"(bed) {
    const failures: unknown[] = [];
    for (const kind of Deno.args.length > 0 ? Deno.args : Object.keys(KINDS)) {
      const service = KINDS[kind] ?? assert.fail(`there is no kind "${kind}"`);
      // The bed takes minutes to make, so one kind's failure does not hide those of the others.
      await playCommands(bed, service).catch((error) => {
        console.log(`${kind} has FAILED: ${error.stack}`);
        failures.push(kind);
      });
    }
    assert.deepEqual(failures, []);
  },
}, describeBed);
