/** Runs an executable that the build has made, before users get it. It needs no root. @module */
import { messageOf } from "../../mod/base/problem/message_of.ts";
import { LocalCluster } from "../../mod/demo/local_cluster.ts";
import { LocalNode, type PentadCommand, settingsAt } from "../../mod/demo/local_node.ts";
import { resultOf } from "../../mod/host/linux/system/command.ts";

/** Only a program that hangs takes this long. */
const BOUNDS = { limitMs: 180_000, bytesMax: 4096 };

/** Returns what is wrong with an executable, or null. A packed one unpacks itself into `cache`. */
export async function findFault(file: string, cache: string): Promise<string | null> {
  // Without this user's environment, the file cannot borrow from the builder's deno or its packages.
  const unset = Object.keys(Deno.env.toObject()).flatMap((name) => ["-u", name]);
  const variables = [`PENTAD_CACHE=${cache}`, `HOME=${cache}`, `PATH=${Deno.env.get("PATH")}`];
  const pentad = ["env", ...unset, ...variables, "NO_COLOR=1", file] as const;
  try {
    await expectOutput(pentad, ["self-check"], /^database worker$/m);
    // The packed form has programs of their own for the witness, the daemon and `status`.
    await expectOutput(pentad, ["witness", "serve", "--listen", "x", "--state"], /cli\.usage/, 2);
    await runNode(pentad);
    return null;
  } catch (error) {
    return messageOf(error);
  }
}

/** A cluster of one node on loopback needs the keeper, SQLite, the C library and UDP to work. */
async function runNode(command: PentadCommand): Promise<void> {
  const cluster = new LocalCluster({
    names: ["check"],
    luns: 0,
    make: (place) => new LocalNode({ ...place, command, settings: settingsAt(place) }),
  });
  const node = cluster.node(0);
  const socket = ["--socket", node.socket];
  try {
    await node.start().catch((error) => {
      // A busy machine must not fail the build.
      if (!(error instanceof Deno.errors.TimedOut)) throw error;
      return node.until("the API answers", () => true, BOUNDS.limitMs);
    });
    await expectOutput(command, ["init", "check", ...socket]);
    await node.until("it can write", ({ config }) => config.writable, BOUNDS.limitMs);
    await expectOutput(command, ["config", "set", "check.cfg", "written", ...socket]);
    await expectOutput(command, ["config", "get", "check.cfg", ...socket], /written/);
    // Its exit code depends on this host's warnings.
    await expectOutput(command, ["status", "--json", ...socket], /"quorate": ?true/, null);
  } finally {
    node.hangUp();
    await node.powerCut();
    cluster.removeNow();
  }
}

async function expectOutput(
  pentad: PentadCommand,
  words: readonly string[],
  wanted = /^/,
  exit: number | null = 0,
): Promise<void> {
  const { code, out, err } = await resultOf([...pentad, ...words], BOUNDS);
  if (code === (exit ?? code) && wanted.test(out + err)) return;
  throw new Error(`"pentad ${words[0]}" exited with ${code}: ${(err || out).trim()}`);
}
