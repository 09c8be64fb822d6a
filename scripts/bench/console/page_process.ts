/** `pentad page` for a node of a local cluster. @module */
import type { LocalNode } from "../../../tests/support/local_cluster.ts";
import { pentad } from "../../../tests/support/pentad_command.ts";

/** Serves the console on a free port until the result is disposed of. */
export async function servePage(
  node: LocalNode,
): Promise<{ readonly link: string } & AsyncDisposable> {
  const [program, ...args] = pentad();
  const child = new Deno.Command(program, {
    args: [...args, "--socket", node.socket, "page", "--changes", "--listen", "127.0.0.1:0"],
    stdin: "null",
    stdout: "piped",
    stderr: "null",
  }).spawn();
  let link = "";
  for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
    link += text;
    if (link.endsWith("\n")) break;
  }
  if (link === "") throw new Error("The command pentad page has printed no link");
  return { link: link.trim(), [Symbol.asyncDispose]: () => child[Symbol.asyncDispose]() };
}
