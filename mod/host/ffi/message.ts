/** The structures of sendmsg(2) and recvmsg(2). @module */
import { CStruct } from "./struct.ts";

export const CMSGHDR = new CStruct({ cmsg_len: "u64", cmsg_level: "i32", cmsg_type: "i32" });
export const MSGHDR = new CStruct({
  msg_name: "pointer",
  msg_namelen: "u32",
  msg_iov: "pointer",
  msg_iovlen: "u64",
  msg_control: "pointer",
  msg_controllen: "u64",
  msg_flags: "i32",
});
