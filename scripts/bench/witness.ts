/**
 * Measures a witness server with 100 clusters of two nodes each: its memory, compared with that of
 * an empty program that only listens, and how long calls take.
 *
 * @module
 */
import type { ServerHome } from "../../mod/base/cluster/witness_home.ts";
import { homeName } from "../../mod/base/cluster/witness_home.ts";
import type { Disk, DiskFailure } from "../../mod/host/ports.ts";
import { makeTicket } from "../../mod/host/witness/serve/tickets.ts";
import { VolumeFiles } from "../../mod/host/witness/serve/volume_files.ts";
import { claimTicket } from "../../mod/host/witness/server_claim.ts";
import { witnessServerPort } from "../../mod/host/witness/server_port.ts";
import { milliseconds, row } from "./machine_limits.ts";
import { pentad } from "../../tests/support/pentad_command.ts";

const CLUSTERS = 100;
const BLOCK_BYTES = 4096;
const ROUNDS = 12;
/** Idle time after which the server has released memory. */
const REST_MS = 12_000;

/** Measures a witness server, and an empty program as a baseline, and prints the results. */
export async function benchWitness(): Promise<void> {
  const folder = Deno.makeTempDirSync({ prefix: "pentad-witness-" });
  const listens = 'Deno.listen({ hostname: "127.0.0.1", port: 0 }); console.error("on\\n");';
  const empty = await start([Deno.execPath(), "eval", `${listens} setInterval(() => {}, 1e6);`]);
  row("memory of an empty program that listens", megabytes(memoryOf(empty.child)));
  await end(empty.child);
  const words = ["witness", "serve", "--state", folder, "--listen", "127.0.0.1:0"];
  const server = await start([...pentad(), ...words]);
  const disks: Disk[] = [];
  try {
    const address = / on (\S+)/.exec(server.said)?.[1] ?? "";
    const files = new VolumeFiles(folder);
    for (let at = 0; at < CLUSTERS; at++) {
      const { ticket } = makeTicket(files, { addresses: [address], minutes: 9, at: new Date() });
      const id = at.toString(16).padStart(32, "0");
      const home = await claimTicket(ticket, { id, name: "bench", node: "a", self: "" });
      disks.push(await open(home, `a${at}`), await open(home, `b${at}`));
    }
    const registered = await timesOf(disks, (disk, at, done) => disk.register(keyOf(at), done));
    row("register, 200 nodes one after the other", milliseconds(registered));
    const times: number[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      times.push(
        ...await timesOf(disks, (disk, at, done) => {
          disk.write((16 + at % 2) * BLOCK_BYTES, new Uint8Array(BLOCK_BYTES).fill(round), done);
        }),
      );
    }
    row("write of a slot", milliseconds(times));
    row("memory of the server at work", megabytes(memoryOf(server.child)));
    await new Promise((resolve) => setTimeout(resolve, REST_MS));
    row("memory of the server at rest", megabytes(memoryOf(server.child)));
  } finally {
    for (const disk of disks) disk.close();
    await end(server.child);
    Deno.removeSync(folder, { recursive: true });
  }
}

async function start([program = "", ...args]: readonly string[]) {
  const options = { args, stdin: "null", stdout: "null", stderr: "piped" } as const;
  const child = new Deno.Command(program, options).spawn();
  let said = "";
  for await (const text of child.stderr.pipeThrough(new TextDecoderStream())) {
    said += text;
    if (said.includes("\n")) break;
  }
  return { child, said };
}

async function end(child: Deno.ChildProcess): Promise<void> {
  child.kill("SIGKILL");
  await child.status;
}

/**
 * Returns the resident memory of a process in KiB. The executable unpacks itself and then calls
 * execve(2), so it is still the same process.
 */
function memoryOf({ pid }: Deno.ChildProcess): number {
  return Number(/^VmRSS:\s+(\d+)/m.exec(Deno.readTextFileSync(`/proc/${pid}/status`))?.[1]);
}

function megabytes(kibibytes: number): string {
  return `${(kibibytes / 1024).toFixed(1)} MiB`;
}

function keyOf(at: number): string {
  return (at + 1).toString(16).padStart(16, "0");
}

async function open(home: ServerHome, nexus: string): Promise<Disk> {
  const port = witnessServerPort({
    ...{ home, self: "", memory: { load: () => 0, save: () => {} } },
    nexus: [...nexus].map((each) => each.charCodeAt(0).toString(16)).join("").padStart(16, "0"),
  });
  const opened = await new Promise<Disk | DiskFailure>((done) => port.open(homeName(home), done));
  if ("failure" in opened) throw new Error(opened.detail);
  return opened;
}

async function timesOf(
  disks: readonly Disk[],
  call: (disk: Disk, at: number, done: (failure: DiskFailure | null) => void) => void,
): Promise<number[]> {
  const times: number[] = [];
  for (const [at, disk] of disks.entries()) {
    const begin = performance.now();
    const failure = await new Promise<DiskFailure | null>((done) => call(disk, at, done));
    if (failure !== null) throw new Error(failure.detail);
    times.push(performance.now() - begin);
  }
  return times;
}
