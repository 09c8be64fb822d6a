/** One host with the stand-ins, and the steps in which tests of guests are written. @module */
import assert from "node:assert/strict";
import type { EventLine, StatusDocument } from "../../../mod/node/view.ts";
import type { StandIns } from "../../proxmox/stand_ins/stand_ins.ts";
import type { LocalNode } from "../../support/local_cluster.ts";
import { pacer } from "../../support/pace.ts";
import type { PveHosts } from "./pve_hosts.ts";

/** Long enough for a takeover on a busy machine. */
const LIMIT_MS = 240_000;
const LOOK_MS = 250;
const RESOURCES = "/v1/ha/resources";

export class GuestHost {
  readonly pve: StandIns;
  readonly node: LocalNode;
  readonly #hosts: PveHosts;
  readonly #at: number;

  constructor(hosts: PveHosts, pve: StandIns, at: number) {
    this.pve = pve;
    this.node = hosts.cluster.node(at);
    this.#hosts = hosts;
    this.#at = at;
  }

  /** Runs a command that must succeed; returns its output. */
  must(command: string): Promise<string> {
    return this.#hosts.must(this.#at, ...command.split(" "));
  }

  async refuses(command: string, why: RegExp): Promise<void> {
    const { code, stderr } = await this.#hosts.run(this.#at, ...command.split(" "));
    assert.notEqual(code, 0, command);
    assert.match(stderr, why);
  }

  async send(method: string, path: string, body: object = {}): Promise<void> {
    const init = method === "DELETE" ? {} : { body: JSON.stringify(body) };
    const response = await this.node.api(method, path, init);
    assert.ok(response.ok, `${method} ${path}: ${await response.text()}`);
  }

  define(id: string, text?: string): Promise<void> {
    return this.pve.define(this.#at, id, text);
  }

  add(id: string, properties: object = {}): Promise<void> {
    return this.send("POST", RESOURCES, { id, monitor_interval: 1, ...properties });
  }

  want(id: string, state: "started" | "stopped"): Promise<void> {
    return this.send("PATCH", `${RESOURCES}/${id}`, { state });
  }

  /** Defines a guest, and waits until pentad has started it. */
  async start(id: string): Promise<void> {
    await this.define(id);
    await this.add(id);
    await this.is(id, "started");
  }

  /** Stops and removes all resources. */
  async clear(): Promise<void> {
    for (const { id } of (await this.node.status())?.resources ?? []) {
      await this.send("DELETE", `${RESOURCES}/${id}`);
    }
    await this.untilStatus("no resource is left", ({ resources }) => resources.length === 0);
  }

  /** Waits until the resource has this state, and a reason or remark that matches. */
  is(id: string, state: string, why = /^/): Promise<void> {
    return this.untilStatus(`${id} is ${state}, ${why}`, ({ resources }) => {
      const resource = resources.find((each) => each.id === id);
      return resource?.state === state && why.test(`${resource.reason} ${resource.detail}`);
    });
  }

  /** Waits until the guest has done exactly this on this host, and pentad knows that it runs. */
  async hasDone(id: string, ...events: string[]): Promise<void> {
    const prefix = `${this.node.name} `;
    const journal = () =>
      this.pve.journal(Number(id.slice(3))).filter((line) => line.startsWith(prefix));
    await this.until(`${id}: ${events}`, () => journal().length >= events.length);
    await this.is(id, "started");
    assert.deepEqual(journal(), events.map((event) => prefix + event));
  }

  signal(vmid: number, signal: Deno.Signal): void {
    Deno.kill(this.pve.pidOf(this.#at, vmid) ?? assert.fail(`${vmid} does not run`), signal);
  }

  /** The events of the present daemon. */
  async events(): Promise<readonly EventLine[]> {
    const lines: EventLine[] = [];
    const { signal } = new AbortController();
    await this.node.follow((line) => lines.push(line), signal, "?follow=false");
    return lines;
  }

  /** The texts of the events that have this code and name the subject. */
  async told(code: string, subject: string): Promise<string[]> {
    const texts = (await this.events()).filter((line) => line.code === code).map(({ text }) =>
      text
    );
    return texts.filter((text) => text.includes(subject));
  }

  untilTold(code: string, subject: string): Promise<void> {
    return this.until(
      `${code}, ${subject}`,
      async () => (await this.told(code, subject)).length > 0,
    );
  }

  untilStatus(what: string, isMet: (status: StatusDocument) => boolean): Promise<void> {
    return this.until(what, async () => {
      const status = await this.node.status();
      return status !== null && isMet(status);
    });
  }

  async until(what: string, isMet: () => boolean | Promise<boolean>): Promise<void> {
    const rest = pacer(LOOK_MS);
    for (const end = performance.now() + LIMIT_MS; !await isMet(); await rest()) {
      assert.ok(performance.now() < end, `timed out waiting for: ${what}`);
    }
  }
}
