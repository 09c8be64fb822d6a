/** The options of `protect` that only a whole server has. Pure. @module */
import * as z from "zod";
import { DEBIAN_RELEASES } from "../../../base/server/create/verbs.ts";
import type { InputOf } from "../../operation.ts";
import { LINE } from "../../resource_properties.ts";

/** Each is a field of the API and of a plan's request, and is refused for any other service. */
export function buildServerOptions() {
  return {
    keep_mac: z.boolean().optional().meta({
      description: "For server:NAME: true if the server takes over the MAC address of its source",
    }),
    privileged: z.boolean().optional().meta({
      description: "For server:NAME: true if root in the server is root on its host",
    }),
    source: LINE.min(1).max(300).optional().meta({
      description: "For a server: the machine to copy, such as root@office",
    }),
    create: z.boolean().optional().meta({
      description: "For server:NAME: install a new Debian server, and copy no machine",
    }),
    release: z.enum(DEBIAN_RELEASES).optional().meta({
      description: "For a new server: its release of Debian; default: that of this host",
    }),
  };
}

export type ServerOptions = Readonly<InputOf<ReturnType<typeof buildServerOptions>>>;

export function listServerOptions(): readonly (keyof ServerOptions)[] {
  return z.object(buildServerOptions()).keyof().options;
}
