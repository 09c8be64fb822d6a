/**
 * Whether a node has the processors, memory layout and software for a virtual machine. Only what
 * surely fails a start is noted.
 *
 * @module
 */
import { mainValue, propertyIn } from "../../base/text/property_string.ts";
import { needFile, needProgram } from "../../ha/readiness/files.ts";
import type { GuestCheck } from "./guest_check.ts";
import type { GuestSettings } from "./guest_needs.ts";
import type { DeviceReader, Topology } from "./host_devices.ts";
import { isOn } from "./pve_settings.ts";

const FIRMWARE = "/usr/share/pve-edk2-firmware";

/**
 * Features without which QEMU refuses a processor type, as `/proc/cpuinfo` names them. The vendor
 * decides nothing: an older Intel type runs on an AMD host.
 */
const CPU_FEATURES: readonly (readonly [feature: string, types: RegExp])[] = [
  ["aes", /^x86-64-v(2-AES|3|4)$/],
  ["avx", /^(Sandy|Ivy)Bridge/],
  ["avx2", /^(x86-64-v[34]$|Haswell|Broadwell|Skylake|EPYC)/],
  ["avx512f", /^(x86-64-v4$|(Skylake|Cascadelake|Icelake)-Server|Cooperlake|\w+Rapids)/],
  ["avx512f", /^EPYC-(Genoa|Turin)/],
  ["sse4a", /^(EPYC|Opteron_G[345])/],
];

export function needMachine(check: GuestCheck, vm: GuestSettings, reader: DeviceReader): void {
  const topology = check.ask<Topology>({
    key: "topology",
    repeat: "regularly",
    run: (done) => done(reader.topology()),
  });
  if (topology !== undefined) {
    needCpus(check, vm, topology);
    needMemoryLayout(check, vm, topology);
  }
  const architecture = vm.get("arch") ?? reader.architecture;
  if (isOn(vm.get("kvm") ?? String(architecture === reader.architecture))) {
    needKvm(check);
    needCpuFeatures(check, vm);
  }
  if (architecture === "x86_64") {
    needMachineVersion(check, vm, reader);
    needFirmware(check, vm);
  }
  needHelpers(check, vm);
}

function socketsOf(vm: GuestSettings): number {
  return Number(vm.get("sockets")) || Number(vm.get("smp")) || 1;
}

function needCpus(check: GuestCheck, vm: GuestSettings, { cpus }: Topology): void {
  const online = rangesOf(cpus);
  if (online.length === 0) return;
  const count = online.reduce((sum, [first, last]) => sum + last - first + 1, 0);
  // Proxmox VE also counts the vCPUs that are not plugged in.
  const wanted = socketsOf(vm) * (Number(vm.get("cores")) || 1);
  if (wanted > count) {
    check.lacks({
      cause: "cpu-missing",
      what: `the guest needs ${wanted} CPUs, but finds only ${count}`,
      remedy: `reduce the guest's sockets times cores to ${count}`,
    });
  }
  // One processor of the list is enough for taskset.
  const affinity = rangesOf(vm.get("affinity") ?? "");
  const isOnline = ([from, to]: Range) =>
    online.some(([first, last]) => from <= last && to >= first);
  if (affinity.length > 0 && !affinity.some(isOnline)) {
    check.lacks({
      cause: "cpu-missing",
      what: "all CPUs of the guest's affinity are missing",
      remedy: `include one of ${cpus} in the guest's affinity`,
    });
  }
}

function needMemoryLayout(check: GuestCheck, vm: GuestSettings, topology: Topology): void {
  if (!isOn(vm.get("numa"))) return;
  const pages = vm.get("hugepages");
  const fits = (mib: number) => pages === "any" || pages === String(mib);
  if (pages !== undefined && !topology.hugePageMib.some(fits)) {
    check.lacks({
      cause: "memory-layout",
      what: `huge pages${pages === "any" ? "" : ` of ${pages} MiB`} are not supported`,
      remedy: "change or remove the guest's hugepages",
    });
  }
  const layout = [...vm].filter(([key]) => /^numa\d+$/.test(key));
  // Without a layout, each socket takes its huge pages from the host's node of the same number.
  const wanted: readonly Range[] = layout.length === 0 && pages !== undefined
    ? [[0, socketsOf(vm) - 1]]
    : layout.flatMap(([, value]) => rangesOf(propertyIn(value, "hostnodes") ?? ""));
  for (const [first, last] of wanted) {
    let node = first;
    while (topology.numaNodes.includes(node)) node++;
    if (node > last) continue;
    check.lacks({
      cause: "memory-layout",
      what: `the NUMA node ${node} is missing`,
      remedy: layout.length === 0 ? "give the guest fewer sockets" : "change the guest's hostnodes",
    });
  }
}

function needKvm(check: GuestCheck): void {
  const hasKvm = check.ask<boolean>({
    key: "kvm",
    repeat: "regularly",
    run: (done) => done(check.ports.guest.kvm()),
  });
  if (hasKvm !== false) return;
  const remedy = "enable virtualization in the host's firmware, or set kvm: 0 for the guest";
  check.lacks({ cause: "no-kvm", what: "KVM is not available", remedy });
}

function needCpuFeatures(check: GuestCheck, vm: GuestSettings): void {
  if (vm.get("args")?.includes("-cpu")) return;
  const cpu = vm.get("cpu") ?? "";
  const type = mainValue(cpu, "cputype") ?? "";
  const flags = propertyIn(cpu, "flags")?.split(";") ?? [];
  const wanted = CPU_FEATURES.filter(([, types]) => types.test(type)).map(([feature]) => feature)
    .filter((feature) => !flags.includes(`-${feature}`));
  if (wanted.length === 0) return;
  const processor = check.ask<string>({
    key: "processor",
    repeat: "if-unready",
    run: (done) => done(check.ports.guest.processor()),
  });
  const present = /^flags\s*:(.*)$/m.exec(processor ?? "")?.[1]?.split(" ");
  const missing = wanted.find((feature) => present?.includes(feature) === false);
  if (missing === undefined) return;
  check.lacks({
    cause: "cpu-type",
    what: `the CPU type ${type} needs ${missing}, which is missing`,
    remedy: "give the guest a CPU type that all hosts support",
  });
}

function needMachineVersion(check: GuestCheck, vm: GuestSettings, reader: DeviceReader): void {
  const type = mainValue(vm.get("machine") ?? "", "type") ?? "";
  const version = /^pc(?:-i440fx|-q35)?-(\d+\.\d+)/.exec(type)?.[1];
  if (version === undefined) return;
  const known = check.ask<readonly string[]>({
    key: "machine versions",
    repeat: "regularly",
    run: (done) => void reader.machineVersions().then(done),
  }) ?? [];
  const isOlder = (other: string) => other.localeCompare(version, "en", { numeric: true }) < 0;
  if (known.length === 0 || !known.every(isOlder)) return;
  check.lacks({
    cause: "machine-version",
    what: `QEMU is too old for the machine version ${version}`,
    remedy: "update Proxmox VE",
  });
}

function needFirmware(check: GuestCheck, vm: GuestSettings): void {
  // Confidential machines have images of their own, whose names depend on the version.
  if (vm.get("bios") !== "ovmf" || vm.has("amd-sev") || vm.has("intel-tdx")) return;
  const isLarge = propertyIn(vm.get("efidisk0") ?? "", "efitype") === "4m";
  const file = `${FIRMWARE}/${isLarge ? "OVMF_CODE_4M.fd" : "OVMF_CODE.fd"}`;
  needFile(check, file, {
    cause: "firmware-missing",
    what: `the firmware ${file} is missing`,
    remedy: `install pve-edk2-firmware-${isLarge ? "ovmf" : "legacy"}`,
  });
}

function needHelpers(check: GuestCheck, vm: GuestSettings): void {
  if (vm.has("tpmstate0")) needProgram(check, "swtpm", { path: "/usr/sbin:/usr/bin" });
  if ([...vm.keys()].some((key) => /^virtiofs\d+$/.test(key))) {
    needProgram(check, "/usr/libexec/virtiofsd", { path: "", remedy: "install virtiofsd" });
  }
}

type Range = readonly [first: number, last: number];

/** Reads a list such as `0-3,8`, or `0-3;8`. */
function rangesOf(list: string): readonly Range[] {
  return [...list.matchAll(/(\d+)(?:-(\d+))?/g)]
    .map(([, first, last]) => [Number(first), Number(last ?? first)]);
}
