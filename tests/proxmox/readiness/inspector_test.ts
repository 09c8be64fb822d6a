/** What pve2 says about a guest of pve1, for each thing that can be wrong. */
import assert from "node:assert/strict";
import { encodeText } from "../../../mod/base/codec/bytes.ts";
import { resourceId } from "../../../mod/base/id.ts";
import type { Finding, InspectionPorts } from "../../../mod/ha/readiness/inspection.ts";
import { InspectorDriver } from "../../../mod/ha/readiness/inspector_driver.ts";
import { isCuredByMigration } from "../../../mod/ha/readiness/obstacle.ts";
import { decodeReadiness, encodeReadiness } from "../../../mod/ha/readiness/wire.ts";
import { findingsOf, notesOf } from "../../../mod/ha/readiness/wire.ts";
import type { FileFacts } from "../../../mod/host/ports.ts";
import { GuestInspector, STALE_COPY_SECONDS } from "../../../mod/proxmox/readiness/inspector.ts";
import { decodeReport, encodeReport } from "../../../mod/proxmox/readiness/replication_state.ts";
import { readResults } from "../../../mod/proxmox/readiness/replication_state.ts";
import { StorageActivity } from "../../../mod/proxmox/status/storage_activity.ts";
import { PLUGIN_FILE } from "../../../mod/base/proxmox/storages.ts";

const STORAGES = `dir: shared\r\n\tpath /mnt/shared/\r\n\tshared 1\r\n\r
nfs: nas\n\tserver 192.0.2.9\n\tcontent-dirs iso=/discs\n
# a comment\nrbd: ceph\n\tpool rbd\n
rbd: down\n\tpool other\n
lvmthin: local-lvm\n\tvgname pve\n
zfspool: tank\n\tpool rpool/data\n
dir: moving\n\tpath /srv/moving\n
rbd: cts\n\tcontent rootdir\n
pentad: pentad\n\tshared 1\n\tnodes pve1,pve2\n
pentad: pentad-local\n
nfs: only1\n\tnodes pve1\n
nfs: off\n\tdisable\n`;
const PCI = `gpu\n\tmap id=10de:1db6,iommugroup=7,node=pve2,path=0000:01:00\n
swapped\n\tmap id=8086:1521,node=pve2,path=0000:01:00.0\n
regrouped\n\tmap id=10de:1db6,iommugroup=8,node=pve2,path=0000:01:00.0\n
first\n\tmap id=10de:1db6,node=pve1,path=0000:01:00.0\n`;
const FILES = [
  PLUGIN_FILE,
  ...["/mnt/shared/images/100/a.raw", "/mnt/pve/nas/discs/a.iso", "/var/lib/vz/template/iso/a.iso"],
  ...["/var/lib/vz/images/100/a.raw", "/var/lib/vz/snippets/hook.sh", "/var/lib/vz/snippets/text"],
  ...["/dev/sdb", "/srv/data", "/dev/zvol/rpool/data/vm-100-disk-0"],
  "/usr/share/pve-edk2-firmware/OVMF_CODE_4M.fd",
];
const JOB = "local: 100-0\n\ttarget pve2\n\tsource pve1\n";
const VOLUMES = { "pentad:vm-100-disk-0": "first", "pentad-local:vm-100-disk-0": "first" };
const NOW = 1_800_000_000;

class Host {
  readonly tree = new Map([
    ["storage.cfg", STORAGES],
    ["ha/disks/web", "{}"],
    ["ha/disks/first", "{}"],
    ["mapping/pci.cfg", PCI],
    [
      "mapping/usb.cfg",
      "key\n\tmap id=1050:0407,node=pve2\n\nport\n\tmap id=1050:0407,node=pve2,path=1-9",
    ],
    ["mapping/directory.cfg", "data\n\tmap node=pve2,path=/srv/data\n"],
  ]);
  readonly inspector = new GuestInspector({
    read: (path) => this.tree.has(path) ? encodeText(this.tree.get(path) ?? "") : null,
    nodes: () => ["pve1", "pve2"],
    devices: {
      architecture: "x86_64",
      topology: () => ({ cpus: "0-2,4", numaNodes: [0], hugePageMib: [2] }),
      machineVersions: () => Promise.resolve(["9.2", "10.0", "8.1"]),
      pci: (address) => address === "0000:01:00.0" ? { id: "10de:1db6", subsystem: "" } : null,
      isInIommuGroup: (_, group) => group === 7,
      usb: () => ({ "1-2": "1050:0407" }),
    },
  });
  readonly #driver: InspectorDriver;
  findings = new Map<ReturnType<typeof resourceId>, Finding>();
  reports = 0;
  hasKvm = true;
  files = FILES;

  constructor() {
    const inspect = (path: string, _: unknown, done: (facts: FileFacts) => void) => {
      const present = { isExecutable: path.endsWith(".sh"), stamp: "", shebang: null };
      done(this.files.includes(path) ? { state: "present", ...present } : { state: "missing" });
    };
    const trace = (path: string, done: (end: unknown) => void) => done({ path });
    const links: Record<string, string | null> = { vmbr0: null, ovs0: "its type is openvswitch" };
    const bridgeFault = (name: string) => name in links ? links[name] : "no such link";
    const process = { places: { path: "/bin" } };
    const processor = () => "vendor_id\t: GenuineIntel\nflags\t\t: fpu avx avx2";
    const guest = { bridgeFault, processor, kvm: () => this.hasKvm };
    const ports = { inspection: { inspect, trace }, guest, process };
    this.#driver = new InspectorDriver(ports as unknown as InspectionPorts, (event) => {
      this.reports++;
      if (event.kind === "inspected") this.findings = new Map(event.findings);
    }, this.inspector);
    this.inspector.onStorages({
      active: ["shared", "nas", "ceph", "cts", "local", "local-lvm", "tank", "pentad"],
      isComplete: true,
    });
  }

  write(path: string, text: string | null): this {
    if (text === null) this.tree.delete(path);
    else this.tree.set(path, text);
    this.inspector.onPaths([path]);
    return this;
  }

  define(text: string, { owner = "pve1", vmid = 100 } = {}): this {
    const kind = text.includes("rootfs") ? "ct" : "vm";
    this.write(`nodes/${owner}/${kind === "ct" ? "lxc" : "qemu-server"}/${vmid}.conf`, text);
    const subject = {
      id: resourceId(`${kind}:${vmid}`),
      action: { kind, vmid, file: { node: "", text, volumes: VOLUMES }, by: null, remarks: [] },
      isWanted: true,
      isExcluded: false,
      isAdopted: false,
      hasPredecessor: false,
      mounts: ["/srv/moving"],
      mayGetMounts: false,
      usesDrbd: false,
    } as const;
    this.#driver.define({
      kind: "inspect",
      node: "pve2",
      version: 1,
      changed: [subject],
      removed: [],
    });
    return this;
  }

  /** `state` is the job's entry in the state file of `from`. */
  report(state: object, from = "pve1"): this {
    const job = { last_sync: NOW - 60, fail_count: 0, storeid_list: ["tank"], ...state };
    const results = readResults(JSON.stringify({ 100: { "local/pve2": job } }));
    this.inspector.onReport(
      from,
      decodeReport(encodeReport({ at: NOW, results })) ?? assert.fail(),
    );
    return this;
  }

  /** As the manager on another node reads it. `!` marks an obstacle that is binding. */
  get state(): string {
    const [finding] = findingsOf(notesOf(this.findings)).values();
    const [first] = finding?.obstacles ?? [];
    assert.equal(first?.isBinding, [...this.findings.values()][0]?.obstacles[0]?.isBinding);
    if (first === undefined) return finding === undefined ? "ready" : "unknown";
    return first.cause + (first.isBinding ? "!" : "");
  }
}

const DEFINITIONS: readonly (readonly [string, string])[] = [
  ["scsi0: shared:100/a.raw,size=1G\r\nnet0: virtio=02:00:00:00:00:01,bridge=vmbr0\r\n", "ready"],
  ["scsi0: size=1G,file=shared:9/base.raw/100/a.raw", "ready"],
  ["scsi0: shared:100/b.raw", "data-missing!"],
  ["scsi0: pentad:vm-100-disk-0\nide2: pentad:vm-100-cloudinit,media=cdrom", "ready"],
  ["scsi0: pentad:vm-100-disk-1", "data-missing!"],
  ["scsi0: pentad-local:vm-100-disk-0", "definition"],
  ["scsi0: ceph:vm-100-disk-0", "ready"],
  ["scsi0: down:vm-100-disk-0", "storage-unavailable"],
  ["scsi0: only1:100/a.raw", "data-missing!"],
  ["scsi0: off:100/a.raw", "data-missing!"],
  ["scsi0: gone:100/a.raw", "data-missing!"],
  ["scsi0: local:100/a.raw", "local-volume!"],
  ["scsi0: local-lvm:vm-100-disk-0,shared=1", "ready"],
  ["scsi0: moving:100/a.raw", "ready"],
  ["efidisk0: local-lvm:vm-100-disk-1", "local-volume!"],
  ["tpmstate0: tank:vm-100-disk-2", "local-volume!"],
  ["vmstate: local-lvm:vm-100-state", "local-volume!"],
  ["unused0: local-lvm:vm-100-disk-0\n[snap]\nscsi0: local-lvm:vm-100-disk-0", "ready"],
  ["name: a\n[PENDING]\nscsi1: local-lvm:vm-100-disk-0", "local-volume!"],
  ["ide2: local-lvm:vm-100-cloudinit,media=cdrom", "ready"],
  ["ide2: only1:100/vm-100-cloudinit.qcow2,media=cdrom", "data-missing!"],
  ["cicustom: user=local:snippets/text,network=local:snippets/none", "data-missing!"],
  ["ide2: none,media=cdrom", "ready"],
  ["ide2: nas:iso/a.iso,media=cdrom", "ready"],
  ["ide2: local:iso/a.iso,media=cdrom", "local-disc"],
  ["ide2: local:iso/b.iso,media=cdrom", "data-missing!"],
  ["ide2: cdrom,media=cdrom", "volume-missing"],
  ["scsi1: /dev/pentad/web,shared=1", "ready"],
  ["scsi1: /dev/pentad/web", "definition"],
  ["scsi1: /dev/pentad/other,shared=1", "data-missing!"],
  ["scsi1: /dev/sdb", "data-missing!"],
  ["scsi1: /dev/sdb,shared=1", "ready"],
  ["scsi1: /dev/sdc,shared=1", "volume-missing"],
  ["rootfs: ceph:vm-100-disk-0\nmp0: mp=/data,volume=/srv/data,shared=1", "ready"],
  ["rootfs: ceph:vm-100-disk-0\nmp0: /srv/data,mp=/data", "data-missing!"],
  ["rootfs: local-lvm:vm-100-disk-0", "local-volume!"],
  ["rootfs: ceph:vm-100-disk-0\ndev0: /dev/ttyUSB0,mode=0660", "device-missing"],
  ["hookscript: local:snippets/hook.sh", "ready"],
  ["hookscript: local:snippets/text", "program-not-executable"],
  ["hookscript: local:snippets/other.sh", "data-missing!"],
  ["net0: virtio,bridge=vnet7", "bridge-missing"],
  ["net0: virtio,bridge=ovs0\nserial0: socket\nusb0: spice", "ready"],
  ["hostpci0: 01:00,pcie=1", "unknown"],
  ["hostpci0: host=0000:01:00.0;0000:02:00.0", "device-missing"],
  ["hostpci0: ../../x", "device-missing"],
  ["hostpci0: mapping=gpu", "ready"],
  ["hostpci0: mapping=swapped", "device-missing"],
  ["hostpci0: mapping=regrouped", "device-missing"],
  ["hostpci0: mapping=first", "mapping-missing"],
  ["usb0: host=0x1050:0x0407\nusb1: mapping=key", "ready"],
  ["usb0: host=1050:0408", "device-missing"],
  ["usb0: host=1-2", "unknown"],
  ["usb0: mapping=port", "device-missing"],
  ["virtiofs0: data,cache=never", "program-missing"],
  ["virtiofs0: dirid=other", "mapping-missing"],
  ["rng0: source=/dev/hwrng", "device-missing"],
  ["scsi0: cts:vm-100-disk-0", "definition"],
  ["rootfs: cts:vm-100-disk-0\ncores: 16", "ready"],
  ["sockets: 2\ncores: 2", "ready"],
  ["sockets: 2\ncores: 3\nvcpus: 1", "cpu-missing"],
  ["cores: 2\n[PENDING]\ncores: 16", "cpu-missing"],
  ["cores: 16\nusb0: host=1050:0408\n[PENDING]\ndelete: cores,!usb0", "ready"],
  ["affinity: 3-9", "ready"],
  ["affinity: 3,5-9", "cpu-missing"],
  ["numa: 1\nhugepages: any", "ready"],
  ["numa: 1\nhugepages: 2", "ready"],
  ["numa: 1\nhugepages: 1024", "memory-layout"],
  ["numa: 1\nsockets: 2", "ready"],
  ["numa: 1\nsockets: 2\nhugepages: 2", "memory-layout"],
  ["numa: 1\nsockets: 2\nhugepages: 2\nnuma0: cpus=0-1,hostnodes=0,policy=bind", "ready"],
  ["numa: 1\nnuma0: cpus=0,hostnodes=0-1,policy=bind", "memory-layout"],
  ["numa0: cpus=0,hostnodes=1,policy=bind", "ready"],
  ["cpu: host", "ready"],
  ["cpu: Haswell-noTSX", "ready"],
  ["cpu: x86-64-v2-AES", "cpu-type"],
  ["cpu: x86-64-v3,flags=+pcid;-aes", "ready"],
  ["cpu: cputype=Skylake-Server", "cpu-type"],
  ["cpu: EPYC-Rome", "cpu-type"],
  ["cpu: EPYC-Rome\nkvm: 0", "ready"],
  ["cpu: EPYC-Rome\nargs: -cpu host", "ready"],
  ["bios: ovmf\nefidisk0: ceph:vm-100-disk-1,efitype=4m", "ready"],
  ["bios: ovmf", "firmware-missing"],
  ["bios: ovmf\namd-sev: snp", "ready"],
  ["tpmstate0: ceph:vm-100-disk-2", "program-missing"],
];

Deno.test("each volume, bridge and device of a definition is checked", () => {
  const found = DEFINITIONS.map(([text]) => [text, new Host().define(text).state]);
  assert.deepEqual(found, DEFINITIONS);
});

Deno.test("a machine needs KVM, unless it is emulated", () => {
  const cases = [["name: a", "no-kvm"], ["kvm: 0", "ready"], ["arch: aarch64", "ready"]] as const;
  for (const [text, expected] of cases) {
    const host = new Host();
    host.hasKvm = false;
    assert.equal(host.define(text).state, expected, text);
  }
});

Deno.test("a machine's version must not be newer than the host's QEMU", async () => {
  const cases = [
    ["q35", "ready"],
    ["pc-i440fx-9.2+pve1", "ready"],
    ["pc-q35-10.0", "ready"],
    ["type=pc-q35-10.1,viommu=intel", "machine-version"],
  ] as const;
  const hosts = cases.map(([machine]) => new Host().define(`machine: ${machine}`));
  // The versions arrive in a promise that is already resolved.
  await Promise.resolve();
  assert.deepEqual(hosts.map(({ state }) => state), cases.map(([, expected]) => expected));
});

Deno.test("a host is not ready while its mount or its IPC server has failed", () => {
  const host = new Host().define("name: a");
  const after = (part: "mount" | "ipc", works: boolean) => {
    host.inspector.onServed(part, works);
    return host.state;
  };
  assert.deepEqual(
    [after("mount", false), after("ipc", false), after("mount", true), after("ipc", true)],
    ["proxmox-down", "proxmox-down", "proxmox-down", "ready"],
  );
});

Deno.test("the node that has the definition is never barred", () => {
  for (const [text] of DEFINITIONS) {
    assert.doesNotMatch(new Host().define(text, { owner: "pve2" }).state, /!|^local-/, text);
  }
});

Deno.test("the finding follows the definition's place and storage.cfg without a sweep", () => {
  const host = new Host().define("scsi0: local-lvm:vm-100-disk-0");
  host.write("nodes/pve2/qemu-server/100.conf", "").write("nodes/pve1/qemu-server/100.conf", null);
  assert.equal(host.state, "ready");
  host.write("nodes/pve1/qemu-server/100.conf", "").write("nodes/pve2/qemu-server/100.conf", null);
  assert.equal(host.state, "local-volume!");
  assert.equal(host.write("storage.cfg", "lvm: local-lvm\n\tshared 1\n").state, "ready");
  host.inspector.onStorages({ active: [], isComplete: false });
  assert.equal(host.state, "unknown");
});

Deno.test("a replica counts only if its job has run, and still does", () => {
  const old = NOW - STALE_COPY_SECONDS - 1;
  const cases: readonly (readonly [job: string, state: object | null, expected: string])[] = [
    [JOB, {}, "ready"],
    [JOB, { last_sync: old }, "ready"],
    [JOB, null, "unknown"],
    [JOB, { last_sync: 0 }, "replica-missing!"],
    [JOB, { storeid_list: ["other"] }, "replica-missing!"],
    [JOB, { fail_count: 1 }, "replica-stale"],
    [JOB, { fail_count: 1, last_sync: 0 }, "replica-missing!"],
    [JOB, { fail_count: 9, last_sync: old }, "replica-missing!"],
    [`${JOB}\tdisable\n`, {}, "replica-stale"],
    [`${JOB}\tdisable 1\n`, { last_sync: old }, "replica-missing!"],
    [`${JOB}\tdisable\n`, null, "replica-missing!"],
    [`${JOB}\tremove_job full\n`, {}, "local-volume!"],
    ["local: 100-0\n\ttarget pve3\n\tsource pve1\n", {}, "local-volume!"],
    // pve1 has just taken over, and the job still has its former direction.
    ["local: 100-0\n\ttarget pve1\n\tsource pve2\n", { last_sync: 0 }, "replica-missing!"],
  ];
  const found = cases.map(([job, state]) => {
    const host = new Host().write("replication.cfg", job).define("scsi0: tank:vm-100-disk-0");
    return [job, state, (state === null ? host : host.report(state)).state];
  });
  assert.deepEqual(found, cases);

  const host = new Host().write("replication.cfg", JOB).define("scsi0: tank:vm-100-disk-0");
  assert.equal(host.report({}, "pve3").state, "unknown");
  const { reports } = host.report({});
  assert.equal(
    host.report({ last_sync: NOW }).reports,
    reports,
    "a new run tells the core nothing",
  );
  assert.deepEqual(host.inspector.replicas(), [
    { id: "vm:100", node: "pve2", as_of: new Date(1000 * NOW).toISOString() },
  ]);
  assert.equal(host.define("scsi0: tank:vm-100-disk-1").state, "replica-missing!");
  assert.equal(host.define("scsi0: tank:vm-100-disk-0,replicate=0").state, "local-volume!");
  assert.equal(
    host.define("scsi0: tank:vm-100-disk-1").report({ fail_count: 1 }).state,
    "replica-missing!",
  );
  // Without its pool, no volume has a device.
  host.inspector.onStorages({ active: [], isComplete: true });
  assert.equal(host.report({}).state, "storage-unavailable");
  assert.equal(host.report({ last_sync: 0 }).state, "replica-missing!");
});

Deno.test("a damaged state file vouches for no copy", () => {
  const texts = ["", "{", "[1]", '{"100":7}', '{"x":{"local/a":{}}}', '{"100":{"local/a b":{}}}'];
  for (const text of texts) assert.deepEqual(readResults(text), [], text);
  const [result] = readResults('{"100":{"local/a":{"last_sync":-1,"storeid_list":[{}]}}}');
  assert.deepEqual([result?.syncedAt, result?.storages], [0, []]);
});

Deno.test("the obstacles that decide survive many others, and a full frame", () => {
  const nets = [1, 2, 3].map((at) => `net${at}: virtio,bridge=no${at}`);
  const drives = ["local:100/a.raw", "local-lvm:a", "tank:b"].map((each, at) =>
    `sata${at}: ${each}`
  );
  const host = new Host().define(["ide2: cdrom,media=cdrom", ...drives, ...nets].join("\n"));
  const { obstacles = [] } = [...host.findings.values()][0] ?? {};
  assert.ok(obstacles[0]?.isBinding && !obstacles.every(isCuredByMigration));

  for (let vmid = 100; vmid < 400; vmid++) {
    host.define(`scsi0: shared:${vmid}/b.raw\nnet0: virtio,bridge=no${vmid}`, { vmid });
  }
  host.define("hostpci0: 01:00", { vmid: 400 });
  const report = {
    serial: 1,
    definitions: 1,
    hasSharedDisks: false,
    notes: notesOf(host.findings),
  };
  const frame = decodeReadiness(
    encodeReadiness({ boot: "0".repeat(16), report, acknowledges: null }),
  );
  const read = [...findingsOf(frame?.report?.notes ?? []).values()];
  assert.equal(read.filter(({ obstacles }) => obstacles[0]?.isBinding).length, 300);
});

Deno.test("a storage is inactive once a whole round of pvestatd has left it out", () => {
  const activity = new StorageActivity();
  const round = (at: number, ...storages: string[]) => {
    const names = ["pve2-node/a", ...storages.map((each) => `pve-storage-9.0/a/${each}`)];
    for (const name of names) activity.note({ name, at });
    return activity.takeChange(at);
  };
  assert.deepEqual(round(0, "x", "y"), { active: ["x", "y"], isComplete: false });
  assert.deepEqual(round(10_000, "x"), { active: ["x", "y"], isComplete: true });
  assert.deepEqual(round(20_000), { active: ["x"], isComplete: true });
  assert.equal(activity.takeChange(30_000), null);
  assert.deepEqual(activity.takeChange(200_000), { active: [], isComplete: false });
  assert.deepEqual(round(210_000), null);
});

Deno.test("a replicated volume needs the plugin", () => {
  const host = Object.assign(new Host(), { files: [] });
  assert.equal(host.define("scsi0: pentad:vm-100-disk-0").state, "storage-unavailable");
});

Deno.test("a guest does not start from a replica beside a current volume", () => {
  const host = new Host().write("replication.cfg", JOB)
    .define("scsi0: tank:vm-100-disk-0\nscsi1: pentad:vm-100-disk-1").report({});
  const obstacles = [...host.findings.values()].flatMap((each) => each.obstacles);
  assert.ok(obstacles.some(({ what, isBinding }) => isBinding && what.includes("are older")));
});
