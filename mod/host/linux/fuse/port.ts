/**
 * The FUSE port: uses /dev/fuse directly, without libfuse or fusermount. Needs root.
 *
 * @module
 */
import { EACCES, ENODEV, ENOENT, EPERM } from "../../ffi/file.ts";
import { FuseDevice, MS_NOATIME, MS_NODEV, MS_NOSUID } from "../../ffi/fuse_device.ts";
import type {
  FuseFailure,
  FuseHandlers,
  FuseMountOptions,
  FusePort,
  FuseSession,
} from "../../ports.ts";
import { errnoText } from "../system/errno_text.ts";
import { LinuxFuseSession } from "./session.ts";
import { prepareTarget, TYPE } from "./mount_point.ts";
import { mountAt, readMounts } from "./mountinfo.ts";

/**
 * Size of the buffer for FUSE requests: up to 1 MiB of data (see
 * config/fuse/protocol/constants.ts), plus headers.
 */
const BUFFER_BYTES = 1024 * 1024 + 4096;

/** Options for the FUSE port. */
export interface LinuxFuseOptions {
  /** Path of the FUSE device, normally `/dev/fuse`. */
  readonly device: string;
}

/** Mounts file systems through /dev/fuse. */
export class LinuxFusePort implements FusePort {
  readonly #device: string;

  constructor({ device }: LinuxFuseOptions) {
    this.#device = device;
  }

  mount(
    options: FuseMountOptions,
    handlers: FuseHandlers,
    done: (result: FuseSession | FuseFailure) => void,
  ): void {
    void this.#mount(options, handlers).then(async (result) => {
      done(result);
      if (result instanceof LinuxFuseSession) await result.run();
    });
  }

  async #mount(
    options: FuseMountOptions,
    handlers: FuseHandlers,
  ): Promise<LinuxFuseSession | FuseFailure> {
    const device = FuseDevice.open(this.#device, BUFFER_BYTES);
    if (typeof device === "number") return openFailure(this.#device, device);
    const target = await prepareTarget(options);
    if (typeof target !== "string") {
      device.close();
      return target;
    }
    const code = device.mount({
      source: options.source,
      target,
      type: TYPE,
      flags: MS_NOSUID | MS_NODEV | MS_NOATIME,
      // With default_permissions, the kernel checks modes itself, and never sends an ACCESS
      // request.
      data: `rootmode=40000,user_id=0,group_id=${options.groupId ?? 0},` +
        "allow_other,default_permissions",
    });
    const mount = code === 0 ? mountAt(readMounts(), target) : null;
    if (mount !== null) {
      return new LinuxFuseSession({ device, mount, handlers, now: () => performance.now() });
    }
    device.close();
    return code === 0
      ? { failure: "io", detail: `another program unmounted "${target}" immediately` }
      : mountFailure(target, code);
  }
}

function openFailure(path: string, code: number): FuseFailure {
  if (code === ENOENT || code === ENODEV) {
    return {
      failure: "absent",
      detail:
        `This host has no "${path}": its kernel lacks FUSE, or the module is not loaded (modprobe fuse)`,
    };
  }
  const why = code === EACCES || code === EPERM
    ? "only root may open the device, and a container needs permission from its host"
    : errnoText(code);
  return { failure: code === EACCES ? "denied" : "io", detail: `Cannot open "${path}": ${why}` };
}

function mountFailure(target: string, code: number): FuseFailure {
  if (code === EPERM || code === EACCES) {
    return {
      failure: "denied",
      detail: `Cannot mount on "${target}": only root (CAP_SYS_ADMIN) may mount`,
    };
  }
  if (code === ENODEV) {
    return { failure: "absent", detail: "This kernel does not support FUSE" };
  }
  return { failure: "io", detail: `Cannot mount on "${target}": ${errnoText(code)}` };
}
