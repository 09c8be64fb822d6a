/** Finds out which distribution this host runs. @module */
import {
  type Distribution,
  OS_RELEASE,
  parseDistribution,
} from "../../../base/platform/distribution.ts";
import { readSmallText } from "../fs/off_thread.ts";

export async function readDistribution(): Promise<Distribution> {
  return parseDistribution(await readSmallText(OS_RELEASE) ?? "");
}
