/** A host that has nothing. @module */
import { DEBIAN } from "../../../mod/base/platform/distribution.ts";
import type { HostView } from "../../../mod/base/requirements/compare.ts";

export const BARE_HOST: HostView = {
  distribution: DEBIAN,
  addresses: new Set(),
  exists: () => false,
  hasLocale: () => false,
  readSetting: () => "",
  digestFile: () => null,
  digestPassword: () => null,
  isOffered: () => true,
  findVersion: () => null,
  findAccount: () => null,
  listDropIns: () => null,
  readLink: () => null,
  findMountSource: () => null,
  isPortTaken: () => false,
};
