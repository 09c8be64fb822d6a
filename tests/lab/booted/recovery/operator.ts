/**
 * An administrator who has a terminal, `pentad status`, and no manual. Each command is taken from the
 * screen, and is typed as printed. The only word that is filled in is HOST, for a new witness.
 *
 * @module
 */
import assert from "node:assert/strict";
import { NOTHING_TO_DO } from "../../../../mod/explain/briefing/wording.ts";
import { MACHINE_NAMES } from "../../../../scripts/lab/debian/machines.ts";
import { typeCommand } from "../../../daemon/terminal.ts";
import { log, typeLine } from "../reader.ts";
import type { BootedSite, NodeName } from "../site.ts";
import { installNewMachine } from "./hosts.ts";

/** A step ends with its command. */
const STEP = /^.*\b[Rr]un (pentad .+)$/m;
/** Each command keeps a lab host busy for a second or more. */
const READ_MS = 3000;
const PROTECTED = "nginx survives the loss of any one host";

/** Is called with each screen that differs from the one before in more than its numbers. */
export type ScreenListener = (node: NodeName) => Promise<void>;

export class Operator {
  readonly #site: BootedSite;
  readonly #node: NodeName;
  readonly #onScreen: ScreenListener;
  readonly #commands: string[] = [];
  #lastGist = "";

  constructor(site: BootedSite, node: NodeName, onScreen: ScreenListener) {
    this.#site = site;
    this.#node = node;
    this.#onScreen = onScreen;
  }

  /** Follows the steps until the service is protected again, and returns the commands that it took. */
  async recover(): Promise<readonly string[]> {
    await this.#readUntil("status shows the loss", (text) => !text.includes(PROTECTED));
    while (true) {
      const text = await this.#readUntil(
        "status has a new step, or says that all is well",
        (each) => isWell(each) || this.#findNewStep(each) !== null,
      );
      const step = this.#findNewStep(text);
      if (step === null) return this.#commands;
      await this.#take(step.sentence, step.command);
    }
  }

  /** A command is typed once. If status keeps asking for it, the wait for another step fails. */
  #findNewStep(text: string): { sentence: string; command: string } | null {
    const [sentence, command] = STEP.exec(text) ?? [];
    if (sentence === undefined || command === undefined) return null;
    return this.#commands.includes(command) ? null : { sentence, command };
  }

  async #take(sentence: string, command: string): Promise<void> {
    if (/install a new host/i.test(sentence)) {
      const name = MACHINE_NAMES.find((each) => sentence.includes(each));
      await installNewMachine(this.#site, name ?? assert.fail(`no host is named in: ${sentence}`));
    }
    if (/choose another machine/i.test(sentence)) await installNewMachine(this.#site, "witness");

    this.#commands.push(command);
    await typeLine(this.#site.lab, `${this.#node}# ${command.replace("@HOST", "@witness")}`);
  }

  async #readUntil(what: string, holds: (text: string) => boolean): Promise<string> {
    let text = "";
    await this.#site.until(what, async () => {
      await new Promise((resolve) => setTimeout(resolve, READ_MS));
      text = await this.#read();
      return holds(text);
    });
    return text;
  }

  /** Returns the sentences above the tables. */
  async #read(): Promise<string> {
    const terminal = [...this.#site.host(this.#node).remote.toSpliced(-1, 0, "-tt"), "--"];
    const { screen } = await typeCommand(terminal, "pentad status", () => "no");
    const [text = ""] = screen.split(/^(?:SERVICE|HOST) /m);

    const gist = text.replaceAll(/\d+/g, "");
    if (gist !== this.#lastGist) {
      this.#lastGist = gist;
      log(`${this.#node}# pentad status\n${screen}`);
      await this.#onScreen(this.#node);
    }
    return text;
  }
}

function isWell(text: string): boolean {
  return text.startsWith(PROTECTED) && text.includes(NOTHING_TO_DO);
}
