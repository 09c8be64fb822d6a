/**
 * The command line: turns arguments into one command and an exit code. It knows the daemon only
 * through its API. The components that run inside this process (the daemon, disk workers, the
 * keeper) are passed in by main.ts.
 *
 * @module
 */
import { decodeText } from "../base/codec/bytes.ts";
import manifest from "../../deno.json" with { type: "json" };
import { EXIT, type Problem, ProblemError, PROBLEMS } from "../base/problem/problem.ts";
import { Cli, type Wiring } from "./cli.ts";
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
    // pentad starts its helper processes with these command lines; users never type them.
    if (argv[0] === "disk-worker") return codeOf(await wiring.diskWorker(argv.slice(1)));
    if (argv[0] === "keeper") return codeOf(await wiring.keeper(argv.slice(1)));
    if (argv[0] === "data-worker") {
      return await (await import("../host/linux/data/data_worker.ts")).runDataWorker(argv.slice(1));
    }
    if (argv[0] === "inspector") {
      return await (await import("../host/linux/footprint/inspector.ts")).runInspector();
    }
    if (argv[0] === "simulator") {
      cli.globals = { socket: argv[1] };
      return await (await import("./simulate/simulator.ts")).runSimulator(cli);
    }
    if (argv[0] === "console-server") {
      cli.globals = { socket: argv[1] };
      return await (await import("./console/serve.ts")).runConsoleServer(cli);
    }
    if (argv[0] === "adoption-step") {
      cli.globals = argv[1] === undefined ? {} : { wait: Number(argv[1]) };
      return await (await import("./adoption/agent.ts")).runAgent(cli);
    }
    if (argv[0] === "proxmox-faults") {
      io.out(JSON.stringify(await (await import("../proxmox/host/findings.ts")).findHostFaults()));
      return EXIT.ok;
    }
    if (argv[0] === "demo-server") {
      return await (await import("../demo/web_server.ts")).serveWeb(argv.slice(1));
    }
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

function codeOf(result: unknown): number {
  return typeof result === "number" ? result : EXIT.ok;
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
