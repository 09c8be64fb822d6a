/**
 * The network gate on booted hosts with real DRBD, for a whole server and a guest at once.
 *
 * PENTAD_LAB_STORIES selects stories, and PENTAD_LAB_ROUNDS (2) and PENTAD_LAB_OVERLOAD_SECONDS (60)
 * make them longer. PENTAD_LAB_KEEP names a directory that keeps the site, and
 * PENTAD_LAB_PACKAGE a Debian package to install on it.
 */
import assert from "node:assert/strict";
import { FIFTH_RELEASE } from "../../../../mod/base/build/build.ts";
import { labMissing } from "../../../../scripts/lab/missing.ts";
import { must } from "../../../../scripts/lab/shell.ts";
import { isSkipped, programsMissing } from "../../../support/skip.ts";
import { buildReleasedPackage } from "../../../twin/packages.ts";
import { BEGIN_SECONDS } from "../../forming.ts";
import { printEvidence } from "../evidence.ts";
import { log } from "../servers/steps.ts";
import { type BootedSite, NODE_NAMES, type NodeName, provideSite } from "../site.ts";
import { Observer } from "./observer.ts";
import { playRound, readTakeovers } from "./rounds.ts";
import { defineGated, GATED, makeGatesSite, peerOf, settle } from "./site.ts";

const NAME = "a gate silences a server and a guest with the lease, and at no other time";
const ROUNDS = Number(Deno.env.get("PENTAD_LAB_ROUNDS") ?? 2);
const OVERLOAD_SECONDS = Number(Deno.env.get("PENTAD_LAB_OVERLOAD_SECONDS") ?? 60);
const SWITCH_MS = 20_000;

const OVERLOAD = `for n in 1 2 3 4 5 6; do timeout $seconds sh -c 'while :; do :; done' & done
timeout $seconds sh -c 'while :; do dd if=/dev/zero of=/root/load bs=1M count=64 conv=fsync; done' 2> /dev/null &
wait; rm /root/load`;

type Story = (site: BootedSite, observer: Observer) => Promise<void>;

const STORIES: Readonly<Record<string, Story>> = {
  async takeovers(site, observer) {
    for (let round = 0; round < ROUNDS; round++) {
      // Each host gets both signals.
      const signal = round % 4 === 0 || round % 4 === 3 ? "STOP" : "KILL";
      log(await playRound(site, observer, { signal }));
    }
  },

  async control(site, observer) {
    const round = playRound(site, observer, { signal: "STOP", isControl: true });
    const { message } = await round.then(
      () => assert.fail("it passes without gates"),
      (error) => error,
    );
    log(`without the gates: ${message}`);
    assert.match(message, /after the takeover: guest arp, .*macvlan udp, server arp, .*server udp/);
  },

  restart: (site, observer) =>
    expectNoLoss(site, observer, (node) => site.run(node, "systemctl restart pentad")),

  overload: (site, observer) =>
    expectNoLoss(site, observer, async (node) => {
      await site.host(node).must(`seconds=${OVERLOAD_SECONDS}; ${OVERLOAD}`);
    }),

  /** Without its gate, a resource pauses and resumes by the code that 0.4.0 has. */
  async switch(site, observer) {
    for (const gate of [0, 1]) {
      await site.run(
        "nodeA",
        GATED.map((id) => `pentad ha set ${id} --network-gate ${gate}`).join("\n"),
      );
      const node = await settle(site, gate === 1);
      const since = Date.now();
      await observer.awaitWrites(node);

      await site.unplug(...NODE_NAMES, "witness");
      await new Promise((resolve) => setTimeout(resolve, SWITCH_MS));
      await site.plug(...NODE_NAMES, "witness");
      const backAt = Date.now();
      await observer.awaitWrites(node);

      const boots = observer.read(since).flatMap(({ sender, found }) =>
        found === undefined ? [] : `${sender} ${found}`
      );
      assert.equal(new Set(boots).size, GATED.length, "neither has restarted");
      const delays = ["server", "guest"].map((sender) => {
        const frames = observer.read(backAt).filter((frame) => frame.sender === sender);
        return `the ${sender} talks after ${(frames[0]?.at ?? NaN) - backAt} ms`;
      });
      log(`network_gate ${gate}: ${delays.join(", ")}`);
    }
  },

  async release(site, observer) {
    const folder = Deno.makeTempDirSync({ dir: site.lab.folder });
    const packages = {
      older: await buildReleasedPackage(folder, FIFTH_RELEASE),
      newer: `${site.lab.share}/pentad.deb`,
    };
    const install = async (node: NodeName, version: keyof typeof packages) => {
      const copy = ["sh", "-c", '"$@" "cat > /root/pentad.deb" < "$0"', packages[version]];
      await must(...copy, ...site.host(node).remote);
      await site.run(node, "dpkg --force-unsafe-io -i /root/pentad.deb; sync");
    };

    log("the active host is rolled back, and upgraded again");
    const node = await settle(site);
    await expectNoLoss(site, observer, async () => {
      await install(node, "older");
      await site.nodes[peerOf(node)].until("it says why it would wait", ({ ungated = [] }) => {
        return ungated.filter(({ why }) => why?.includes("older version")).length === GATED.length;
      }, BEGIN_SECONDS);
      await install(node, "newer");
    });

    log("it is rolled back, and loses power");
    await install(node, "older");
    await settle(site, false);
    await site.cutPower(node);
    const cutAt = Date.now();
    await observer.awaitWrites(peerOf(node));
    await site.nodes[peerOf(node)].until("both have started", ({ resources }) => {
      return resources.every(({ state }) => state === "started");
    }, BEGIN_SECONDS);
    const takeovers = readTakeovers(await site.nodes[peerOf(node)].events(), cutAt);
    assert.deepEqual(takeovers.map(({ proof }) => proof), ["wait", "wait"]);
    await site.boot(node);
    await install(node, "newer");
  },
};

/** The server numbers its frames, and a gate that has closed once would stay closed on the guest. */
async function expectNoLoss(
  site: BootedSite,
  observer: Observer,
  disturb: (node: NodeName) => Promise<unknown>,
): Promise<void> {
  const node = await settle(site);
  await observer.awaitWrites(node);
  const since = Date.now() - 1000;
  await disturb(node);
  assert.equal(await settle(site), node);
  await observer.awaitWrites(node);

  const frames = observer.read(since).filter(({ found }) => found !== undefined);
  const numbers = frames.filter(({ sender }) => sender === "server").map(({ sequence = NaN }) =>
    sequence
  );
  assert.deepEqual(numbers.filter((number, at) => at > 0 && number - 1 !== numbers[at - 1]), []);
  assert.equal(new Set(frames.map(({ sender, found }) => `${sender} ${found}`)).size, GATED.length);
  log(
    `${numbers.length} numbered frames in ${
      Math.round((Date.now() - since) / 1000)
    } s, and none is missing`,
  );
}

const missing = labMissing() ?? programsMissing("debootstrap", "python3");

Deno.test({ name: NAME, ignore: isSkipped(NAME, missing) }, async (test) => {
  const keep = Deno.env.get("PENTAD_LAB_KEEP");
  const deb = Deno.env.get("PENTAD_LAB_PACKAGE");
  const site = await provideSite(
    { ...keep && { keep }, ...deb && { package: deb } },
    makeGatesSite,
  );
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() =>
    keep === undefined ? site.lab.close() : site.cutPower(...NODE_NAMES, "witness")
  );
  cleanup.defer(() => site.hangUp());
  await defineGated(site);
  await using observer = await Observer.start(site);

  for (const name of Deno.env.get("PENTAD_LAB_STORIES")?.split(",") ?? Object.keys(STORIES)) {
    const story = STORIES[name] ?? assert.fail(`there is no story "${name}"`);
    if (await test.step(name, () => story(site, observer))) continue;
    return await printEvidence(site);
  }
});
