/** What a step may ask of the node that runs it. Pure. @module */
import type { Member } from "../base/cluster/cluster.ts";
import type { Trial, TrialReport } from "../base/platform/trial.ts";
import type { InspectorQuestion } from "../base/requirements/inspector_calls.ts";
import type { ProfileName } from "../base/timing.ts";
import type { ProvenTiming } from "../explain/mod.ts";
import type { Sighting } from "../explain/services/answers.ts";
import type { SimulationDocument, SimulationRequest } from "../explain/simulation.ts";
import type { DeviceAnswer, FenceAction, FenceDevice, FenceDeviceView } from "../ha/mod.ts";
import type { Answer, Expectation } from "../streams.ts";
import type { Imported } from "./cluster/imported.ts";
import type { MemberCall, MemberQuestion } from "./control/calls.ts";
import type { NewContainer, Prepared } from "./files/new_container.ts";
import type {
  AddressRequest,
  HostCommand,
  HostJob,
  JobState,
  Lack,
  ScriptResult,
  Watch,
} from "./protect/host_calls.ts";
import type { PastEvent, StatusDocument } from "../node/view.ts";

/** A shared disk, and the verdict of its latest self-test. */
export interface SharedDiskState {
  readonly path: string;
  readonly state: string;
  readonly test: { readonly verdict: string } | null;
}

/** What one fence device did during a power cycle. */
export interface CycledDevice {
  readonly name: string;
  /** True if it reported that the node had no power. */
  readonly off: boolean;
  readonly why: string;
}

/** Questions change nothing, so any step may ask them, also in a dry run. */
export interface NodeQuestions {
  /** Milliseconds since 1970. `Cluster.now` is out of date after a slow question. */
  time(): number;
  /** Where the witness is; null if it is a shared disk, or there is none. */
  witnessPlace(): string | null;
  sharedDisks(): readonly SharedDiskState[];
  /** What the devices have last reported to this node. */
  fenceDeviceStates(): readonly FenceDeviceView[];
  /** The newest events of this node, oldest first. */
  pastEvents(limit: number): readonly PastEvent[];
  /** Throws if HA must stay disarmed. */
  mayArm(): void;
  /** Throws if the cluster would refuse the import. */
  checkImport(given: Imported): void;
  /** May fetch the image, which takes minutes. */
  prepareContainer(container: NewContainer): Prepared;
  powerState(device: FenceDevice): DeviceAnswer;
  provenTiming(from: number): ProvenTiming;
  /** The status once it is clear which nodes are alive, which may take the dead time. */
  settledStatus(): StatusDocument;
  /** Runs in a child process, and takes seconds or minutes. */
  simulate(request: SimulationRequest): SimulationDocument;
  /** Says which of these devices is known not to cut the power, and why; null if none is. */
  unsafeDevice(devices: readonly FenceDevice[]): string | null;
  /** Throws `ha.node-silent` if the member does not answer. */
  askMember(node: string, question: MemberQuestion): Answer;
  memberAddresses(): readonly Pick<Member, "name" | "peer" | "links">[];
  /** Returns the path of the volume that this node would create for a disk. Throws if it has no room. */
  planVolume(volume: { name: string; from: string; size: number }): string;
  /** Has these members try their hosts, all at once. One that does not answer is left out. */
  tryHosts(trials: ReadonlyMap<string, Trial>): ReadonlyMap<string, TrialReport>;
  /** Runs a script that changes nothing. */
  lookAtHost(command: HostCommand): ScriptResult;
  /** Asks a protected service as a client does, which takes seconds. */
  askService(name: string): Sighting;
  /** `protect/outline.ts` has the typed form. */
  askInspector(question: InspectorQuestion): unknown;
  /** Says why this node could not take an address; null if it could. */
  checkAddress(request: AddressRequest): Lack | null;
}

/**
 * Actions change something outside the transaction. Only a step of a recorded operation may take
 * one, and it must expect to be repeated (`Cluster.isRepeat`).
 */
export interface NodeActions {
  /** Asks a member about its resources. Throws `ha.node-silent` if it does not answer. */
  callMember(node: string, call: MemberCall): Answer;
  changeProfile(profile: ProfileName): void;
  /** Commits an import as a transaction of its own, and returns the ID of that. */
  writeImport(
    given: Imported,
    terms: { readonly author: string; readonly expect: readonly Expectation[] },
  ): string;
  /** Switches all devices off, and on again. Must never be repeated. */
  powerCycle(devices: readonly FenceDevice[]): readonly CycledDevice[];
  switchPower(device: FenceDevice, action: FenceAction): DeviceAnswer;
  /** Starts a job unless it runs already, and waits a moment for its end. */
  runOnHost(job: HostJob): JobState;
  /** Has this node observe a service that is about to be recorded. */
  expectService(watch: Watch): void;
}

export type NodeCalls = NodeQuestions & NodeActions;

export interface NodeCall {
  readonly name: keyof NodeCalls;
  readonly args: readonly unknown[];
}

/** Work that yields its calls to the runner. Yielding nothing lets other requests have a turn. */
export type Asking<Result> = Generator<NodeCall | void, Result>;

/** Use as `yield* ask(…)`. If the node refuses, its ProblemError is thrown there. */
export function* ask<Name extends keyof NodeCalls>(
  name: Name,
  ...args: Parameters<NodeCalls[Name]>
): Asking<ReturnType<NodeCalls[Name]>> {
  return yield { name, args };
}
