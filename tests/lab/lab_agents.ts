/** The resource drivers on a lab host, without a daemon. @module */
import assert from "node:assert/strict";
import type { LabHost } from "../../scripts/lab/host.ts";
import type { Lab } from "../../scripts/lab/lab.ts";
import { TextLineStream } from "../host/lines.ts";

const PROGRAM = new URL("../host/stand_in_main.ts", import.meta.url).pathname;
const RUN = "/run/agents";
const LEASE_MS = 3_600_000;

type Event = Readonly<Record<string, unknown>> & { readonly failure?: string | null };

export class LabAgents {
  readonly host: LabHost;
  readonly #lab: Lab;
  readonly #waiting = new Map<number, (event: Event) => void>();
  #child: Deno.ChildProcess | null = null;
  #writer: WritableStreamDefaultWriter<Uint8Array> | null = null;
  #reading: Promise<void> = Promise.resolve();
  #tag = 0;

  constructor(lab: Lab, number: number) {
    this.#lab = lab;
    this.host = lab.host(number);
  }

  /** Starts the drivers; `programs` come first in the PATH of the commands that they run. */
  async start(programs: Readonly<Record<string, string>>): Promise<void> {
    const command = await this.#lab.program(PROGRAM);
    const folder = `${RUN}/stand-ins`;
    for (const [name, text] of Object.entries(programs)) {
      await Deno.writeTextFile(`${this.#lab.share}/${name}`, text, { mode: 0o755 });
      await this.host.must(`mkdir -p ${folder} && cp /lab/${name} ${folder}/`);
    }
    const words = [...command, "agents", RUN, String(LEASE_MS), "/usr/lib/ocf"].join(" ");
    const [program = "", ...args] = [...this.host.remote, "--", words];
    const streams = { stdin: "piped", stdout: "piped", stderr: "inherit" } as const;
    this.#child = new Deno.Command(program, { args, ...streams }).spawn();
    this.#writer = this.#child.stdin.getWriter();
    this.#reading = this.#read(this.#child.stdout);
  }

  /** Lets the drivers carry out an effect of the HA core, which must succeed. */
  async must(effect: Readonly<Record<string, unknown>>): Promise<Event> {
    const tag = ++this.#tag;
    const { promise, resolve } = Promise.withResolvers<Event>();
    this.#waiting.set(tag, resolve);
    const line = `${JSON.stringify({ ...effect, tag })}\n`;
    await this.#writer?.write(new TextEncoder().encode(line));
    const event = await promise;
    assert.equal(event.failure, null, `${this.host.name}: ${effect.kind}`);
    return event;
  }

  async close(): Promise<void> {
    try {
      this.#child?.kill("SIGKILL");
    } catch {
      // It died with its host.
    }
    await this.#child?.status;
    await this.#reading;
  }

  async #read(output: ReadableStream<Uint8Array<ArrayBuffer>>): Promise<void> {
    const lines = output.pipeThrough(new TextDecoderStream()).pipeThrough(new TextLineStream());
    for await (const line of lines) {
      const event = JSON.parse(line) as Event;
      const tag = Number(event.tag);
      this.#waiting.get(tag)?.(event);
      this.#waiting.delete(tag);
    }
  }
}
