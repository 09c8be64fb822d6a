/**
 * `deno task fix`: formats the code, then applies the linter's automatic fixes. Rewrites files in
 * place.
 *
 * @module
 */
import { parseArguments } from "./usage.ts";

parseArguments({});
for (const args of [["fmt"], ["lint", "--fix"]]) {
  const { code } = await new Deno.Command(Deno.execPath(), { args }).spawn().status;
  if (code !== 0) Deno.exit(code);
}
