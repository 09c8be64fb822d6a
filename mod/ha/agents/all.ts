/** The table of resource kinds, one line each. `../kinds.ts` looks them up. @module */
export { containerKind } from "./container/kind.ts";
export { ctKind } from "./ct/kind.ts";
export { diskKind } from "./disk/kind.ts";
export { execKind } from "./exec/kind.ts";
export { ipKind } from "./ip/kind.ts";
export { ocfKind } from "./ocf/kind.ts";
export { serverKind } from "./server/kind.ts";
export { systemdKind } from "./systemd/kind.ts";
export { vmKind } from "./vm/kind.ts";
