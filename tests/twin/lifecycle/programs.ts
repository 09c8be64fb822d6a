/** The steps for servers that pentad knows nothing about. Their clients are their own tools. @module */
import assert from "node:assert/strict";
import { type Bed, COMMAND_LIMIT_S, finishAll, NODES } from "../bed/bed.ts";
import type { Reply } from "../bed/client.ts";
import { DISK_MIB } from "../bed/shared_disk.ts";
import { judgeAnswers } from "../oracle.ts";
import { SERVICES } from "../services/all.ts";
import { ALICE, type Program, PROGRAMS } from "../services/programs.ts";
import { poll } from "../twin.ts";
import type { Scene } from "./procedure.ts";

/** A server may take a moment to open its port, or to deliver. */
const ANSWER_LIMIT_S = COMMAND_LIMIT_S / 4;

/** Returns the address that moves with a program. One program may be a story's own. */
export function findAddress(bed: Bed, name: string): string {
  return bed.rack.spareAddress(
    SERVICES.length + 1 + PROGRAMS.findIndex((each) => each.name === name),
  );
}

function scriptVariables(bed: Bed, { name }: Program, side: "plain" | "pair"): string {
  return `SIDE=${side} SERVER=${
    side === "plain" ? bed.rack.address(side) : findAddress(bed, name)
  }\n`;
}

/** Starts the programs on the plain server and the first node, and prepares the second. */
export function installPrograms(bed: Bed, programs: readonly Program[]): Promise<void> {
  return finishAll([...NODES, "plain"].map(async (host) => {
    await bed.shell(host, ALICE);
    for (const program of programs) {
      const { everywhere = "", setUp, units } = program;
      const own = `${setUp}\nsystemctl -q --no-reload add-wants multi-user.target ${units}`;
      const variables = scriptVariables(bed, program, host === "plain" ? host : "pair");
      await bed.shell(host, `${variables}${everywhere}\n${host === "nodeB" ? "" : own}`);
    }
    if (host === "nodeB") return;
    const units = programs.map((each) => each.units).join(" ");
    await bed.shell(host, `systemctl daemon-reload; systemctl start ${units}`);
  }));
}

/** Protects a program, and returns what the command has printed. */
export function protectProgram(bed: Bed, { name, words }: Program): Promise<string> {
  return bed.shell(
    "nodeA",
    `pentad protect ${words} --address ${findAddress(bed, name)} --size ${DISK_MIB}M --yes`,
  );
}

/** Lets a client of each program change something on both sides. */
export async function writeToPrograms(bed: Bed, programs: readonly Program[]): Promise<void> {
  for (const program of programs) {
    for (const side of ["plain", "pair"] as const) {
      await bed.shell("client", scriptVariables(bed, program, side) + program.write);
    }
  }
}

async function read(bed: Bed, program: Program, side: "plain" | "pair"): Promise<Reply> {
  let reply = { isOk: false, text: "" };
  await poll(ANSWER_LIMIT_S, async () => {
    const { out, err } = await bed.rack.run(
      "client",
      scriptVariables(bed, program, side) + program.read,
      30,
    );
    const isOk = program.shows.test(out);
    reply = { isOk, text: isOk ? out : out + err };
    return isOk ? [] : [reply];
  });
  return reply;
}

/** Shows the oracle what the client of each program reads on both sides. */
export async function comparePrograms(
  { bed, observer }: Scene,
  programs: readonly Program[],
): Promise<void> {
  for (const program of programs) {
    const plain = await read(bed, program, "plain");
    assert.ok(plain.isOk, `${program.name} on one server: ${plain.text}`);
    const pair = await read(bed, program, "pair");
    const answers = { service: program.name, action: "write", question: program.read, plain, pair };
    await observer.report(judgeAnswers([answers], new Set()));
  }
}
