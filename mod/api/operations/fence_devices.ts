/** What a test of fence devices asks of the node. @module */
import type { FenceAction, FenceDevice, HaView } from "../../ha/mod.ts";
import type { CycledDevice } from "../../operations/calls.ts";
import type { RunningNode } from "../node/running_node.ts";

/** Switches all devices off before it switches any on again, as the manager does when it fences. */
export async function powerCycle(
  node: RunningNode,
  devices: readonly FenceDevice[],
): Promise<readonly CycledDevice[]> {
  const all = (action: FenceAction) =>
    Promise.all(devices.map((device) => node.switchPower(device, action)));
  const off = await all("off");
  const seen = await all("status");
  const on = await all("on");
  return devices.map(({ name }, at) => {
    const isOff = seen[at]?.state === "off";
    const failures = [isOff ? null : off[at]?.why || seen[at]?.why || "the node still had power"];
    if (on[at]?.state !== "done") {
      failures.push(`the device did not power the node back on: ${on[at]?.why}`);
    }
    return { name, off: isOff, why: failures.filter((each) => each !== null).join("; ") };
  });
}

/** Says which of these devices is known not to cut the power, and why; null if none is. */
export function unsafeDevice(node: RunningNode, devices: readonly FenceDevice[]): string | null {
  const { fenceDevices = [] } = node.streamView("ha") as Partial<HaView>;
  const found = fenceDevices.find(({ name, agent, isUnsafe }) =>
    isUnsafe === true && devices.some((each) => each.name === name && each.agent === agent)
  );
  return found === undefined ? null : `"${found.name}": ${found.why}`;
}

/** Like {@link unsafeDevice}, but also asks the devices that are too new to have been queried. */
export async function findUnsafeDevice(
  node: RunningNode,
  devices: readonly FenceDevice[],
): Promise<string | null> {
  const { fenceDevices = [] } = node.streamView("ha") as Partial<HaView>;
  for (const device of devices) {
    if (fenceDevices.find(({ name }) => name === device.name)?.state !== "unknown") continue;
    const { isUnsafe, why } = await node.switchPower(device, "status");
    if (isUnsafe === true) return `"${device.name}": ${why}`;
  }
  return unsafeDevice(node, devices);
}
