/** When a server or a guest leaves a silent node by the proof `gate`, and what the status says if not. */
import assert from "node:assert/strict";
import { parseDisk, type ReplicatedDisk } from "../../../mod/base/cluster/replicated_disk.ts";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { nodeId, resourceId } from "../../../mod/base/id.ts";
import { waitMsOf } from "../../../mod/base/padding.ts";
import { MOUNTS_FOLDER } from "../../../mod/base/requirements/places.ts";
import { timingOf } from "../../../mod/base/timing.ts";
import { Machines } from "../../../mod/ha/files/vm_definitions.ts";
import { findGuestExit } from "../../../mod/ha/gate/guest_exits.ts";
import { listUngated } from "../../../mod/ha/gate/view.ts";
import { plan } from "../../../mod/ha/manager/plan.ts";
import type { Situation } from "../../../mod/ha/manager/plan_input.ts";
import { recordOf } from "../../../mod/sim/copies/records.ts";
import { MINOR } from "../../../mod/sim/copies/records.ts";
import { specOf, TIMING } from "../desk.ts";
import { type Scene, sceneOf, section } from "../scene.ts";
import { vitalsOf } from "../vitals.ts";

const [HEIR = "", HOLDER = ""] = specOf(3).members.map(({ name }) => name);
const GROUP = ["disk:data", "ocf:files", "server:data"];
const STANDARD = timingOf("standard");
const GUEST = "vm:100";
const ALL = [...GROUP, GUEST];
const FENCED = { state: "fence", node: nodeId(2) } as const;
const DISK = parseDisk(
  encodeText(recordOf("disk:data", { nodes: [HEIR, HOLDER], writer: null })[1]),
);
const MACHINE = "virtio0: disk:guest\nnet0: virtio=02:00:00:00:00:01,bridge=br0\n";

interface Variant extends Scene {
  /** Further properties of the server and the guest. */
  readonly properties?: string;
  readonly device?: string;
  readonly machine?: string;
  readonly disk?: Partial<ReplicatedDisk>;
  readonly flaw?: string | null;
  readonly hasOlderMember?: true;
}

function situationOf(variant: Variant): Situation {
  const { properties = "network_gate=1", device = `/dev/drbd${MINOR}`, flaw = "" } = variant;
  const params = `\tparams device=${device} directory=${MOUNTS_FOLDER}/data fstype=ext4\n`;
  const machines = new Machines();
  const data = encodeText(variant.machine ?? MACHINE);
  const path = `nodes/${HOLDER}/qemu-server/100.conf`;
  machines.apply({ path, kind: "file", version: 5, data, writer: nodeId(1) });

  const scene = sceneOf({
    resources: section("disk data") + section("ocf files agent=heartbeat:Filesystem") + params +
      section(`server data address=10.0.0.1 ${properties}`.trim()) +
      section(`vm 100 ${properties}`.trim()) + section("exec web command=run"),
    nodes: { 2: { state: "fence" } },
    health: { 2: "down" },
    silence: TIMING.leaseMs + TIMING.slackMs,
    ...variant,
    services: {
      ...Object.fromEntries([...ALL, "exec:web"].map((id) => [id, FENCED])),
      ...variant.services,
    },
    rules: section(`resource-affinity a affinity=positive resources=${GROUP}`) +
      section(`ordering b strict=1 resources=${GROUP}`) + (variant.rules ?? ""),
  });
  const disk = { ...DISK as ReplicatedDisk, ...variant.disk };
  return {
    ...scene,
    machines,
    records: { mirror: () => disk, database: () => undefined },
    gates: { flawOf: () => flaw, isReporting: (node) => node === 2 || !variant.hasOlderMember },
  };
}

const TIED = { rules: section("ordering c resources=server:data,exec:web") };
const CASES: readonly (readonly [string, Variant, readonly string[]])[] = [
  ["all is well", {}, ALL],
  ["the silence is too short", { silence: TIMING.leaseMs + TIMING.slackMs - 1 }, []],
  ["the definition asks for none", { properties: "" }, []],
  ["the node has reported none", { flaw: null }, []],
  ["the node has reported a flaw", { flaw: "the kernel refuses" }, []],
  ["a member is older", { hasOlderMember: true }, []],
  ["the node is unguarded", { nodes: { 2: { state: "fence", unguarded: true } } }, []],
  ["the node may write alone", { disk: { current: [HOLDER] } }, []],
  ["they use a shared disk", { properties: `network_gate=1 luns=${"0".repeat(32)}` }, []],
  ["the server is privileged", { properties: "network_gate=1 privileges=host" }, [GUEST]],
  ["the server's files are elsewhere", { device: "/dev/drbd7" }, [GUEST]],
  ["a process is tied to the server", TIED, [GUEST]],
  ["a process is in its group", {
    rules: section("resource-affinity c affinity=positive resources=server:data,exec:web"),
  }, [GUEST]],
  ["the guest has a device", { machine: `${MACHINE}hostpci0: 01:00\n` }, GROUP],
  ["the guest is being transferred", {
    services: { [GUEST]: { ...FENCED, state: "relocate", transfer: 3 } },
  }, GROUP],
];

for (const [name, variant, expected] of CASES) {
  Deno.test(`a gate frees its resource: ${name}`, () => {
    const { services } = plan(situationOf(variant)).status;
    const isFreed = (id: string) => {
      const { state, transfer } = services.get(resourceId(id)) ?? {};
      const wasTransferred = variant.services?.[id]?.transfer !== undefined;
      return wasTransferred ? transfer === undefined : state !== "fence";
    };
    assert.deepEqual([...ALL, "exec:web"].filter(isFreed), expected);
  });
}

Deno.test("the status says why a takeover waits for the watchdog", () => {
  const started = { state: "started", node: nodeId(2) } as const;
  const services = Object.fromEntries([...ALL, "exec:web"].map((id) => [id, started]));
  const reports = { 2: { "server:data": "running" } } as const;
  const table: readonly (readonly [Variant, unknown])[] = [
    [{}, undefined],
    [{ properties: "network_gate=0" }, undefined],
    [{ properties: "privileges=host" }, undefined],
    [{ properties: "" }, { id: "server:data" }],
    [{ properties: "network_gate=1 privileges=host" }, "it is a privileged server"],
    [{ flaw: "the kernel refuses" }, `on ${HOLDER}, the kernel refuses`],
    [{ flaw: null }, `${HOLDER} has not confirmed the gate yet`],
    [TIED, "a rule ties it to a resource that has no gate"],
  ];
  for (const [variant, expected] of table) {
    const situation = situationOf({ ...variant, nodes: {}, health: {}, services, reports });
    const found = listUngated(situation.definitions.resources.values(), () => situation)
      .find(({ id }) => id === "server:data");
    assert.deepEqual(found?.why ?? found, expected, JSON.stringify(variant));
  }
});

Deno.test("the status suggests a gate for a guest only if it would count", () => {
  const services = { [GUEST]: { state: "started", node: nodeId(2) } } as const;
  const table = [[MACHINE, true], [`${MACHINE}hostpci0: 01:00\n`, false], ["", false]] as const;
  for (const [machine, isSuggested] of table) {
    const situation = situationOf({ properties: "", machine, nodes: {}, health: {}, services });
    const found = listUngated(situation.definitions.resources.values(), () => situation);
    assert.deepEqual(found, isSuggested ? [{ id: GUEST }] : [], machine);
  }
});

Deno.test("a guest's definition may have only what is known to be harmless", () => {
  const harmless = [
    "# hostpci0: 01:00\nmemory: 512\nserial0: socket\nusb0: spice\nunused0: local:vm-100-disk-1",
    "scsi0: pentad:vm-100-disk-0\nide2: nfs:iso/debian.iso,media=cdrom\nsata0: /dev/pentad/data",
    "dev0: /dev/net/tun,mode=0666\nlxc.prlimit.nofile: 1024\n[before]\nhostpci0: 01:00",
  ];
  const open = [
    "scsi0: nfs:100/vm-100-disk-0.raw",
    "efidisk0: local-lvm:vm-100-disk-1",
    "mp0: /srv,mp=/srv",
    "net0: virtio=02:00:00:00:00:01",
    "usb0: host=1-2",
    "serial0: /dev/ttyS0",
    "dev0: /dev/sdb",
    "args: -netdev user,id=x",
    "lxc.net.1.type = macvlan",
    "future0: 1",
    "lock: backup",
    "[PENDING]\nvirtiofs0: share",
    "[PENDING]\nscsi1: nfs:100/vm-100-disk-1.raw",
  ];
  const judge = (text: string) => {
    const file = { node: HOLDER, text, volumes: { "pentad:vm-100-disk-0": "vm-100-disk-0" } };
    return findGuestExit({ kind: "ct", vmid: 100, file });
  };
  for (const text of harmless) assert.equal(judge(`unprivileged: 1\n${text}\n`), null, text);
  for (const text of open) assert.notEqual(judge(`unprivileged: 1\n${text}\n`), null, text);
  assert.equal(judge("memory: 512\n"), "it is a privileged container");
});

/** Plans for a protected server on a silent node, whose short watchdog has had `spareMs` to spare. */
function planProtected(spareMs: number, variant: Variant) {
  const situation = situationOf({ silence: waitMsOf(STANDARD, true) + spareMs, ...variant });
  const vitals = vitalsOf({ shortWatchdog: true });
  return plan({
    ...situation,
    timing: STANDARD,
    isUnpadded: (id) => GROUP.includes(id),
    vitals: () => vitals,
    health(node) {
      const known = situation.health(node);
      return known && { ...known, vitals };
    },
  }).status.services;
}

Deno.test("an unwanted server counts as stopped after the short watchdog, and not after its gate", () => {
  for (const state of ["fence", "request_stop", "recovery"] as const) {
    const findState = (spareMs: number, variant: Variant = {}) =>
      planProtected(spareMs, {
        properties: "network_gate=1 state=stopped",
        services: { "server:data": { ...FENCED, state } },
        ...variant,
      }).get(resourceId("server:data"))?.state;

    assert.equal(findState(-1), state);
    assert.equal(findState(0), "stopped");
    assert.equal(findState(0, TIED), state);
    for (const mark of [{ unguarded: true }, { armed: false }]) {
      assert.equal(findState(0, { nodes: { 2: { state: "fence", ...mark } } }), state);
    }
  }
});

Deno.test("after the short watchdog, a start does not wait for the silent node to look for it", () => {
  const files = resourceId("ocf:files");
  const variant = {
    services: {
      "disk:data": { state: "started", node: nodeId(1) },
      [files]: {},
      "server:data": {},
    },
    reports: { 1: { "disk:data": "running", [files]: "stopped" }, 3: { [files]: "stopped" } },
  } as const;
  assert.equal(planProtected(-1, variant).get(files)?.state, "stopped");
  assert.equal(planProtected(0, variant).get(files)?.state, "started");
});
