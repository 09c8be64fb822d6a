/** Definitions of virtual machines, and QEMU's command lines for them. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { vmCommand } from "../../../mod/ha/agents/vm/qemu_command.ts";
import { readVmConfig } from "../../../mod/ha/agents/vm/config.ts";
import { remarksOf } from "../../../mod/ha/agents/vm/vm.ts";

const MAC = "BC:24:11:00:00:01";
const GROUND = { vmid: 100, kvm: true, sockets: "/run/x/vm-100" };

function command(text: string, more: Partial<typeof GROUND> = {}): readonly string[] {
  const { config, faults } = readVmConfig(text);
  assert.deepEqual(faults, []);
  return vmCommand(config, { ...GROUND, ...more });
}

/** Devices of every machine of the older type. */
const BRIDGES = [
  "pci-bridge,id=pci.1,chassis_nr=1,bus=pci.0,addr=0x1e",
  "pci-bridge,id=pci.2,chassis_nr=2,bus=pci.0,addr=0x1f",
];

/** The values of each `option`. */
function of(words: readonly string[], option: string): string[] {
  return words.flatMap((word, at) => word === option ? [words[at + 1] ?? ""] : []);
}

Deno.test("a definition written by Proxmox VE is read in full; pending changes and snapshots are ignored", () => {
  const text = `#a web server
agent: 1
boot: order=scsi0;ide2;net0
cores: 2
cpu: x86-64-v2-AES
ide2: none,media=cdrom
machine: q35
memory: 2048
meta: creation-qemu=9.0.2,ctime=1
name: web.example
net0: virtio=${MAC},bridge=vmbr0,firewall=1
numa: 0
onboot: 1
ostype: l26
scsi0: /dev/vg/vm-100,discard=on,iothread=1,size=32G
scsihw: virtio-scsi-single
serial0: socket
smbios1: uuid=5B4C2A5E-8b1c-4d0e-9a4e-0d9f1f0b7b11
sockets: 2

[PENDING]
memory: nonsense

[before-upgrade]
cores: 99
`;
  const { config, faults, warnings, sections } = readVmConfig(text);
  assert.deepEqual(faults, []);
  assert.deepEqual(sections, ["PENDING", "before-upgrade"]);
  assert.deepEqual(warnings.map(({ line, why }) => `${line} ${why}`), [
    '11 net0: "firewall" has no effect here',
    '12 "numa" has no effect here',
    '15 scsi0: "iothread" has no effect here',
  ]);
  const words = vmCommand(config, GROUND);
  assert.deepEqual(words.slice(0, 3), ["qemu-system-x86_64", "-name", "guest=web.example"]);
  assert.ok(words.includes("-S"));
  assert.deepEqual(of(words, "-machine"), ["q35,accel=kvm:tcg"]);
  assert.deepEqual(of(words, "-cpu"), ["qemu64,+popcnt,+pni,+sse4.1,+sse4.2,+ssse3,+aes"]);
  assert.deepEqual(of(words, "-smp"), ["4,sockets=2,cores=2"]);
  assert.deepEqual(of(words, "-m"), ["2048M"]);
  assert.deepEqual(of(words, "-qmp"), ["unix:/run/x/vm-100.qmp,server=on,wait=off"]);
  assert.deepEqual(of(words, "-drive"), [
    "if=none,id=drive-ide2,media=cdrom,readonly=on",
    "file=/dev/vg/vm-100,if=none,id=drive-scsi0,media=disk,format=raw,cache=none,discard=on",
  ]);
  assert.deepEqual(of(words, "-netdev"), ["tap,id=net0,ifname=tap100i0,script=no,downscript=no"]);
  assert.deepEqual(of(words, "-smbios"), ["type=1,uuid=5b4c2a5e-8b1c-4d0e-9a4e-0d9f1f0b7b11"]);
  const devices = of(words, "-device").filter((each) => !/^(pci-bridge|pcie-root|i828)/.test(each));
  assert.deepEqual(devices, [
    "virtio-scsi-pci,id=virtioscsi0,bus=pci.3,addr=0x1",
    "ide-cd,bus=ide.2,drive=drive-ide2,id=ide2,bootindex=101",
    "scsi-hd,bus=virtioscsi0.0,channel=0,scsi-id=0,lun=0,drive=drive-scsi0,id=scsi0,bootindex=100",
    // Slot 18, as on Proxmox VE, so that Linux guests call the card enp6s18.
    "virtio-net-pci,mac=bc:24:11:00:00:01,netdev=net0,id=net0,bus=pci.0,addr=0x12,bootindex=102",
    "isa-serial,chardev=serial0",
    "virtio-serial-pci,id=qga,bus=pci.0,addr=0x8",
    "virtserialport,chardev=qga0,name=org.qemu.guest_agent.0",
  ]);
});

for (
  const [text, option, words] of [
    ["", "-machine", ["pc,accel=kvm:tcg"]],
    ["kvm: 0", "-machine", ["pc,accel=tcg"]],
    ["machine: pc-q35-7.2+pve1", "-machine", ["pc-q35-7.2,accel=kvm:tcg"]],
    ["", "-cpu", ["kvm64,+lahf_lm,+sep"]],
    ["cpu: kvm64,flags=-sep", "-cpu", ["kvm64,+lahf_lm,-sep"]],
    ["cpu: host,flags=+nested-virt;+aes", "-cpu", ["host,+aes"]],
    ["ostype: l26", "-rtc", []],
    ["ostype: win11", "-rtc", ["base=localtime,driftfix=slew"]],
    ["ostype: win11\nlocaltime: 0", "-rtc", ["driftfix=slew"]],
    ["localtime: 1", "-rtc", ["base=localtime"]],
    ["kvm: 0\ncpu: host,flags=+aes;-pcid", "-cpu", ["max,+aes,-pcid"]],
    ["cpu: cputype=host", "-cpu", ["host"]],
    ["memory: current=64", "-m", ["64M"]],
    ["vga: qxl,memory=32", "-vga", ["qxl"]],
    ["vga: serial0", "-vga", ["none"]],
    ["args: -a 'b c'", "-a", ["b c"]],
    ["sata3: /a,,b", "-drive", null],
    [`net1: e1000=${MAC}`, "-netdev", ["user,id=net1"]],
    [`net1: model=rtl8139,macaddr=${MAC}`, "-device", [
      ...BRIDGES,
      "rtl8139,mac=bc:24:11:00:00:01,netdev=net1,id=net1,bus=pci.0,addr=0x13,bootindex=100",
    ]],
    ["ide3: /d\nboot: c", "-device", [
      ...BRIDGES,
      "ide-hd,bus=ide.1,unit=1,drive=drive-ide3,id=ide3,bootindex=100",
    ]],
    ["scsi9: /d\nboot: n", "-device", [
      ...BRIDGES,
      "lsi53c895a,id=scsihw1,bus=pci.0,addr=0x6",
      "scsi-hd,bus=scsihw1.0,scsi-id=2,drive=drive-scsi9,id=scsi9",
    ]],
    ["serial1: /dev/ttyS0", "-chardev", ["serial,id=serial1,path=/dev/ttyS0"]],
    ["scsi30: /d\nboot: n", "-device", [
      ...BRIDGES,
      "pci-bridge,id=pci.4,chassis_nr=5,bus=pci.1,addr=0x1c",
      "lsi53c895a,id=scsihw4,bus=pci.4,addr=0x3",
      "scsi-hd,bus=scsihw4.0,scsi-id=2,drive=drive-scsi30,id=scsi30",
    ]],
    ["scsihw: virtio-scsi-single\nscsi2: /d\nboot: n", "-device", [
      ...BRIDGES,
      "pci-bridge,id=pci.3,chassis_nr=3,bus=pci.0,addr=0x5",
      "virtio-scsi-pci,id=virtioscsi2,bus=pci.3,addr=0x3",
      "scsi-hd,bus=virtioscsi2.0,channel=0,scsi-id=0,lun=2,drive=drive-scsi2,id=scsi2",
    ]],
    // As written by Proxmox VE: the volume is larger than the variables on it.
    ["bios: ovmf\nefidisk0: /dev/vg/v,efitype=4m,size=4M", "-drive", [
      "if=pflash,unit=0,format=raw,readonly=on,file=/usr/share/OVMF/OVMF_CODE_4M.fd",
      "if=pflash,unit=1,format=raw,size=540672,file=/dev/vg/v",
    ]],
    ["bios: ovmf\nefidisk0: /dev/vg/v,size=128K", "-drive", [
      "if=pflash,unit=0,format=raw,readonly=on,file=/usr/share/OVMF/OVMF_CODE.fd",
      "if=pflash,unit=1,format=raw,size=131072,file=/dev/vg/v",
    ]],
    ["bios: ovmf\nefidisk0: /v.qcow2", "-drive", [
      "if=pflash,unit=0,format=raw,readonly=on,file=/usr/share/OVMF/OVMF_CODE_4M.fd",
      "if=pflash,unit=1,format=qcow2,file=/v.qcow2",
    ]],
  ] as const
) {
  Deno.test(`a line of a machine's definition: ${text.replaceAll("\n", ", ")} ${option}`, () => {
    if (words === null) assert.notDeepEqual(readVmConfig(text).faults, []);
    else assert.deepEqual(of(command(text), option), words);
  });
}

Deno.test("the command line works without KVM, and in a directory with a comma", () => {
  const words = command("serial0: socket", { kvm: false, sockets: "/r,un/vm" });
  assert.deepEqual(of(words, "-machine"), ["pc,accel=tcg"]);
  assert.deepEqual(of(words, "-cpu"), ["qemu64"]);
  assert.deepEqual(of(words, "-chardev"), [
    "socket,id=serial0,path=/r,,un/vm.serial0,server=on,wait=off",
  ]);
});

for (
  const [line, why] of [
    ["memory", /"memory" is not in the form "key: value"/],
    ["memory: 8", /"8" is not a number from 16/],
    ["cores: 0", /cores: "0" is not a number from 1/],
    ["name: a b", /is not a valid DNS name/],
    ["cpu: custom-mine", /exists only in Proxmox VE/],
    ["cpu: host,flags=aes", /"aes" is not a valid CPU flag/],
    ["bios: uefi", /not one of seabios, ovmf/],
    ["bios: ovmf", /needs efidisk0/],
    ["machine: virt", /not one of pc, q35/],
    ["boot: order=hd0", /"hd0" is not a valid boot device/],
    ["scsihw: fast", /not one of lsi/],
    ["scsi31: /d", /scsi0 to scsi30/],
    ["scsi0: local-lvm:vm-100-disk-0,size=1G", /only a host with qm can open/],
    ["scsi0: none", /media=cdrom/],
    ["virtio0: /a/../b", /contains "\.\."/],
    ["virtio0: /a,cache=fast", /cache "fast" is not one of/],
    ["virtio0: /a,cache=none,cache=none", /"cache" appears twice/],
    [`net0: fast=${MAC}`, /the model is missing/],
    ["net0: virtio,bridge=vmbr0", /the hardware address is missing/],
    ["net0: virtio=01:00:00:00:00:01", /a multicast address/],
    [`net0: virtio=${MAC},bridge=a/b`, /not a valid bridge name/],
    [`net0: virtio=${MAC},bridge=vmbr0,tag=7`, /a bridge that belongs to that VLAN/],
    ["serial4: socket", /serial0 to serial3/],
    ["serial0: /etc/passwd", /neither "socket" nor a device/],
    ["args: 'open", /quote is not closed/],
    ["vga: cga", /not one of std/],
    ["agent: maybe", /neither 1 nor 0/],
    ["lock: create", /locked \(create\)/],
    ["lock: clone", /being copied/],
    ["cpu: kvm64,flags=+nested-virt", /works only with CPU type host here/],
    ["smbios1: uuid=7", /not a UUID/],
    ["template: 1", /clone the template/],
    ["name: a\u0001", /control character/],
  ] as const
) {
  Deno.test(`refused with its line number: ${line}`, () => {
    const { faults } = readVmConfig(`# first\n${line}\nsockets: 1\n`);
    assert.deepEqual(faults.map((fault) => fault.line), [2]);
    assert.match(faults[0]?.why ?? "", why);
  });
}

Deno.test("a duplicate key is refused, and a stale lock is ignored", () => {
  assert.match(readVmConfig("cores: 1\ncores: 2").faults[0]?.why ?? "", /already set on line 1/);
  assert.deepEqual(readVmConfig("lock: backup").faults, []);
});

Deno.test("reading never throws on any text, and its messages are bounded and have line numbers", async () => {
  const key = fc.constantFrom(
    ...["name", "cores", "memory", "cpu", "boot", "machine", "scsi0", "virtio99", "net0", "args"],
    ...["ide2", "serial0", "vga", "agent", "efidisk0", "[x]", "#", "unknown", "scsihw", "lock"],
  );
  const value = fc.string({ unit: fc.constantFrom(..."a01:=,;/. '\"-+\u0000\n") });
  const line = fc.tuple(key, value).map(([name, text]) => `${name}: ${text}`);
  await fc.assert(fc.property(fc.array(line, { maxLength: 60 }), (lines) => {
    const text = lines.join("\n");
    const { config, faults, warnings } = readVmConfig(text);
    assert.ok(faults.length <= 32 && warnings.length <= 32);
    const count = text.split("\n").length;
    for (const remark of [...faults, ...warnings]) {
      assert.ok(remark.line >= 1 && remark.line <= count);
    }
    // One line of the file must never accidentally become two QEMU arguments.
    const words = vmCommand({ ...config, args: [] }, GROUND);
    // deno-lint-ignore no-control-regex
    for (const word of words) assert.doesNotMatch(word, /[\u0000-\u001f]/);
  }));
});

Deno.test("a path with commas remains a single QEMU value", async () => {
  const part = fc.string({ unit: fc.constantFrom(..."ab.-_ "), minLength: 1 });
  await fc.assert(
    fc.property(part.filter((name) => name.trim() === name && name !== ".."), (name) => {
      const [drive = ""] = of(command(`virtio0: /x/${name},cache=writeback`), "-drive");
      const values = drive.replaceAll(",,", "\0").split(",").map((each) =>
        each.replaceAll("\0", ",")
      );
      assert.equal(values.find((each) => each.startsWith("file=")), `file=/x/${name}`);
    }),
  );
});

Deno.test("a file that is too long or has too many lines is rejected without being parsed", () => {
  assert.match(readVmConfig("x".repeat(300_000)).faults[0]?.why ?? "", /longer than/);
  assert.match(readVmConfig("\n".repeat(3000)).faults[0]?.why ?? "", /more than 2048 lines/);
});

Deno.test("remarks list first what the guest lacks, then how many more remarks there are", () => {
  const lines = [
    "numa: 1",
    "net0: virtio=BC:24:11:00:00:01,firewall=1",
    "hugepages: 2",
    "affinity: 1",
  ];
  const remarks = remarksOf(readVmConfig([...lines, "acpi: 1", "tpmstate0: /dev/vg/t"].join("\n")));
  assert.equal(
    remarks[0],
    'line 6: pentad does not support "tpmstate0", so the guest runs without it',
  );
  assert.equal(remarks.length, 5);
  assert.equal(remarks.at(-1), "and 2 more lines have no effect");
});

Deno.test("every device gets its own slot, however many there are", () => {
  const all = Array.from({ length: 32 }, (_, at) => `net${at}: e1000=BC:24:11:00:00:${at + 10}`);
  const disks = Array.from({ length: 16 }, (_, at) => `virtio${at}: /d${at}`);
  for (const machine of ["pc", "q35"]) {
    for (const controller of ["lsi", "virtio-scsi-single"]) {
      const scsi = Array.from({ length: 31 }, (_, at) => `scsi${at}: /s${at}`);
      const text = [`machine: ${machine}`, `scsihw: ${controller}`, "agent: 1", "sata0: /a"];
      const words = command([...text, ...all, ...disks, ...scsi].join("\n"));
      const places = of(words, "-device").flatMap((device) =>
        /bus=(pci[\w.]*),addr=([\w.]+)/.exec(device)?.slice(1).join(" ") ?? []
      );
      assert.equal(new Set(places).size, places.length, `${machine} ${controller}`);
    }
  }
});
