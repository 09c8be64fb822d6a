/** Starts a member's runtime on a Linux host, together with its supporting services. @module */
import { toHex } from "../../base/codec/bytes.ts";
import manifest from "../../../deno.json" with { type: "json" };
import { memberOf } from "../../base/cluster/cluster.ts";
import { type BootId, bootId } from "../../base/id.ts";
import { type Problem, type ProblemCode, ProblemError } from "../../base/problem/problem.ts";
import type { Settings } from "../../base/settings.ts";
import type { FreeSpace } from "../../host/linux/fs/free_space.ts";
import { pause } from "../../host/linux/process/process_tracker.ts";
import { hostBoot } from "../../host/linux/system/machine_id.ts";
import { randomBytes } from "../../host/linux/system/random.ts";
import { treeGroup } from "../../host/linux/fuse/group.ts";
import { RecordedCore } from "../../replay/recorded_core.ts";
import { NodeRuntime, type RuntimeOptions } from "../../runtime/mod.ts";
import type { Fact } from "../../streams.ts";
import type { ArchivePool } from "../history/worker_pool.ts";
import { DiskTests } from "../disks/test_results.ts";
import { readPending } from "../members/addresses.ts";
import { keepKeys } from "../members/key_renewal.ts";
import type { BootTests } from "../boot_tests/service.ts";
import type { Rehearsals } from "../drill/rehearsals.ts";
import type { Drills } from "../drill/service.ts";
import { linuxPorts } from "../ports.ts";
import type { Recorder } from "../recorder/event_log.ts";
import { LastWords } from "../recorder/last_words.ts";
import type { SharedTrouble } from "../recorder/shared_trouble.ts";
import { RecordingFile } from "../recorder/recording_file.ts";
import { loadProxmox, type ProxmoxModule } from "./load_proxmox.ts";
import { type Running, surround } from "./running.ts";
import type { Identity } from "./identity.ts";
import type { ThreadWatch } from "./thread_watch.ts";
import { withoutLease } from "../../host/linux/fs/lease_thread.ts";

/** What is needed to start a member. */
export interface Beginning {
  readonly identity: Identity;
  /** True for the first start of a membership, at which a missing address is a mistake. */
  readonly isNew: boolean;
  readonly settings: Settings;
  readonly selfCommand: readonly string[];
  readonly pool: ArchivePool;
  readonly recorder: Recorder;
  readonly trouble: SharedTrouble;
  readonly watch: ThreadWatch;
  readonly drills: Drills;
  readonly rehearsals: Rehearsals;
  readonly bootTests: BootTests;
  /** Monitors the free disk space in the state directory. */
  readonly space: FreeSpace;
  /** Directory for a recording of the node's inputs; null if they are not recorded. */
  readonly recordings: string | null;
  readonly onDiskFault: (fault: Problem | null) => void;
  /** Called when the node fails after it was ready. */
  readonly onFatal: (code: ProblemCode, why: string) => void;
}

/**
 * Resolves once the node is ready. If it cannot start, this throws an error with the reason and
 * leaves nothing running.
 */
export async function beginNode(beginning: Beginning): Promise<Running> {
  const { identity, settings, selfCommand, pool, recorder, trouble, watch, space } = beginning;
  const { onFatal, drills, rehearsals, bootTests } = beginning;
  const proxmox = await loadProxmox(settings);
  const ports = drills.around(linuxPorts(settings, selfCommand, space));
  const say = (stream: "ha" | "storage") => sayerOf(recorder, stream);
  ports.onKeeperLost((why) => say("ha")(keeperLostText(why)));
  const boot = bootId(toHex(randomBytes(8)));
  const makeCore = recorded(beginning, boot);
  const tests = new DiskTests(settings.state, say("storage"));
  const [pending] = await Promise.all([readPending(settings, identity.spec), tests.load()]);
  let begun: Running | null = null;
  let ready = false;
  return await new Promise<Running>((resolve, reject) => {
    let running: Running | null = null;
    let lastWords: LastWords | null = null;
    const runtime: NodeRuntime = new NodeRuntime(ports, {
      ...(proxmox && proxmoxOptions(proxmox, () => runtime, () => running)),
      self: identity.node,
      ...{ boot, ...(makeCore && { makeCore }) },
      hostBoot: hostBoot(settings.run),
      clusterKey: identity.clusterKey,
      otherKey: identity.otherKey ?? null,
      spec: identity.spec,
      disks: settings.disks,
      tests: (now) => tests.past(now),
      bind: settings.bind,
      canWaitToBind: (fault) => !beginning.isNew && isAddressMissing(fault),
      groupId: withoutLease(treeGroup),
      onFact: (fact) => {
        if (running !== null) tellServices(running, fact);
        for (const each of [tests, drills, rehearsals, bootTests, lastWords]) each?.onFact(fact);
        const place = ports.places.onFact(fact, say("storage"));
        if (place !== undefined) runtime.setHome(place);
      },
      onSaying: (saying) => recorder.say(saying),
      onHaFrame: (from, bytes) => {
        const member = memberOf(runtime.spec, from);
        if (member !== undefined) trouble.onMessage(member, bytes);
        running?.proxmox?.onFrame(from, bytes);
      },
      onCallFrame: (from, bytes) => running?.control.onFrame(from, bytes),
      onConnected: (node) => trouble.onConnected((bytes) => runtime.tell(node, bytes)),
      onStep: (what, ms) => watch.note(what, ms),
      storeKeys: (keys, done) => void keepKeys(settings.state, keys, recorder).then(done),
      // `running` is always assigned before this callback runs, because the node becomes ready only
      // after its database has opened, which is asynchronous.
      onReady: () => {
        ready = true;
        lastWords?.renew();
        if (running !== null) resolve(running);
      },
      onDiskFault: beginning.onDiskFault,
      onFatal: (why, code) => ready ? onFatal(code, why) : reject(new ProblemError(code, why)),
    });
    lastWords = new LastWords({
      ...{ trouble, keys: identity, self: identity.node, random: randomBytes, pause },
      past: (ask) => pool.ask("events", { state: settings.state, ask }),
      memberOf: (node) => memberOf(runtime.spec, node),
      request: (request) => runtime.request(request),
    });
    running = begun = surround({ ...beginning, runtime, ports, tests, pending, proxmox });
  }).catch(async (error) => {
    // Stop everything that was started, or it would keep the process from exiting.
    begun?.backups.stop();
    await begun?.proxmox?.close();
    await ports.close();
    throw error;
  });
}

/** What a node that serves Proxmox VE adds to its runtime, which does not exist yet. */
function proxmoxOptions(
  proxmox: ProxmoxModule,
  runtime: () => NodeRuntime,
  running: () => Running | null,
): Pick<RuntimeOptions, "hostDrivers" | "hostInspector" | "merger"> {
  return {
    hostDrivers: proxmox.guestDrivers((path) => runtime().node.config.read(path)),
    hostInspector: () => running()?.proxmox?.inspector,
    merger: new proxmox.ProxmoxMerger(proxmox.dialect),
  };
}

/** At boot, a host may get its address long after `network-online.target`. */
function isAddressMissing(fault: unknown): boolean {
  return fault instanceof Error && fault.cause instanceof Deno.errors.AddrNotAvailable;
}

function sayerOf(recorder: Recorder, stream: "ha" | "storage"): (text: string) => void {
  return (text) => recorder.write({ stream, text, routine: false, code: null });
}

function keeperLostText(why: string): string {
  return `the keeper process was lost (${why}); a new one is being started`;
}

/** One call each, because the runtime could not inline them in a loop, and most return at once. */
function tellServices(running: Running, fact: Fact): void {
  running.member.onFact(fact);
  running.desk.onFact(fact);
  running.folders?.onFact(fact);
  running.copies.onFact(fact);
  running.volumes.onFact(fact);
  running.scheduled.onFact(fact);
  running.databases.onFact(fact);
  running.services.onFact(fact);
  running.jobs.onFact(fact);
  running.snapshots.onFact(fact);
  running.serviceBackups.onFact(fact);
  running.proxmox?.onFact(fact);
}

/**
 * Returns a factory for a version of the node's state machine that records all its inputs in a
 * file; null if recording is off.
 */
function recorded(
  { recordings, recorder }: Beginning,
  boot: BootId,
): RuntimeOptions["makeCore"] | null {
  if (recordings === null) return null;
  const path = `${recordings}/${boot}.jsonl`;
  const tell = (text: string) =>
    recorder.write({ stream: "node", text, routine: false, code: null });
  const file = new RecordingFile(path, tell);
  tell(`recording this node's inputs in ${path}`);
  const { version } = manifest;
  return (options, now) =>
    new RecordedCore(options, now, { version, write: (line) => file.write(line) });
}
