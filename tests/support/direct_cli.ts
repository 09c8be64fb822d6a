/** Calls command functions directly, with the daemon listening on a socket. */
import { Cli } from "../../mod/cli/cli.ts";

/** `said` receives everything that is printed. */
export function directCli(socket: string, said: string[]): Cli {
  const take = (text: string | Uint8Array) => void said.push(String(text));
  const io = {
    ...{ out: take, err: take, terminal: false, inputTerminal: false, columns: 100 },
    ...{ env: () => undefined, signal: new AbortController().signal },
  };
  const cli = new Cli(io as never, {} as never);
  cli.globals = { socket };
  return cli;
}
