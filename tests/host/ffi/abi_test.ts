/**
 * Compares the numbers and struct layouts that pentad passes to the kernel with the C headers of
 * both architectures.
 */
import assert from "node:assert/strict";
import { ABI } from "../../../mod/host/ffi/abi.ts";
import * as aio from "../../../mod/host/ffi/background_write.ts";
import * as block from "../../../mod/host/ffi/block_ioctl.ts";
import { STATUS_AT } from "../../../mod/host/ffi/clock_state.ts";
import * as ipmi from "../../../mod/host/ffi/ipmi_device.ts";
import { CMSGHDR, MSGHDR } from "../../../mod/host/ffi/message.ts";
import { NVME_PASSTHRU_CMD } from "../../../mod/host/ffi/nvme_ioctl.ts";
import * as file from "../../../mod/host/ffi/file.ts";
import { STATVFS, STATVFS_BYTES } from "../../../mod/host/ffi/statvfs.ts";
import type { CStruct } from "../../../mod/host/ffi/struct.ts";
import { IGNORE_KEY, PR_IOCTL } from "../../../mod/host/scsi/pr_ioctl.ts";
import { EVENT_BYTES } from "../../../mod/proxmox/ipc/epoll.ts";
import * as unix from "../../../mod/proxmox/ipc/unix_socket.ts";

type Machine = keyof typeof ABI;

const HEADERS = [
  ...["errno.h", "fcntl.h", "poll.h", "signal.h", "time.h", "unistd.h", "stddef.h", "stdint.h"],
  ...["sys/eventfd.h", "sys/mman.h", "sys/mount.h", "sys/prctl.h", "sys/socket.h", "sys/syscall.h"],
  ...["sys/timex.h", "sys/ioctl.h", "linux/auxvec.h", "linux/netlink.h", "netpacket/packet.h"],
  ...["netinet/in.h", "netinet/tcp.h", "sys/statvfs.h", "aio.h"],
  ...["linux/fs.h", "scsi/sg.h", "linux/pr.h", "linux/watchdog.h", "linux/nvme_ioctl.h"],
  "linux/ipmi.h",
  "sys/epoll.h",
  "sys/fanotify.h",
  "sys/stat.h",
  "sys/un.h",
  "sys/wait.h",
  "spawn.h",
];
const COMPILERS: Readonly<Record<Machine, readonly string[]>> = {
  x86_64: ["x86_64-linux-gnu-gcc", ...(Deno.build.arch === "x86_64" ? ["cc"] : [])],
  aarch64: ["aarch64-linux-gnu-gcc", ...(Deno.build.arch === "aarch64" ? ["cc"] : [])],
};

/** From linux/pr.h; READ_KEYS and READ_RESERVATION are newer than most installed headers. */
const PR_CALLS = {
  ...{ register: "REGISTER", reserve: "RESERVE", release: "RELEASE", preempt: "PREEMPT" },
  ...{ preemptAbort: "PREEMPT_ABORT", clear: "CLEAR" },
} as const;

const STRUCTS = {
  "struct ucred": unix.UCRED,
  "struct cmsghdr": CMSGHDR,
  "struct msghdr": MSGHDR,
  "struct sg_io_hdr": block.SG_IO_HDR,
  "struct pr_registration": block.PR_REGISTRATION,
  "struct pr_reservation": block.PR_RESERVATION,
  "struct pr_preempt": block.PR_PREEMPT,
  "struct pr_clear": block.PR_CLEAR,
  "struct nvme_passthru_cmd": NVME_PASSTHRU_CMD,
  "struct ipmi_system_interface_addr": ipmi.IPMI_SYSTEM_INTERFACE_ADDR,
};
/** Structures that contain a struct ipmi_msg. */
const IPMI_STRUCTS = { "struct ipmi_req": ipmi.IPMI_REQ, "struct ipmi_recv": ipmi.IPMI_RECV };
const IPMI_MSG = ["netfn", "cmd", "data_len", "data"];

/** A compiler with headers for that architecture, or why there is none. */
async function compilerOf(machine: Machine): Promise<{ readonly found: string } | string> {
  for (const found of COMPILERS[machine]) {
    const fault = await faultOf(found, HEADERS.map((each) => `#include <${each}>`).join("\n"));
    if (fault === null) return { found };
    if (fault !== "") return `${found}: ${fault.split("\n")[0]}`;
  }
  return `none of ${COMPILERS[machine].join(", ")} is there`;
}

/**
 * The compiler's first complaint about a piece of C code; null if there is none, "" if there is no
 * compiler.
 */
async function faultOf(compiler: string, text: string): Promise<string | null> {
  try {
    const child = new Deno.Command(compiler, {
      args: ["-D_GNU_SOURCE", "-fsyntax-only", "-x", "c", "-"],
      ...{ stdin: "piped", stdout: "null", stderr: "piped" },
    }).spawn();
    const writer = child.stdin.getWriter();
    await writer.write(new TextEncoder().encode(text)).catch(() => {});
    await writer.close().catch(() => {});
    const { success, stderr } = await child.output();
    return success ? null : new TextDecoder().decode(stderr);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return "";
    throw error;
  }
}

/** A C expression, and the value that pentad assumes. */
type Claim = readonly [expression: string, value: number];

function aioClaims(): Claim[] {
  return [
    ["sizeof(struct aiocb)", aio.AIOCB_BYTES],
    ...Object.entries({ ...aio.AIOCB.offsets, aio_offset: aio.AIO_OFFSET_AT }).map((
      [field, at],
    ): Claim => [`offsetof(struct aiocb, ${field.replace(/^sigev/, "aio_sigevent.$&")})`, at]),
    ["SIGEV_NONE", aio.SIGEV_NONE],
    ["EINPROGRESS", aio.EINPROGRESS],
  ];
}

function claimsOf(machine: Machine): Claim[] {
  const errnos = Object.entries(file).filter(([name]) => /^E[A-Z]+$/.test(name));
  const layout = (type: string, struct: CStruct<Readonly<Record<string, "u8">>>): Claim[] => [
    [`sizeof(${type})`, struct.sizeBytes],
    ...Object.entries(struct.offsets).map(([field, at]): Claim => [
      `offsetof(${type}, ${field})`,
      at,
    ]),
  ];
  return [
    ...Object.entries(ABI[machine]),
    ...errnos.map(([name, value]): Claim => [name, Number(value)]),
    ...Object.entries(PR_CALLS).map(([key, name]): Claim => [
      `IOC_PR_${name}`,
      PR_IOCTL[key as keyof typeof PR_CALLS],
    ]),
    ["PR_FL_IGNORE_KEY", IGNORE_KEY],
    ["offsetof(struct timex, status)", STATUS_AT],
    ["sizeof(struct watchdog_info)", 40],
    ["offsetof(struct watchdog_info, identity)", 8],
    ["sizeof(struct statvfs)", STATVFS_BYTES],
    ...layout("struct statvfs", STATVFS as never).slice(1),
    ...aioClaims(),
    ["sizeof(struct timespec)", 16],
    ["sizeof(struct pollfd)", 8],
    ["offsetof(struct pollfd, events)", 4],
    ["sizeof(struct epoll_event)", EVENT_BYTES[machine]],
    ["offsetof(struct epoll_event, data)", EVENT_BYTES[machine] - 8],
    ["sizeof(struct sockaddr_un)", unix.ADDRESS_BYTES],
    ["sizeof(struct sockaddr_nl)", 12],
    ["sizeof(struct sockaddr_ll)", 20],
    ["sizeof(struct packet_mreq)", 16],
    ...Object.entries(STRUCTS).flatMap(([type, struct]) => layout(type, struct as never)),
    ...Object.entries(IPMI_STRUCTS).flatMap(([type, struct]) =>
      layout(type, struct as never).map(([expression, at]): Claim => [
        expression.replace(/, (\w+)\)/, (all, field) => {
          return IPMI_MSG.includes(field) ? `, msg.${field})` : all;
        }),
        at,
      ])
    ),
  ];
}

for (const machine of Object.keys(ABI) as Machine[]) {
  const compiler = await compilerOf(machine);
  const missing = typeof compiler === "string" ? compiler : null;
  if (missing !== null) console.log(`skipped  headers of ${machine}: ${missing}`);
  Deno.test({
    name: `kernel constants and layouts for ${machine} match its headers`,
    ignore: missing !== null,
    fn: async () => {
      const { found } = compiler as { found: string };
      const head = HEADERS.map((each) => `#include <${each}>\n`).join("");
      // Some constants may be enums, which only the compiler knows, not the preprocessor.
      const claim = ([expression, value]: Claim) =>
        `_Static_assert((long)(int)(${expression}) == (long)(int)${value}L, "${expression}");\n`;
      const claims = claimsOf(machine);
      assert.equal(await faultOf(found, head + claims.map(claim).join("")), null);
      // Proof that the compiler does check the assertions.
      const wrong = head + claim(["O_DIRECT", ABI[machine].O_DIRECT + 1]);
      assert.match(await faultOf(found, wrong) ?? "", /static assertion failed.*O_DIRECT/);
    },
  });
}

Deno.test("both architectures have the same names in the table", () => {
  assert.deepEqual(Object.keys(ABI.x86_64), Object.keys(ABI.aarch64));
});
