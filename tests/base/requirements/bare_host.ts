/** A host that has nothing. @module */
import type { HostView } from "../../../mod/base/requirements/compare.ts";

export const BARE_HOST: HostView = {
  exists: () => false,
  digestFile: () => null,
  digestPassword: () => null,
  findVersion: () => null,
  findAccount: () => null,
  listDropIns: () => null,
  readLink: () => null,
  findMountSource: () => null,
  isPortTaken: () => false,
};
