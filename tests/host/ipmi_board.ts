/**
 * A management board simulated by `ipmi_sim`, for the real `fence_ipmilan`; a shell script acts as
 * its host.
 */

const SYSTEM_PATH = "/usr/sbin:/usr/bin:/sbin:/bin";

/** Describes what this host lacks for the simulation; null if nothing is missing. */
export function boardMissing(): string | null {
  const missing = ["ipmi_sim", "ipmitool", "fence_ipmilan"].filter((program) =>
    !SYSTEM_PATH.split(":").some((folder) => isFile(`${folder}/${program}`))
  );
  return missing.length === 0 ? null : `${missing.join(", ")} missing`;
}

function isFile(path: string): boolean {
  try {
    return Deno.statSync(path).isFile;
  } catch {
    return false;
  }
}

/** Where a board listens. */
export interface BoardPlace {
  readonly address: string;
  /** Runs a command in the network that has the address. */
  readonly prefix: readonly string[];
}

const LOOPBACK: BoardPlace = { address: "127.0.0.1", prefix: [] };

/** One board, on loopback unless another address is given. */
export class IpmiBoard {
  readonly folder: string;
  /** What `fence_ipmilan` needs to connect to it. */
  readonly parameters: readonly string[];
  readonly #process: Deno.ChildProcess;

  /**
   * The board calls the script with `0x20 get power`, and expects `power:1`, or with `0x20 set
   * power 0`.
   */
  constructor(script: string, { address, prefix }: BoardPlace = LOOPBACK) {
    this.folder = Deno.makeTempDirSync({ prefix: "pentad-ipmi-" });
    const port = freePort();
    const path = (name: string) => `${this.folder}/${name}`;
    Deno.writeTextFileSync(path("host.sh"), `#!/bin/sh\ncd ${this.folder}\n${script}`, {
      mode: 0o755,
    });
    Deno.writeTextFileSync(path("lan.conf"), configOf(path("host.sh"), `${address} ${port}`));
    Deno.writeTextFileSync(path("sim.emu"), EMULATION);
    const [program = "", ...args] = [
      ...[...prefix, "ipmi_sim", "-n"],
      ...["-c", path("lan.conf"), "-f", path("sim.emu"), "-s", this.folder],
    ];
    this.#process = new Deno.Command(program, {
      args,
      ...{ stdin: "null", stdout: "null", stderr: "null" },
    }).spawn();
    const ways = [`ip=${address}`, `ipport=${port}`, "lanplus=1", "cipher=3"];
    this.parameters = [...ways, "username=admin", "password=secret"];
  }

  /** Runs the script as the board does. */
  async host(...words: readonly string[]): Promise<void> {
    await new Deno.Command(`${this.folder}/host.sh`, { args: ["0x20", ...words] }).output();
  }

  async close(): Promise<void> {
    try {
      this.#process.kill("SIGKILL");
    } catch {
      // A signal to the whole process group, such as Ctrl-C, has ended it already.
    }
    await this.#process.status;
    await this.host("set", "power", "0");
    await Deno.remove(this.folder, { recursive: true });
  }
}

function configOf(script: string, place: string): string {
  const auths = ["callback", "user", "operator", "admin"]
    .map((each) => `    allowed_auths_${each} none md2 md5 straight\n`).join("");
  return `name "host"
chassis_control "${script} 0x20"
set_working_mc 0x20
  startlan 1
    addr ${place}
    priv_limit admin
${auths}    guid a123456789abcdefa123456789abcdef
  endlan
  user 2 true "admin" "secret" admin 10 none md2 md5 straight
`;
}

const EMULATION = `mc_setbmc 0x20
mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02
sel_enable 0x20 1000 0x0a
mc_enable 0x20
`;

function freePort(): number {
  const socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  const { port } = socket.addr as Deno.NetAddr;
  socket.close();
  return port;
}
