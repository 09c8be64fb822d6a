/**
 * Support for booting a copy of a virtual machine for a test, while the machine itself runs
 * elsewhere. Pure.
 *
 * The copy has no network card and no host devices, and QEMU discards its writes
 * (qemu(1), `snapshot=on`). So it cannot be mistaken for the real machine, and it changes nothing.
 *
 * @module
 */
import { readVmConfig, type VmConfig } from "./config.ts";
import { QEMU, vmCommand } from "./qemu_command.ts";
import { definitionFailure } from "./vm.ts";

/** A test copy of a virtual machine, as derived from its definition. */
export interface TestMachine {
  /** The paths of all the virtual machine's disks, as the definition names them. */
  readonly paths: readonly string[];
  readonly memoryMib: number;
  /** True if the virtual machine has a guest agent, which can report when the guest is ready. */
  readonly hasAgent: boolean;
  /**
   * Returns QEMU's command line; `files` maps the path of each original disk to that of its
   * point-in-time copy.
   */
  command(ground: {
    readonly vmid: number;
    readonly kvm: boolean;
    /** Path prefix for the test machine's sockets. */
    readonly sockets: string;
    readonly files: ReadonlyMap<string, string>;
  }): readonly string[];
}

/**
 * Parses a virtual machine's definition. If it is invalid, returns why the machine cannot start.
 */
export function readTestMachine(text: string): TestMachine | { readonly why: string } {
  const reading = readVmConfig(text);
  const fault = definitionFailure(reading);
  if (fault !== null) return { why: fault.why };
  const { config } = reading;
  const disks = config.disks.filter(({ media, path }) => media === "disk" && path !== null);
  const firmware = config.bios === "ovmf" && config.firmware !== null ? [config.firmware.path] : [];
  return {
    paths: [...firmware, ...disks.flatMap(({ path }) => path ?? [])],
    ...{ memoryMib: config.memoryMib, hasAgent: config.agent },
    command: ({ files, ...ground }) => {
      const words = vmCommand(alone(config, files), { ...ground, isThrownAway: true });
      return [
        QEMU,
        "-name",
        `boot-test-${ground.vmid}`,
        ...words.slice(words.indexOf("-nodefaults")),
      ];
    },
  };
}

/** Returns the configuration without the devices that connect the machine to the outside world. */
function alone(config: VmConfig, files: ReadonlyMap<string, string>): VmConfig {
  const at = (path: string) => files.get(path) ?? path;
  const { firmware, disks } = config;
  return {
    ...config,
    ...{ nets: [], serials: new Map(), args: [] },
    firmware: firmware && { ...firmware, path: at(firmware.path) },
    disks: disks.map((disk) => ({
      ...disk,
      path: disk.path === null || disk.media === "cdrom" ? null : at(disk.path),
    })),
  };
}
