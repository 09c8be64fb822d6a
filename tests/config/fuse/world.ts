/**
 * Complete replicas with mounts and simulated kernels, despite elections, lost messages and
 * crashes.
 *
 * @module
 */
import assert from "node:assert/strict";
import { decodeText, encodeText } from "../../../mod/base/codec/bytes.ts";
import { nodeId } from "../../../mod/base/id.ts";
import { reason } from "../../../mod/base/reason.ts";
import { SimKernel } from "../../sim/harness/fuse/kernel.ts";
import { type OpenHow, SimProgram } from "../../sim/harness/fuse/program.ts";
import type { Done, Outcome } from "../../sim/harness/fuse/walk.ts";
import type { ConfigLimits } from "../../../mod/config/raft/compaction.ts";
import { Desk, specOf } from "../cluster.ts";

/** The user and process of all programs. */
export const CALLER = { uid: 0, gid: 0, pid: 1 };

/** A cluster in which every node has a mount and a program. */
export class World {
  readonly desk: Desk;
  readonly #kernels = new Map<number, SimKernel>();
  readonly #programs = new Map<number, SimProgram>();

  constructor(nodes: number, seed = 1, limits: ConfigLimits | null = null) {
    this.desk = new Desk(seed, specOf(nodes, false), 0);
    this.desk.limits = limits;
    for (const node of this.desk.nodes) this.desk.start(node);
    this.desk.onFuse = (node, bytes) => this.#kernels.get(node)?.write(bytes);
    for (const { id } of this.desk.nodes) this.mount(id);
    this.desk.until(() => this.desk.leader() !== undefined);
  }

  mount(id: number): void {
    this.#kernels.get(id)?.abort();
    const { desk } = this;
    // Delay the request a little: otherwise its answer would come in the middle of the step that
    // caused it.
    const kernel = new SimKernel((bytes) =>
      desk.at(0.01, () => desk.feed(desk.node(id), { kind: "fuse", bytes }))
    );
    this.#kernels.set(id, kernel);
    this.#programs.set(id, new SimProgram(kernel, CALLER));
    kernel.start();
  }

  kernel(id: number): SimKernel {
    return this.#kernels.get(id) ?? assert.fail();
  }

  program(id: number): SimProgram {
    return this.#programs.get(id) ?? assert.fail();
  }

  /** Lets time pass until the operation has finished. */
  wait<T>(begin: (done: Done<T>) => void): Outcome<T> {
    let outcome: Outcome<T> | null = null;
    begin((ended) => outcome = ended);
    this.desk.until(() => outcome !== null);
    return outcome ?? assert.fail();
  }

  text(id: number, path: string): string | null {
    const data = this.desk.node(id).core?.read(path) ?? null;
    return data === null ? null : decodeText(data);
  }

  /** Opens, writes and closes a file; reports the first error. */
  put(id: number, how: OpenHow, { path, text }: { path: string; text: string }, done: Done<null>) {
    const program = this.program(id);
    program.open(path, { write: true, create: true, ...how }, (opened) => {
      if (!opened.ok) return done(opened);
      program.write(
        opened.value,
        0,
        encodeText(text),
        (written) => program.close(opened.value, (closed) => done(written.ok ? closed : written)),
      );
    });
  }

  /** Cuts a node off, and gives it and the others the matching heartbeat views. */
  cut(id: number, others: readonly number[]): void {
    for (const other of others) this.desk.cut.add(`${id}-${other}`).add(`${other}-${id}`);
    this.view(id, [id]);
  }

  heal(): void {
    this.desk.cut.clear();
    const all = this.desk.nodes.map((node) => node.id);
    for (const id of all) this.view(id, all);
  }

  view(id: number, online: readonly number[]): void {
    const expected = this.desk.nodes.length;
    const needed = Math.floor(expected / 2) + 1;
    const view = {
      ...{ epoch: 1, online: online.map(nodeId), present: online.length, expected, needed },
      ...{ quorate: online.length >= needed, installed: true },
    };
    const fact = { fact: "heartbeat.view", view, because: reason("heartbeat.view") } as const;
    this.desk.feed(this.desk.node(id), { kind: "fact", fact });
  }
}
