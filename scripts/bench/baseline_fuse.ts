/**
 * A mount that replies immediately and stores nothing. It shows how long the kernel, the runtime
 * and the codec take in every call, whichever program serves the mount. Only other processes may
 * use it, because this process has to answer them.
 *
 * @module
 */
import { decodeRequest, encodeReply } from "../../mod/config/fuse/protocol/mod.ts";
import type {
  Attributes,
  FuseReply,
  FuseRequest,
} from "../../mod/config/fuse/protocol/requests.ts";
import { LinuxFusePort } from "../../mod/host/linux/fuse/port.ts";
import type { FuseFailure, FuseSession } from "../../mod/host/ports.ts";

const ROOT = 1;
const FILE = 2;
const CONTENT = new Uint8Array(1000);
const VALID_MS = 60_000;

/** Runs `body` with a mount in which every name refers to the same file of 1000 bytes. */
export async function withHollowMount(body: (folder: string) => Promise<void>): Promise<void> {
  const target = Deno.makeTempDirSync({ prefix: "pentad-hollow-" });
  const mounted = Promise.withResolvers<FuseSession>();
  const ended = Promise.withResolvers<void>();
  const onRequest = (bytes: Uint8Array) => {
    const request = decodeRequest(bytes);
    const reply = request === null ? null : answer(request);
    if (request !== null && reply !== null) session?.reply(encodeReply(request, reply));
  };
  // The kernel sends no request before `done` is called.
  let session: FuseSession | null = null;
  const done = (result: FuseSession | FuseFailure) => {
    if ("failure" in result) return mounted.reject(new Error(result.detail));
    session = result;
    mounted.resolve(result);
  };
  const handlers = { onRequest, onRest: () => {}, onClosed: () => ended.resolve() };
  new LinuxFusePort({ device: "/dev/fuse" }).mount({ target, source: "hollow" }, handlers, done);
  try {
    const it = await mounted.promise;
    await body(target).finally(() => it.unmount());
    await ended.promise;
  } finally {
    Deno.removeSync(target);
  }
}

function answer(request: FuseRequest): FuseReply | null {
  switch (request.call) {
    case "forget":
    case "interrupt":
      return null;
    case "init":
      return { reply: "init" };
    case "lookup":
      return { reply: "entry", attributes: attributesOf(FILE) };
    case "getattr":
      return { reply: "attributes", attributes: attributesOf(request.node) };
    case "open":
      return { reply: "opened", handle: 1, direct: true, keepCache: false };
    case "read":
      return { reply: "data", data: CONTENT };
    case "write":
      return { reply: "written", size: request.data.length };
    case "flush":
    case "release":
      return { reply: "ok" };
    default:
      return { reply: "error", errno: "ENOSYS" };
  }
}

function attributesOf(node: number): Attributes {
  const what = node === ROOT
    ? { kind: "directory", mode: 0o755, size: 0, links: 2 } as const
    : { kind: "file", mode: 0o644, size: CONTENT.length, links: 1 } as const;
  return { node, ...what, uid: 0, gid: 0, mtime: 0, validMs: VALID_MS };
}
