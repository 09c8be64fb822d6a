/** Real servers for restic's repositories, on the loopback interface. */
import assert from "node:assert/strict";
import type { RepositoryAccess } from "../../../mod/base/backups/repository.ts";
import { type Problem, ProblemError } from "../../../mod/base/problem/problem.ts";
import { runRestic } from "../../../mod/host/linux/restic/runner.ts";
import { type BackupSource, saveBackup } from "../../../mod/host/linux/restic/save.ts";
import { poll } from "../../../mod/host/waiting.ts";
import { isSkipped, programsMissing, ROOT_MISSING } from "../../support/skip.ts";
import { must } from "../agent_world.ts";

export const SERIES = { cluster: "c1".repeat(16), service: "office" };
const PASSWORD = "the repository's password";
const PROGRAMS = { local: [], sftp: ["/usr/sbin/sshd"], rest: ["rclone"] } as const;
export type RepositoryKind = keyof typeof PROGRAMS;

export interface Site {
  readonly folder: string;
  /** The repository's directory, on a file system of 24 MiB. */
  readonly store: string;
  readonly access: RepositoryAccess;
  readonly server: Deno.ChildProcess | null;
  /** Runs a script in `folder`, which has the directories `files` and `definition`. */
  run(script: string): Promise<string>;
  save(changes?: Partial<BackupSource>, access?: RepositoryAccess): ReturnType<typeof saveBackup>;
}

/** Runs a test with a new repository of this kind. */
export function testRepository(
  kind: RepositoryKind,
  title: string,
  body: (site: Site) => Promise<void>,
): void {
  const name = `${title} (${kind})`;
  const ignore = isSkipped(name, ROOT_MISSING ?? programsMissing("restic", ...PROGRAMS[kind]));
  Deno.test({ name, ignore }, async () => {
    await using stack = new AsyncDisposableStack();
    const folder = await Deno.makeTempDir({ prefix: "pentad-restic-" });
    stack.defer(() => Deno.remove(folder, { recursive: true }));
    const run = (script: string) => must("sh", "-euc", `cd ${folder}; ${script}`);
    await run("mkdir files definition nas; echo '{}' > definition/definition.json");
    await run("mount -t tmpfs -o size=24m nas nas");
    stack.defer(() => run("umount -l nas").then(() => {}));
    Deno.env.set("RESTIC_CACHE_DIR", `${folder}/cache`);

    const store = `${folder}/nas/repo`;
    const { access, server } = await serve(kind, folder);
    stack.defer(() => stopServer(server));
    await runRestic(access, ["init"]);

    const places = { files: `${folder}/files`, definition: `${folder}/definition` };
    const save: Site["save"] = (changes, given = access) =>
      saveBackup(given, { ...SERIES, ...places, takenAt: Date.now(), ...changes });
    await body({ folder, store, access, server, run, save });
  });
}

export async function stopServer(server: Deno.ChildProcess | null): Promise<void> {
  try {
    server?.kill("SIGKILL");
  } catch {
    // The test has stopped it.
  }
  await server?.status;
}

/** Returns the problem with which the work fails. */
export async function catchProblem(work: Promise<unknown>): Promise<Problem> {
  const error = await work.then(() => "no failure", (error) => error);
  assert.ok(error instanceof ProblemError, String(error));
  return error.problem;
}

async function serve(
  kind: RepositoryKind,
  folder: string,
): Promise<Pick<Site, "access" | "server">> {
  const store = `${folder}/nas/repo`;
  if (kind === "local") return { access: { location: store, password: PASSWORD }, server: null };

  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr;
  listener.close();
  const { command, ...access } = kind === "sftp"
    ? await prepareSshd(folder, port)
    : prepareRestServer(folder, port);
  const [program = "", ...args] = command;
  const server = new Deno.Command(program, { args, stdout: "null", stderr: "null" }).spawn();

  const isListening = () =>
    Deno.connect({ hostname: "127.0.0.1", port }).then((each) => (each.close(), true), () => false);
  assert.ok(await poll(isListening, { limitMs: 60_000, everyMs: 50 }));
  return { access: { ...access, password: PASSWORD }, server };
}

async function prepareSshd(folder: string, port: number) {
  for (const key of ["host", "client"]) {
    await must("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", `${folder}/${key}`);
  }
  await Deno.mkdir("/run/sshd", { recursive: true });
  const settings = [
    `ListenAddress=127.0.0.1:${port}`,
    `HostKey=${folder}/host`,
    `AuthorizedKeysFile=${folder}/client.pub`,
    "StrictModes=no",
    "PidFile=none",
    "Subsystem=sftp internal-sftp",
  ];
  return {
    command: ["/usr/sbin/sshd", "-D", "-f", "/dev/null", ...settings.map((each) => `-o${each}`)],
    location: `sftp://root@127.0.0.1:${port}/${folder}/nas/repo`,
    ssh: {
      privateKey: await Deno.readTextFile(`${folder}/client`),
      hostKeys: `[127.0.0.1]:${port} ${await Deno.readTextFile(`${folder}/host.pub`)}`,
    },
  };
}

function prepareRestServer(folder: string, port: number) {
  const login = ["--user=backup", "--pass=s3cret/@word", "--config=/dev/null"];
  return {
    command: ["rclone", "serve", "restic", `--addr=127.0.0.1:${port}`, ...login, `${folder}/nas`],
    location: `rest:http://127.0.0.1:${port}/repo/`,
    variables: { RESTIC_REST_USERNAME: "backup", RESTIC_REST_PASSWORD: "s3cret/@word" },
  };
}
