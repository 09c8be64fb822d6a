/**
 * `/v1/fence-devices`: the devices that control the members' power. No response contains a secret.
 *
 * @module
 */
import * as z from "zod";
import { ProblemError } from "../../base/problem/problem.ts";
import {
  FENCE_FILE,
  type FenceAction,
  type FenceDevice,
  type HaView,
  isOf,
  readDevices,
} from "../../ha/mod.ts";
import { addDevice, changeDevice, type DeviceEdit, removeDevice } from "../fence_file.ts";
import { type Call, DONE, done, json, type Route, route } from "../route.ts";
import { readText, removeOnce, updateFile } from "../transact.ts";
import { memberNamed } from "./node_orders.ts";

const VALUE = z.string().max(1024).regex(/^[^\p{Cc}]*$/u, "must be one line of text");
const NAME = z.string().regex(/^[A-Za-z0-9][\w.-]{0,63}$/);
const ABOUT = {
  agent: z.string().regex(/^fence_\w{1,58}$/).meta({
    description: "The fence agent, such as fence_ipmilan",
  }),
  level: z.int().min(1).max(9).optional().meta({
    description:
      "Devices at the same level are used together; the next level is used if one of them fails",
  }),
  timeout: z.int().min(1).max(300).optional().meta({
    description: "Time limit for one run of the agent, in seconds",
  }),
};
const UNCHECKED = z.boolean().optional().meta({
  description: "Save the device even if it does not respond, or reports that a running node is off",
});
const DEVICE = z.lazy(() =>
  z.strictObject({
    name: z.string(),
    node: z.string(),
    agent: z.string(),
    level: z.int(),
    timeout: z.number(),
    parameters: z.record(z.string(), z.string()).meta({
      description: "Values that may be secret are shown as •••",
    }),
    state: z.enum(["unknown", "on", "off", "failed"]).meta({
      description: "The node's power state, as the device last reported it to this node",
    }),
    why: z.string(),
    took_ms: z.number().nullable(),
  })
);

const TRIED = z.lazy(() =>
  z.strictObject({
    name: z.string(),
    off: z.boolean().meta({ description: "The device reported that the node had no power" }),
    why: z.string().meta({ description: "What went wrong; empty if nothing did" }),
  })
);

/** Parameters of fence agents whose values are not secret, so that answers show them. */
const OPEN: ReadonlySet<string> = new Set([
  ...["ip", "ipaddr", "ipport", "plug", "port", "username", "login", "lanplus", "cipher", "method"],
  ...[
    "ssl",
    "ssl_insecure",
    "ssl_secure",
    "systems_uri",
    "privlvl",
    "power_wait",
    "delay",
    "quiet",
  ],
  ...["power_timeout", "login_timeout", "shell_timeout", "inet4_only", "inet6_only", "type"],
]);

export const fenceDeviceRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/v1/fence-devices",
    summary: "Lists the fence devices, and whether they respond to this node",
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({
          schema: z.literal("pentad.fence-devices/1"),
          devices: z.array(DEVICE),
        })
      ),
    },
    problems: ["join.not-a-member"],
    handle: (call) => {
      const { all } = readDevices(call.node.read(FENCE_FILE));
      const devices = all.map((device) => shown(call, device));
      return json({ schema: "pentad.fence-devices/1", devices });
    },
  }),
  route({
    method: "POST",
    path: "/v1/fence-devices",
    summary: "Adds a fence device after checking that it reports the node's power state correctly",
    body: z.strictObject({
      name: NAME,
      node: z.string(),
      ...ABOUT,
      parameters: z.record(z.string(), VALUE),
      unchecked: UNCHECKED,
    }),
    answer: { status: 201, content: DEVICE },
    problems: [
      ...["ha.fence-device-exists", "ha.bad-fence-device", "ha.fence-device-fails"] as const,
      ...["ha.no-such-node", "ha.bad-file", "config.no-quorum"] as const,
    ],
    async handle(call) {
      const { name, unchecked = false, ...about } = call.body;
      const { id: member } = memberNamed(call, about.node);
      const { mayBeRetry } = call;
      const edit = (text: string) => addDevice(text, name, { ...about, member }, mayBeRetry);
      return json(shown(call, await write(call, edit, unchecked)), 201);
    },
  }),
  route({
    method: "PATCH",
    path: "/v1/fence-devices/{name}",
    summary: "Changes a fence device; null removes a parameter",
    body: z.strictObject({
      ...{ ...ABOUT, agent: ABOUT.agent.optional() },
      parameters: z.record(z.string(), VALUE.nullable()).optional(),
      unchecked: UNCHECKED,
    }),
    answer: { status: 200, content: DEVICE },
    problems: [
      ...["ha.no-such-fence-device", "ha.bad-fence-device", "ha.fence-device-fails"] as const,
      ...["ha.bad-file", "config.no-quorum"] as const,
    ],
    async handle(call) {
      const { unchecked = false, ...about } = call.body;
      const name = call.parameters.name ?? "";
      const edit = (text: string) => changeDevice(text, name, about);
      return json(shown(call, await write(call, edit, unchecked)));
    },
  }),
  route({
    method: "POST",
    path: "/v1/nodes/{name}/power-cycle",
    summary:
      "Tests the fence devices at one level by power-cycling a node that is not running any " +
      "resources",
    body: z.strictObject({
      level: z.int().min(1).max(9),
      accept_risk: z.literal("not-ok-to-stop").optional().meta({
        description: "Proceed even if resources are running on the node; they will stop",
      }),
    }),
    answer: {
      status: 200,
      content: z.lazy(() =>
        z.strictObject({
          schema: z.literal("pentad.power-cycle/1"),
          devices: z.array(TRIED),
        })
      ),
    },
    problems: [
      ...["ha.no-such-node", "ha.node-unfit", "ha.no-such-fence-device"] as const,
      ...["node.not-ok-to-stop", "config.no-quorum"] as const,
    ],
    async handle(call) {
      // Check that this node has a quorum. Without one, it must not power off another node, and
      // cannot know which resources run there.
      await call.node.barrier();
      const member = memberNamed(call, call.parameters.name ?? "");
      const { name, self, resources } = member;
      if (self) {
        throw new ProblemError(
          "ha.node-unfit",
          `"${name}" is this node, which cannot test its own fence devices: send the request to ` +
            "another node",
        );
      }
      if (resources.length > 0 && call.body.accept_risk === undefined) {
        const why = `${resources.join(", ")} would stop: move them to another node first`;
        throw new ProblemError("node.not-ok-to-stop", why);
      }
      const { all } = readDevices(call.node.read(FENCE_FILE));
      const devices = all.filter((each) => isOf(each, member) && each.level === call.body.level);
      if (devices.length > 0) return json(await powerCycle(call, devices));
      const why = `"${name}" has no fence device at level ${call.body.level}`;
      throw new ProblemError("ha.no-such-fence-device", why);
    },
  }),
  route({
    method: "DELETE",
    path: "/v1/fence-devices/{name}",
    summary: "Removes a fence device",
    answer: { status: 200, content: DONE },
    problems: ["ha.no-such-fence-device", "ha.bad-file", "config.no-quorum"],
    async handle(call) {
      const name = call.parameters.name ?? "";
      await updateFile(
        call,
        FENCE_FILE,
        (text) => removeOnce(call, "ha.no-such-fence-device", () => removeDevice(text, name)),
      );
      return done();
    },
  }),
];

type AnyCall = Call<unknown, unknown>;

/**
 * Switches all devices off before it switches any of them on again, as the manager does when it
 * fences.
 */
async function powerCycle({ node }: AnyCall, devices: readonly FenceDevice[]) {
  const all = (action: FenceAction) =>
    Promise.all(devices.map((device) => node.switchPower(device, action)));
  const off = await all("off");
  const seen = await all("status");
  const on = await all("on");
  return {
    schema: "pentad.power-cycle/1",
    devices: devices.map(({ name }, at): z.infer<typeof TRIED> => {
      const isOff = seen[at]?.state === "off";
      const failures = [isOff ? null : off[at]?.why || seen[at]?.why || "the node still had power"];
      if (on[at]?.state !== "done") {
        failures.push(`the device did not power the node back on: ${on[at]?.why}`);
      }
      return { name, off: isOff, why: failures.filter((each) => each !== null).join("; ") };
    }),
  };
}

/** Saves a new or changed fence device; unless `unchecked`, first checks that it responds. */
async function write(
  call: AnyCall,
  edit: (text: string) => DeviceEdit,
  unchecked: boolean,
): Promise<FenceDevice> {
  let { device } = edit(readText(call, FENCE_FILE));
  if (!unchecked) await mustAnswer(call, device);
  await updateFile(call, FENCE_FILE, (text) => {
    const next = edit(text);
    ({ device } = next);
    return next.text;
  });
  return device;
}

async function mustAnswer(call: AnyCall, device: FenceDevice): Promise<void> {
  const { state, why } = await call.node.switchPower(device, "status");
  if (state === "failed") throw new ProblemError("ha.fence-device-fails", why);
  const lives = call.node.overview().nodes.find(({ name }) => name === device.node);
  if (state === "off" && (lives?.self === true || lives?.state === "online")) {
    const what = `it reports that "${device.node}" has no power, but that node is running`;
    throw new ProblemError(
      "ha.fence-device-fails",
      `${what}; the device controls the wrong machine`,
    );
  }
}

function shown({ node }: Pick<AnyCall, "node">, device: FenceDevice): z.infer<typeof DEVICE> {
  const { name, agent, level, timeoutMs } = device;
  // Look up the device's state, which is still unknown if the device was just added or changed.
  const { fenceDevices = [] } = node.streamView("ha") as Partial<HaView>;
  const known = fenceDevices.find((each) => each.name === name && each.agent === agent);
  const parameters = Object.entries(device.parameters)
    .map(([key, value]) => [key, OPEN.has(key) ? value : "•••"]);
  return {
    ...{ name, node: device.node, agent, level, timeout: timeoutMs / 1000 },
    parameters: Object.fromEntries(parameters),
    ...{ state: known?.state ?? "unknown", why: known?.why ?? "", took_ms: known?.tookMs ?? null },
  };
}
