/**
 * Two hosts, a manager and a disk with snapshots, as far as a restore can tell. A client writes to the
 * mounted volume at every turn at which nginx runs. As on a real disk, a return takes effect at the
 * next mount, and the volume is read-only until then.
 */
import { RESULT_PREFIX, type WorkerCall } from "../../../mod/base/shell/data_verbs.ts";
import type { Snapshot } from "../../../mod/base/snapshots/catalog.ts";
import { summarize } from "../../../mod/base/snapshots/notes.ts";
import { REPLACED_PREFIX } from "../../../mod/base/snapshots/restore_verbs.ts";
import { locateSummary } from "../../../mod/base/snapshots/summary.ts";
import { parseSections, propertiesOf, RESOURCES_FILE } from "../../../mod/ha/mod.ts";
import { idOf } from "../../../mod/operations/files/resource_edits.ts";
import { TRY_AGAIN } from "../../../mod/operations/protect/task.ts";
import type { FakeNode } from "../../api/fakes/fake_node.ts";
import { putDisk } from "../disks/world.ts";
import { withProtected } from "../interrupted/protect.ts";
import type { World } from "../protect/world.ts";

export const [FILES, PROGRAM] = ["ocf:nginx-files", "systemd:nginx"];
const KILLED = 137;

interface Volume {
  /** What the service's files say. */
  state: "good" | "bad";
  /** The numbers of the writes that it has. */
  readonly writes: number[];
}

const WORLDS = new WeakMap<FakeNode, RestoreWorld>();

export class RestoreWorld {
  readonly node: FakeNode;
  readonly hosts: World["hosts"];
  /** The promises that have been broken. */
  readonly wrongs = new Set<string>();
  snapshots: Snapshot[] = [
    { id: 1, takenAt: Date.now() - 3_600_000, origin: "schedule", name: null },
    { id: 2, takenAt: Date.now() - 60_000, origin: "request", name: "before-upgrade" },
  ];
  /** The verbs that have been called as jobs. */
  readonly calls: WorkerCall[] = [];
  /** The host that has the disk. */
  holder = "nodeA";
  /** The state of the files with which nginx does not start. */
  fatalState: Volume["state"] | null = null;
  /** What the verb that fails prints. */
  complaints = "Input/output error";
  /** The verb that fails, and whether it has done its work by then. */
  failure: { readonly verb: string; readonly isLate: boolean } | null = null;
  hasStagedFiles = false;
  /** The paths that no snapshot has. */
  missingPaths: readonly string[] = [];
  /** Called before and after the decisive moment of each verb. */
  onMoment: (host: string) => void = () => {};

  readonly #volumes = new Map<number, Volume>(
    [1, 2].map((id) => [id, { state: "good", writes: [] }]),
  );
  #live: Volume = { state: "bad", writes: [] };
  #mount: { readonly host: string; readonly volume: Volume; isReadOnly: boolean } | null = null;
  #replaced = new Map<string, number>();
  #nextId = 3;
  #confirmed = 0;
  /** The writes that the live volume must have: all since the last replacement. */
  #owed: number[] = [];

  constructor(node: FakeNode) {
    this.node = node;
    this.hosts = withProtected(node).hosts;
    WORLDS.set(node, this);
    putDisk(node, { hasPool: true }, "nginx");
    this.#publish();

    const look = node.lookAtHost;
    node.lookAtHost = (command) => {
      if (!("verb" in command)) return look(command);
      const out = RESULT_PREFIX + JSON.stringify(this.#answer(command));
      return Promise.resolve({ code: 0, out, err: "" });
    };
    node.runOnHost = (job) =>
      Promise.resolve("verb" in job ? this.#run(job) : { code: 0, err: "" });
    node.callMember = () => {
      if (this.#mount !== null) this.#publish();
      return Promise.resolve({ outcome: "done", text: "null" });
    };
    this.manage();
  }

  static of(node: FakeNode): RestoreWorld {
    const world = WORLDS.get(node);
    if (world === undefined) throw new Error("This node has no disk with snapshots");
    return world;
  }

  get state(): Volume["state"] {
    return this.#live.state;
  }

  get isServing(): boolean {
    return this.#runs(PROGRAM) && this.#mount?.volume === this.#live && !this.#mount.isReadOnly;
  }

  /** Writes the list of snapshots into the tree, as the daemon does when it is asked. */
  #publish(): void {
    const sizes = { volumeBytes: 1, poolBytes: 3, usedBytes: 1, metadataShare: 0 };
    const summary = summarize({ ...sizes, snapshots: this.snapshots, notes: "" });
    this.node.put(locateSummary("nginx"), JSON.stringify(summary));
  }

  /** Adds what `restore import` would, and returns its ID. */
  addImport(): string {
    const id = this.#nextId++;
    this.snapshots.push({ id, takenAt: Date.now(), origin: "import", name: null });
    this.#volumes.set(id, { state: "good", writes: [] });
    this.#publish();
    return `${id}`;
  }

  /** Sets the wanted state of those resources whose IDs match. */
  want(state: string, ids = /./): void {
    const sections = this.node.text(RESOURCES_FILE).split(/(?<=\n\n)/).map((text) => {
      const id = /^(\w+): (\S+)/m.exec(text)?.slice(1).join(":") ?? "";
      return ids.test(id) ? text.replace(/\tstate \w+/, `\tstate ${state}`) : text;
    });
    this.node.put(RESOURCES_FILE, sections.join(""));
    this.manage();
  }

  /** Puts the resources into their wanted states, on a live host. */
  manage(): void {
    const { node } = this;
    const alive = node.document.nodes.filter(({ state }) => state !== "down").map(({ name }) =>
      name
    );
    if (!alive.includes(this.holder)) this.holder = alive[0] ?? "";
    const members = parseSections(node.text(RESOURCES_FILE)).sections
      .map((section) => ({ id: idOf(section), wanted: propertiesOf(section).get("state") ?? "" }));

    const isMounted = members.some(({ id, wanted }) => id === FILES && wanted === "started");
    if (!isMounted || this.#mount?.host !== this.holder) this.#mount = null;
    if (isMounted) this.#mount ??= { host: this.holder, volume: this.#live, isReadOnly: false };

    const resources = members.map(({ id, wanted }) => {
      const isHeld = wanted === "started" && !isMounted && id !== "disk:nginx";
      const fails = id === PROGRAM && this.#mount?.volume.state === this.fatalState;
      const state = isHeld ? "stopped" : wanted === "started" && fails ? "error" : wanted;
      return { id, state, wanted, node: this.holder, reason: "it exits", detail: "" };
    });
    node.document = { ...node.document, resources };
    this.#serve();
  }

  #runs(id: string): boolean {
    return this.node.document.resources.some((each) => each.id === id && each.state === "started");
  }

  #serve(): void {
    if (this.#runs(PROGRAM) && this.#mount?.isReadOnly === false) {
      this.#mount.volume.writes.push(++this.#confirmed);
      this.#owed.push(this.#confirmed);
    }
    if (this.#owed.some((write) => !this.#live.writes.includes(write))) {
      this.wrongs.add("a write since the restore is lost");
    }
  }

  #answer({ verb, request }: WorkerCall): unknown {
    if (verb === "find-return") return this.#replaced.get(request.token) ?? null;
    if (verb === "check-paths") {
      const missing = request.paths.find(({ path }) => this.missingPaths.includes(path));
      return missing === undefined ? null : `the snapshot has no ${missing.path}`;
    }
    return verb === "read-pool" ? { snapshots: this.snapshots } : [];
  }

  #run(call: WorkerCall): { readonly code: number; readonly err: string } {
    const host = call.env?.HOSTNAME ?? this.holder;
    const mount = this.#mount;
    if (mount?.host !== host) return { code: TRY_AGAIN, err: "the disk is not mounted" };
    this.calls.push(call);
    if (call.verb === "return-to-snapshot") {
      if (this.#runs(PROGRAM)) this.wrongs.add("the disk is taken from a running service");
      mount.isReadOnly = true;
    }

    let err = "";
    for (const isLate of [false, true]) {
      if (isLate) err = this.#work(call);
      this.onMoment(host);
      this.manage();
      if (this.#mount !== mount) return { code: KILLED, err: "" };
      if (this.failure?.verb === call.verb && this.failure.isLate === isLate) {
        return { code: 1, err: this.complaints };
      }
    }
    return { code: 0, err };
  }

  /** Returns what the verb reports. */
  #work({ verb, request }: WorkerCall): string {
    if (verb === "stage-paths" || verb === "drop-staged-paths") {
      this.hasStagedFiles = verb === "stage-paths";
    }
    if (verb === "drop-imports") {
      this.snapshots = this.snapshots.filter(({ origin }) => origin !== "import");
    }
    if (verb !== "return-to-snapshot" && verb !== "place-paths") return "";

    if (!this.#replaced.has(request.token)) {
      const id = this.#nextId++;
      this.#replaced.set(request.token, id);
      this.snapshots.push({ id, takenAt: Date.now(), origin: "restore", name: null });
      this.#volumes.set(id, structuredClone(this.#live));
      this.#replace(verb === "place-paths" ? null : request.id);
    }
    return `${REPLACED_PREFIX}${this.#replaced.get(request.token)}\n`;
  }

  /** Without an ID, the staged files take their places in the live volume. */
  #replace(id: number | null): void {
    const staging = this.calls.findLast((call) => call.verb === "stage-paths");
    const source = this.#volumes.get(id ?? staging?.request.id ?? 0) as Volume;
    if (id === null) {
      if (!this.hasStagedFiles) this.wrongs.add("files are put in place that were not copied");
      this.#live.state = source.state;
    } else {
      this.#live = structuredClone(source);
      this.#owed = [];
    }
  }
}
