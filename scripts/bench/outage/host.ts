/** What the products need of a host, however it is made. @module */
import { must } from "../../lab/shell.ts";

const COMMAND_LIMIT_SECONDS = 600;

export abstract class Host {
  readonly name: string;
  readonly address: string;

  constructor(name: string, address: string) {
    this.name = name;
    this.address = address;
  }

  /** The words that run a program on this host. */
  abstract command(...words: readonly string[]): readonly string[];
  /** Starts a daemon, whose output goes to the host's log. */
  abstract start(...words: readonly string[]): Promise<void>;
  /** Returns the machine's path to a socket of this host; without a kernel of its own, to any file. */
  abstract reach(path: string): Promise<string>;
  /** All that its daemons have printed. */
  abstract log(): string;

  /** Runs a program that must succeed; returns its standard output. */
  async run(...words: readonly string[]): Promise<string> {
    return (await must(...this.command("timeout", String(COMMAND_LIMIT_SECONDS), ...words))).trim();
  }

  /** Runs a shell script that must succeed, with these positional parameters. */
  shell(script: string, ...words: readonly string[]): Promise<string> {
    return this.run("sh", "-ec", script, "sh", ...words);
  }

  async write(path: string, text: string): Promise<void> {
    await this.shell('printf %s "$2" > "$1"', path, text);
  }
}
