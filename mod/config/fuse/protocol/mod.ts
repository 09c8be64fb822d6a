/**
 * Decodes the requests that come from /dev/fuse, and encodes the replies. Pure functions.
 *
 * @module
 */
export { decodeRequest } from "./decode.ts";
export { encodeNotice, encodeReply } from "./encode.ts";
