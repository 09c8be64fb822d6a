/**
 * The command line: turns arguments into one command and an exit code. It knows the daemon only
 * through its API. The daemon itself is passed in by main.ts.
 *
 * @module
 */
import { PROBE } from "../base/build/probe.ts";
import { decodeText } from "../base/codec/bytes.ts";
import manifest from "../../deno.json" with { type: "json" };
import { EXIT, type Problem, ProblemError, PROBLEMS } from "../base/problem/problem.ts";
import { Cli, type Wiring } from "./cli.ts";
import { HELPERS } from "./helpers.ts";
import { type Io, realIo } from "./io.ts";
import { problemText, wantsJson } from "./output/problem.ts";
import { plainStatus } from "./plain_status.ts";

/** Runs one command line; returns the exit code. Never throws. */
export async function run(
  argv: readonly string[],
  wiring: Wiring,
  io: Io = realIo(),
): Promise<number> {
  const cli = new Cli(io, wiring);
  try {
    const [name = "", ...args] = argv;
    const helper = Object.hasOwn(HELPERS, name) ? await HELPERS[name]?.() : undefined;
    if (helper !== undefined) {
      if (args[0] !== PROBE) return await helper(args, cli);
      io.out(PROBE);
      return EXIT.ok;
    }
    if (name === "self-check") return await (await import("./self_check.ts")).runSelfCheck(cli);
    if (argv[0] === "witness" && argv[1] === "serve") {
      const { plainOptions, serveWitness } = await import("./witness/serve.ts");
      const options = plainOptions(argv.slice(2));
      if (options !== null) return await serveWitness(io, options);
    }
    const plain = plainStatus(argv);
    if (plain !== null) {
      cli.globals = plain;
      await (await import("./client/show_status.ts")).showStatus(cli);
      return cli.exit;
    }
    await mustBeUtf8(argv);
    const { parse } = await import("./program.ts");
    await parse(cli, argv);
    return cli.exit;
  } catch (error) {
    const problem = error instanceof ProblemError ? error.problem : await explained(cli, error);
    io.err(problemText(problem, wantsJson(argv) ? "json" : "text"));
    return PROBLEMS[problem.code].exit;
  } finally {
    await cli.close();
  }
}

/**
 * The runtime replaces bytes that are not UTF-8 with U+FFFD, so a command would silently store
 * another name or text than the user gave. Only the raw command line shows whether it did.
 */
async function mustBeUtf8(argv: readonly string[]): Promise<void> {
  const replaced = argv.find((word) => word.includes("\ufffd"));
  if (replaced === undefined) return;
  const raw = await Deno.readFile("/proc/self/cmdline").catch(() => null);
  if (raw === null || decodeText(raw) !== null) return;
  const why = `the argument ${JSON.stringify(replaced.slice(0, 80))} is not valid UTF-8`;
  throw new ProblemError("cli.usage", why);
}

/**
 * Matches Deno's error message if the program runs from source without the import map (`deno.json`)
 * that lists its dependencies.
 */
const NO_PACKAGES = /^Import "[^"]+" not a dependency|not in import map/;

/**
 * Explains an unexpected error. The system may have refused something, most often because the user
 * is not root. Another possible cause is a daemon of another version, whose answers may lack data
 * that this program expects.
 */
async function explained(cli: Cli, error: unknown): Promise<Problem> {
  if (error instanceof TypeError && NO_PACKAGES.test(error.message)) {
    const [why = ""] = error.message.split("\n");
    return { code: "install.no-packages", why };
  }
  const { refusalOf } = await import("./install/as_root.ts");
  const refusal = refusalOf(error);
  if (refusal !== null) return refusal;
  const there = await cli.daemonVersion();
  if (there === null || there === manifest.version) {
    return {
      code: "bug",
      why: error instanceof Error ? error.stack ?? error.message : String(error),
    };
  }
  const why =
    `the daemon is running pentad ${there}, but this program is ${manifest.version}: use ` +
    `the same version as the daemon, or restart the daemon (systemctl restart pentad)`;
  return { code: "node.strange-answer", why };
}
