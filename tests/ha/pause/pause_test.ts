/** Each condition of a pause and of its resumption, one at a time. */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { bootId, nodeId, resourceId } from "../../../mod/base/id.ts";
import { reason } from "../../../mod/base/reason.ts";
import { after, instant } from "../../../mod/base/time.ts";
import { hasForeignDevices } from "../../../mod/ha/agents/vm/disk_links.ts";
import { HaContext } from "../../../mod/ha/context.ts";
import { HaFiles } from "../../../mod/ha/files/ha_files.ts";
import { Agent } from "../../../mod/ha/node/agent.ts";
import { Guard } from "../../../mod/ha/node/lease.ts";
import { Arming } from "../../../mod/ha/node/watchdog.ts";
import { EmergencyStop, type EmergencyStopParts } from "../../../mod/ha/pause/emergency_stop.ts";
import type { Pause } from "../../../mod/ha/pause/pause.ts";
import { PauseDriver, type PauseEvent } from "../../../mod/ha/pause/pause_driver.ts";
import { listPausableServices, ownsData } from "../../../mod/ha/pause/services.ts";
import { Restarts } from "../../../mod/ha/policy/restarts.ts";
import type { ProcessPort } from "../../../mod/host/ports.ts";
import { recordOf } from "../../../mod/sim/copies/records.ts";
import type { Change } from "../../../mod/streams.ts";
import { specOf } from "../desk.ts";

const DISK = resourceId("disk:data");
const [RECORD_PATH, RECORD] = recordOf(DISK, { nodes: ["nodeA", "nodeB"], writer: null });

const BYSTANDERS = {
  standing: { onKill() {}, onKilled() {} },
  reports: { tellVitals() {} },
  departure: { draining: false },
  onLapse() {},
} as unknown as EmergencyStopParts;

/** nodeA, which has run a replicated disk until its lease ended, and has a new lease. */
class PausedNode {
  readonly context: HaContext;
  readonly stop: EmergencyStop;
  readonly pause: Pause;
  readonly lease = new Guard();
  isCurrent = true;
  isSoleOwner: boolean;
  readonly files = new HaFiles();
  readonly #tree = new Map<string, Change>();
  #index = 0;

  constructor({ nodes = 2, hasSharedDisks = false, isSoleOwner = false, properties = "" } = {}) {
    const now = instant(1000);
    const context = new HaContext(nodeId(1), bootId("1".repeat(16)), { spec: specOf(nodes), now });
    const restarts = new Restarts(context, () => null);
    const agent = new Agent(context, { has: () => false, healthOf: (_, found) => found }, restarts);
    this.isSoleOwner = isSoleOwner;
    this.context = context;
    this.stop = new EmergencyStop(context, {
      ...BYSTANDERS,
      files: this.files,
      lease: this.lease,
      arming: new Arming(context),
      agent,
      hasSharedDisks,
      isSoleOwner: () => this.isSoleOwner,
      isCurrent: () => this.isCurrent,
    });
    this.pause = this.stop.pause;

    this.write(RECORD_PATH, RECORD);
    this.write("ha/resources.cfg", `disk: data\n\tstate started\n${properties}`);
    this.decide({});
    agent.onListed({ kind: "listed", running: [DISK] });
    this.lease.prove(now, 2000, now);
    this.pause.updatePlan();
    this.pause.begin();
  }

  write(path: string, text: string, whole = false): void {
    const index = ++this.#index;
    const change = { path, kind: "file", version: index, data: encodeText(text) } as Change;
    this.#tree.set(path, change);
    this.files.apply(
      { index, whole, changes: whole ? [...this.#tree.values()] : [change] },
      instant(1000),
    );
    this.pause.onApplied(whole);
  }

  decide({ own = "online", state = "started", node = 1, isSnapshot = false }): this {
    const services = { [DISK]: { state, node, target: null, tried: [] } };
    const status = { form: 1, nodes: { 1: { state: own } }, services };
    this.write("ha/manager_status", JSON.stringify(status), isSnapshot);
    return this;
  }

  /** Returns the tag of the order of this kind, if the host has just been given one. */
  takeOrder(kind: string): number | undefined {
    const order = this.context.take().find((effect) => effect.kind === kind);
    return order !== undefined && "tag" in order ? order.tag : undefined;
  }

  get fate(): string {
    if (this.pause.findObstacle() !== null) return "ends";
    return this.pause.isCleared ? "resumes" : "waits";
  }
}

const FATES: Record<string, Record<string, (node: PausedNode) => unknown>> = {
  resumes: {
    "nothing has happened": () => {},
    "it was fenced, and is back": (node) =>
      node.decide({ own: "fence", state: "fence" }).decide({}),
    "a snapshot has the same decisions": (node) => node.write("other", "", true),
  },
  waits: {
    "it has no lease": (node) => node.lease.lapse(instant(1000)),
    "it has passed no barrier": (node) => node.isCurrent = false,
    "it is still fenced": (node) => node.decide({ own: "fence", state: "fence" }),
    "it has only become sole owner since": (node) =>
      Object.assign(node, { isCurrent: false, isSoleOwner: true }),
  },
  ends: {
    "it was given away and back": (node) => node.decide({ node: 2 }).decide({}),
    "it was free for a while": (node) => node.decide({ state: "recovery" }).decide({}),
    "its node counted as dead": (node) => node.decide({ own: "dead", state: "fence" }).decide({}),
    "a snapshot skips decisions": (node) => node.decide({ isSnapshot: true }),
    "HA was disarmed": (node) => node.write("ha/disarmed", "disarmed\n"),
    "the peer was removed by force": (node) => node.write("ha/out_nodes", "2 nodeB\n"),
    "DRBD stays connected without a lease": ({ context, lease, pause }) => {
      lease.lapse(context.now);
      pause.onChecked(true);
      context.now = after(context.now, context.timing.deadMs + 1);
    },
    "its copy is old": (node) =>
      node.write(RECORD_PATH, JSON.stringify({ ...JSON.parse(RECORD), current: ["nodeB"] })),
  },
};

for (const [fate, cases] of Object.entries(FATES)) {
  for (const [what, happen] of Object.entries(cases)) {
    Deno.test(`a paused service ${fate} if ${what}`, () => {
      const node = new PausedNode();
      assert.deepEqual(node.pause.members, [DISK]);
      happen(node);
      assert.equal(node.fate, fate);
    });
  }
}

Deno.test("a database resumes only on its recorded writer", () => {
  const records = { database: () => ({ writer: "nodeB" }) } as unknown as HaFiles["records"];
  const service = { members: [resourceId("ocf:shop")], disks: [] };
  assert.ok(ownsData(records, "nodeB", service));
  assert.ok(!ownsData(records, "nodeA", service));
});

Deno.test("nothing resumes before the watchdog runs", () => {
  const node = new PausedNode();
  for (const isGuarded of [false, true]) {
    node.stop.tend(isGuarded);
    assert.equal(node.takeOrder("pause-resume") !== undefined, isGuarded);
  }
});

Deno.test("a node whose pause has failed gets no new lease", () => {
  const node = new PausedNode();
  node.stop.pauseOrKill(reason("ha.guard-storage-lost"));
  const tag = node.takeOrder("pause-all");
  assert.ok(tag !== undefined);
  node.stop.onEvent({ kind: "pause-done", tag, failure: "an address stays", record: null });
  assert.ok(node.lease.dirty);
});

Deno.test("the watchdog runs until the host has confirmed the pause", () => {
  const { stop, context } = new PausedNode();
  stop.pauseOrKill(reason("ha.guard-storage-lost"));
  assert.deepEqual(context.take().filter(({ kind }) => kind.startsWith("watchdog")), []);
});

Deno.test("a kill looks for a suspended disk at once", () => {
  const { stop, context } = new PausedNode();
  stop.kill(reason("ha.guard-storage-lost"));
  assert.ok(context.take().some(({ kind }) => kind === "kill-check"));
});

Deno.test("no disk is abandoned beside a resource that a kill may not silence", () => {
  const events: PauseEvent[] = [];
  const processes = { note: () => "unreadable" } as unknown as ProcessPort;
  const feed = (event: PauseEvent) => events.push(event);
  new PauseDriver({ processes, drivers: new Map(), feed, callOff() {} })
    .perform({ kind: "kill-unblock", disks: [], running: [resourceId("ocf:target")] });
  const failure = "ocf:target might confirm a blocked write";
  assert.deepEqual(events, [{ kind: "kill-unblocked", failure }]);
});

Deno.test("a sole owner needs no barrier, until it gives that right up", () => {
  const node = new PausedNode({ isSoleOwner: true });
  node.isCurrent = false;
  assert.equal(node.fate, "resumes");
  node.isSoleOwner = false;
  assert.equal(node.fate, "waits");
});

Deno.test("nothing pauses in a trio, with shared disks, or with recover_on storage", () => {
  for (
    const setup of [{ nodes: 3 }, { hasSharedDisks: true }, {
      properties: "\trecover_on storage\n",
    }]
  ) {
    assert.deepEqual(new PausedNode(setup).pause.members, []);
  }
});

Deno.test("a guest with a foreign drive is left out of the plan", () => {
  const node = new PausedNode();
  node.write("ha/resources.cfg", "vm: 100\n\tstate started\n");
  const running = new Set([resourceId("vm:100")]);
  const countServices = (drive: string) => {
    node.write("nodes/nodeA/qemu-server/100.conf", `scsi0: /dev/pentad/data\n${drive}`);
    return listPausableServices(node.files, { node: "nodeA", running, isSettled: () => true })
      .length;
  };
  assert.deepEqual(["", "scsi1: ceph:vm-100-disk-0\n"].map(countServices), [1, 0]);
});

Deno.test("a guest pauses only if it writes to nothing but replicated disks", () => {
  const isForeign = (text: string) =>
    hasForeignDevices({ kind: "ct", vmid: 100, file: { node: "nodeA", text } });
  const own = "scsi0: disk:a\nscsi1: file=/dev/pentad/b,shared=1\nide2: none,media=cdrom\n";
  assert.equal(isForeign(`${own}[snapshot]\nscsi2: nfs:100/vm-100-disk-0.raw\n`), false);
  assert.equal(isForeign(`${own}scsi2: nfs:100/vm-100-disk-0.raw\n`), true);
  assert.equal(isForeign(`${own}scsi2: ceph:vm-100-disk-0\n`), true);
  assert.equal(isForeign(`${own}hostpci0: 01:00\n`), true);
});
