/**
 * Attaches a gate's program to the incoming side of a link. Since Linux 6.6, a link takes programs
 * directly (tcx). An older kernel needs a filter (cls_bpf), which goes with the link's other filters.
 *
 * @module
 */
import { HERE } from "../../ffi/abi.ts";
import { cString } from "../../ffi/libc.ts";
import { attribute, creationRequest, u32 } from "../net/netlink.ts";
import { askKernel, linkOf } from "../net/virtual_address.ts";
import { errnoText } from "../system/errno_text.ts";
import { attachFirst, closeDescriptor, describe, openById } from "./bpf.ts";
import { concat } from "../../../base/codec/bytes.ts";

/** A link's other filters must have later priorities than this one. */
export const GATE_PRIORITY = 1;

const { EEXIST } = HERE;
const ENODEV = 19;
const EINVAL = 22;
/** These are from linux/rtnetlink.h, linux/pkt_sched.h and linux/pkt_cls.h. */
const RTM_NEWQDISC = 36;
const RTM_NEWTFILTER = 44;
const TCA_KIND = 1;
const TCA_OPTIONS = 2;
const TCA_BPF_FD = 6;
const TCA_BPF_FLAGS = 8;
const TCA_BPF_FLAG_ACT_DIRECT = 1;
const INGRESS_HANDLE = 0xffff_0000;
const TC_H_INGRESS = 0xffff_fff1;
const INGRESS_FILTERS = 0xffff_fff2;
/** ETH_P_ALL, in network order. */
const ANY_PROTOCOL = 0x0300;

/** True if this kernel attaches programs without a filter. Only such a one looks for the link. */
export function attachesDirectly(program: number): boolean {
  return attachFirst(program, 0) === -ENODEV;
}

/** Says whether the link has got the program or had it before, or why it cannot have it. */
export function attachGate(
  program: number,
  link: number,
): "added" | "present" | "gone" | { readonly failure: string } {
  const isDirect = attachesDirectly(program);
  const code = isDirect ? -attachFirst(program, link) : addFilter(program, link);
  if (code === 0) return "added";
  if (code === EEXIST) return "present";
  if (code === ENODEV) return "gone";

  const isTaken = !isDirect && code === EINVAL;
  return { failure: isTaken ? "it gets its gate with its next start" : describeRefusal(code) };
}

/** Attaches the gate that the daemon has created. Returns null, or why that has failed. */
export function attachGateById(id: number, name: string): string | null {
  const link = linkOf(name);
  if (typeof link === "string") return link;
  const program = openById("openProgram", id);
  if (program < 0) return describeRefusal(-program);

  const result = attachGate(program, link.index);
  closeDescriptor(program);
  return typeof result === "string" ? null : result.failure;
}

export function describeRefusal(code: number): string {
  return `the kernel refuses the gate's BPF program: ${errnoText(code)}`;
}

/** Returns 0 or an errno. The handle is the program's ID, so that no other gate passes for this one. */
export function addFilter(program: number, link: number): number {
  // struct tcmsg { u8 family, pad[3]; i32 index; u32 handle, parent, info; }
  const add = (type: number, place: readonly number[], attributes: readonly Uint8Array[]) => {
    const body = concat(...[0, link, ...place].map(u32), ...attributes);
    return askKernel((seq) => creationRequest(type, body, seq));
  };

  const ingress = attribute(TCA_KIND, cString("ingress"));
  const refusal = add(RTM_NEWQDISC, [INGRESS_HANDLE, TC_H_INGRESS, 0], [ingress]);
  if (refusal !== 0 && refusal !== EEXIST) return refusal;

  const options = [
    attribute(TCA_BPF_FD, u32(program)),
    attribute(TCA_BPF_FLAGS, u32(TCA_BPF_FLAG_ACT_DIRECT)),
  ];
  return add(
    RTM_NEWTFILTER,
    [describe(program, "program").id, INGRESS_FILTERS, GATE_PRIORITY << 16 | ANY_PROTOCOL],
    [attribute(TCA_KIND, cString("bpf")), attribute(TCA_OPTIONS, concat(...options))],
  );
}
