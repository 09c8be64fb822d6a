/** What happens to the pair alone. Each service must serve again while the fault still lasts. @module */
import { pause } from "../../mod/host/linux/process/process_tracker.ts";
import { type Bed, findPeer, finishAll, type Node } from "./bed/bed.ts";
import type { Procedure, Scene } from "./lifecycle/procedure.ts";
import { FACTS } from "./services/all.ts";
import type { Twin } from "./twin.ts";

/** Many times what the removal of a standby takes, but less than the servers' own timeouts. */
const STANDBY_LIMIT_S = 45;
/** Trouble on the standby may need this long to reach the writer. */
const ONSET_MS = 8000;

/** Expects that a client which only waits for the server learns that it has gone. */
async function withWaitingClient(twin: Twin, work: () => Promise<boolean>): Promise<void> {
  const options = { session: crypto.randomUUID(), isPassive: true };
  await twin.pair.ask([], options);
  if (!await work()) return;
  const { isOk } = await twin.pair.ask([], { ...options, awaitsClose: true });
  if (!isOk) await twin.fail("after a planned move, a waiting client hangs on a dead connection");
}

async function move(bed: Bed, twin: Twin): Promise<void> {
  if (!twin.pair.isProtected) return;
  const target = findPeer(await bed.findActive(twin.service));
  const [id] = FACTS[twin.service].resources;
  await withWaitingClient(twin, async () => {
    const verb = twin.service === "nginx" ? `relocate ${id} ${target}` : `switchover ${id}`;
    if (await twin.command(`pentad ha ${verb}`) === null) return false;
    const hasMoved = await bed.findActive(twin.service, [target]).then(() => true, () => false);
    if (!hasMoved) await twin.fail(`it has not moved to ${target}`);
    return hasMoved;
  });
}

/** Moves the other services to the chosen one, so that the standby is only a standby. */
export async function gather({ bed, twins, active }: Scene): Promise<void> {
  await finishAll(twins.map(async (twin) => {
    if (await twin.pair.findNode() === active) return;
    await move(bed, twin);
    await twin.expectQuiet();
  }));
}

/** Expects that all services serve, and takes the steps through which the fault lasts. */
export async function endure(scene: Scene, when: string, seconds?: number): Promise<void> {
  await finishAll(scene.twins.map((twin) => twin.expectServingDespite(when, seconds)));
  await scene.meanwhile();
}

/** Cuts the power, and forgives what one server would lose too: nginx's and Redis's last writes. */
export async function cutPower(scene: Scene, node: Node): Promise<void> {
  await (await prepareCut(scene, node))();
}

/** Flushes nginx's files, and returns the cut, which forgives the writes from now on. */
export async function prepareCut({ bed, twins }: Scene, node: Node): Promise<() => Promise<void>> {
  const unflushed = twins.filter(({ service }) => !FACTS[service].isDurable)
    .map(({ ledger }) => ({ ledger, row: ledger.next - 2 }));
  await bed.rack.must(node, "if mountpoint -q /var/www; then sync -f /var/www; fi");
  if (twins.some(({ service, pair }) => service === "nginx" && !pair.isProtected)) {
    await bed.rack.must(node, "sync -f /var/www");
  }

  return async () => {
    await bed.cutPower(node);
    for (const { ledger, row } of unflushed) ledger.forgetFrom(row);
  };
}

async function reboot(scene: Scene, node: Node): Promise<void> {
  if (!await scene.bed.shutDown(node)) await scene.chosen.fail(`the shutdown of ${node} hangs`);
  await endure(scene, `while ${node} reboots`);
  await scene.bed.boot(node);
}

async function troubleStandby(scene: Scene, when: string, begin: string, end = ":"): Promise<void> {
  await gather(scene);
  scene.bed.isTroubled = true;
  await scene.bed.rack.must(scene.standby, begin);
  await pause(ONSET_MS);
  await endure(scene, when, STANDBY_LIMIT_S);
  await scene.bed.rack.must(scene.standby, end);
  scene.bed.isTroubled = false;
}

/** A host has its own process IDs, so this reaches no other server. */
function signalServers(signal: string): string {
  return `for id in $(pidof postgres mariadbd redis-server); do kill -${signal} $id || :; done`;
}

/** Requests keep arriving while commits wait, each on a connection of its own. */
function pileUpRequests({ service, pair, ledger }: Twin): void {
  if (!FACTS[service].isDurable || !pair.isProtected) return;
  const login = service === "postgresql" ? { user: "boss" } : {};
  for (let count = 0; count < 160; count++) {
    void pair.ask(FACTS[service].write(ledger.next++), { login });
  }
}

export const FAULTS: Readonly<Record<string, Procedure>> = {
  "move": {
    isTakeover: true,
    run: ({ bed, twins }) => finishAll(twins.map((twin) => move(bed, twin))),
  },
  "move-one": { run: ({ bed, chosen }) => move(bed, chosen) },
  "reboot": { canLast: true, isTakeover: true, run: (scene) => reboot(scene, scene.active) },
  "power-cut": {
    isTakeover: true,
    isSudden: true,
    canLast: true,
    async run(scene) {
      await cutPower(scene, scene.active);
      await endure(scene, `while ${scene.active} has no power`);
      await scene.bed.boot(scene.active);
    },
  },
  "standby-reboots": { canLast: true, run: (scene) => reboot(scene, scene.standby) },
  "standby-dies": {
    canLast: true,
    async run(scene) {
      await gather(scene);
      await scene.bed.cutPower(scene.standby);
      scene.twins.forEach(pileUpRequests);
      await pause(ONSET_MS);
      await endure(scene, "while the standby has no power", STANDBY_LIMIT_S);
      await scene.bed.boot(scene.standby);
    },
  },
  "standby-hangs": {
    run: (scene) =>
      troubleStandby(
        scene,
        "while the standby's server hangs",
        signalServers("STOP"),
        signalServers("CONT"),
      ),
  },
  "standby-crashes": {
    run: (scene) =>
      troubleStandby(scene, "after the standby's server crashed", signalServers("KILL")),
  },
  "standby-full": {
    run: (scene) =>
      troubleStandby(
        scene,
        "while the standby's disk is full",
        ": > /var/rest; fallocate -l 4G /var/filler || cat /dev/zero > /var/rest || :",
        "rm /var/filler /var/rest",
      ),
  },
};
