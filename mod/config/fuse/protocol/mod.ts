/**
 * Decodes the requests that come from /dev/fuse, and encodes the replies. Pure functions.
 *
 * @module
 */
export { decodeRequest } from "./decode.ts";
export { encodeNotice, encodeReply, fittingEntries } from "./encode.ts";
export { type Agreement, type InitRequest, negotiate } from "./init.ts";
export { TRANSFER_BYTES_MAX } from "./constants.ts";
