/** Carries out what the steps of operations ask of the node. @module */
import type { TrialReport } from "../../base/platform/trial.ts";
import type { HaView } from "../../ha/mod.ts";
import type { NodeActions, NodeQuestions, SharedDiskState } from "../../operations/calls.ts";
import { importChange, writeImport } from "../imported_files.ts";
import type { RunningNode } from "../node/running_node.ts";
import { askService } from "./ask_service.ts";
import { findUnsafeDevice, powerCycle } from "./fence_devices.ts";
import { settledStatusOf } from "./settled_status.ts";

/** The same methods, each with the node as its first argument, and asynchronous. */
type OnNode<Calls> = {
  readonly [Name in keyof Calls]: Calls[Name] extends (...args: infer Args) => infer Result
    ? (node: RunningNode, ...args: Args) => Promise<Result>
    : never;
};

export const QUESTIONS: OnNode<NodeQuestions> = {
  time: () => Promise.resolve(Date.now()),
  witnessPlace: (node) => Promise.try(() => node.storage.witness().place),
  sharedDisks: async (node) =>
    (await node.storage.show() as { readonly disks?: readonly SharedDiskState[] }).disks ?? [],
  fenceDeviceStates: (node) =>
    Promise.try(() => (node.streamView("ha") as Partial<HaView>).fenceDevices ?? []),
  async pastEvents(node, limit) {
    const all = Number.MAX_SAFE_INTEGER;
    return (await node.pastEvents({ from: 0, to: all, below: all, limit })).events;
  },
  mayArm: (node) => node.mayArm(),
  checkImport: async (node, given) => void await importChange(node, given),
  prepareContainer: (node, container) => node.prepareContainer(container),
  powerState: (node, device) => node.switchPower(device, "status"),
  provenTiming: (node, from) => node.provenTiming(from),
  settledStatus: settledStatusOf,
  simulate: async (node, request) => JSON.parse(await node.simulate(JSON.stringify(request))),
  unsafeDevice: findUnsafeDevice,
  askMember: (node, name, question) => node.callMember(name, question),
  memberAddresses: (node) => Promise.try(() => node.describe().nodes),
  planVolume: (node, volume) => node.storage.planVolume(volume),
  async tryHosts(node, trials) {
    const reports = new Map<string, TrialReport>();
    await Promise.allSettled([...trials].map(async ([name, trial]) => {
      const { outcome, text } = await node.callMember(name, { kind: "try-host", trial });
      if (outcome === "done") reports.set(name, JSON.parse(text));
    }));
    return reports;
  },
  lookAtHost: (node, script) => node.lookAtHost(script),
  askService,
  askInspector: (node, question) => node.askInspector(question),
  checkAddress: (node, request) => node.checkAddress(request),
};

export const ACTIONS: OnNode<NodeActions> = {
  callMember: (node, name, call) => node.callMember(name, call),
  changeProfile: (node, profile) => node.membership.changeProfile(profile),
  powerCycle,
  writeImport,
  switchPower: (node, device, action) => node.switchPower(device, action),
  expectService: (node, watch) => node.expectService(watch),
  runOnHost: (node, job) => node.runOnHost(job),
};
