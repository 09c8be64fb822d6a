/** `pentad version`: prints the version of this program. @module */
import { Command, type CommandUnknownOpts } from "@commander-js/extra-typings";
import manifest from "../../../../deno.json" with { type: "json" };
import { FORMATS } from "../../../base/text/formats.ts";
import { UNIT } from "../../install/places.ts";
import type { Cli } from "../../cli.ts";

export function versionCommand(cli: Cli): CommandUnknownOpts {
  return new Command("version").description("print the version of this program").action(() => {
    const { version } = manifest;
    const { os, arch } = Deno.build;
    const deno = Deno.version.deno;
    if (cli.print.format !== "json") {
      cli.print.line(`pentad ${version} (deno ${deno}, ${os} ${arch})`);
    } else {cli.print.json({
        schema: "pentad.version/1",
        // The systemd unit that `pentad upgrade` installs when it upgrades to this version.
        unit: UNIT,
        version,
        deno,
        os,
        arch,
        formats: FORMATS,
      });}
  });
}
