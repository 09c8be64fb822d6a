/** Instances of Redis for {@link DatabaseHosts}. Needs redis-server. */
import { Redis } from "../../../mod/daemon/databases/redis/server.ts";
import { addressOf, type Installation } from "./database_hosts.ts";
import type { Load } from "./takeovers.ts";

export const PORT = 7379;

/** Where the programs are. */
export const PROGRAMS = {
  bin: Deno.env.get("PENTAD_TEST_BIN") ?? "/usr/bin",
  ocf: Deno.env.get("PENTAD_TEST_OCF") ?? "/usr/lib/ocf",
};

/** Describes the prerequisites of these tests that this host lacks; null if there are none. */
export function redisMissing(): string | null {
  if (Deno.uid() !== 0) return "not root";
  for (
    const path of [`${PROGRAMS.bin}/redis-server`, `${PROGRAMS.bin}/redis-cli`]
  ) {
    try {
      Deno.statSync(path);
    } catch {
      return `no ${path}`;
    }
  }
  return null;
}

/** `isDurable`: each write is on the disk before it is confirmed. */
export function redis({ isDurable, more = () => [], clusterKey = () => new Uint8Array(32) }: {
  readonly isDurable: boolean;
  /** Returns further lines for the configuration in a directory. */
  readonly more?: (folder: string) => readonly string[];
  readonly clusterKey?: () => Uint8Array;
}): Installation {
  return {
    engine: "redis",
    ocf: PROGRAMS.ocf,
    make: async (folder, at) => {
      const address = addressOf(at);
      const config = `${folder}/redis.conf`;
      const log = isDurable ? ["appendonly yes", "appendfsync always"] : ["appendonly no"];
      const lines = [
        ...[`bind ${address}`, `port ${PORT}`, `bind-source-addr ${address}`, "protected-mode no"],
        ...[`replica-announce-ip ${address}`, "replicaof no-such-master 6379"],
        ...[`dir ${folder}/data`, 'save ""', "repl-diskless-sync-delay 0"],
        ...log,
        ...more(folder),
      ];
      await Deno.writeTextFile(config, `${lines.join("\n")}\n`);
      await Deno.mkdir(`${folder}/run`);
      await Deno.mkdir(`${folder}/data`);
      return {
        ...{ config, rundir: `${folder}/run`, user: "root", port: String(PORT) },
        ...{ bin: `${PROGRAMS.bin}/redis-server`, client_bin: `${PROGRAMS.bin}/redis-cli` },
      };
    },
    server: (agent) =>
      new Redis(agent, {
        clusterKey,
        nodeAt: (address) => {
          const at = [0, 1, 2].find((each) => addressOf(each) === address);
          return at === undefined ? null : `node${"ABC"[at]}`;
        },
      }),
  };
}

/** Runs a command on the server of a host; returns what it printed. */
export async function cli(at: number, ...words: readonly string[]): Promise<string> {
  const { stdout } = await new Deno.Command(`${PROGRAMS.bin}/redis-cli`, {
    args: ["-h", addressOf(at), "-p", String(PORT), ...words],
    stdin: "null",
  }).output();
  return new TextDecoder().decode(stdout).trim();
}

/**
 * Writes numbers to the set `numbers` of a host until its server dies, and adds to `confirmed` those that
 * a follower has as well.
 */
export async function write(at: number, { next, confirmed }: Load): Promise<void> {
  const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];
  const buffer = new Uint8Array(1000);
  const connection = await Deno.connect({ hostname: addressOf(at), port: PORT });
  try {
    for (;;) {
      const number = next();
      await connection.write(encoder.encode(`SADD numbers ${number}\r\nWAIT 1 2000\r\n`));
      for (let answer = ""; !/^[^\n]*\n[^\n]*\n$/.test(answer);) {
        const length = await connection.read(buffer);
        if (length === null) return;
        answer += decoder.decode(buffer.subarray(0, length));
        if (answer.startsWith("-READONLY")) return;
        if (answer === ":1\r\n:1\r\n") confirmed.add(number);
      }
    }
  } catch {
    // The server was killed.
  } finally {
    connection.close();
  }
}

/** The numbers that the server of a host has. */
export async function numbersOn(at: number): Promise<ReadonlySet<number>> {
  return new Set((await cli(at, "smembers", "numbers")).split("\n").map(Number));
}
