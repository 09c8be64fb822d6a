/** `pentad man [PAGE]`: prints the manual without needing installed manual pages. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import manifest from "../../../../deno.json" with { type: "json" };
import { ProblemError } from "../../../base/problem/problem.ts";
import type { Cli } from "../../cli.ts";
import { manPages } from "../../man/man.ts";
import type { ManPage } from "../../man/troff.ts";

export function manCommand(cli: Cli, whole: () => Promise<CommandUnknownOpts>): CommandUnknownOpts {
  return new Command("man").description(
    "show a manual page",
  )
    .argument("[page]", 'page name: a command group (ha, config, …) or "settings"')
    .option("--list", "list the page names only")
    .action(async (page, { list = false }) => {
      const pages = await allPages(await whole());
      if (cli.print.format === "json") {
        return cli.print.json({ schema: "pentad.man/1", pages: pages.map(({ name }) => name) });
      }
      if (list) return pages.forEach(({ name }) => cli.print.line(name));
      const name = page === undefined ? "pentad" : `pentad-${page}`;
      const found = pages.find((each) => each.name === `${name}.${each.section}`);
      if (found === undefined) {
        throw new ProblemError("cli.usage", `there is no page "${page}"; see pentad man --list`);
      }
      if (!cli.io.terminal || !await isRead(found.text)) cli.io.out(found.text);
    });
}

/** Shows a page with man(1), like an installed page; returns false if that fails. */
async function isRead(page: string): Promise<boolean> {
  try {
    const reader = new Deno.Command("man", { args: ["-l", "-"], stdin: "piped" }).spawn();
    const writer = reader.stdin.getWriter();
    // Ignore an error: the user may close man(1) before it has read the whole page.
    await writer.write(new TextEncoder().encode(page)).then(() => writer.close()).catch(() => {});
    return (await reader.status).success;
  } catch {
    return false;
  }
}

/** The manual pages of this program. */
export async function allPages(program: CommandUnknownOpts): Promise<readonly ManPage[]> {
  const { settingsSchema } = await import("../../../base/settings_schema.ts");
  return manPages(program, settingsSchema(), manifest.version);
}
