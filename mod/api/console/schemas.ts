/** The documents of `/v1/console`. @module */
import * as z from "zod";
import { parseIp } from "../../base/ip.ts";
import { ROLES } from "../../console/state/logins.ts";
import { LISTEN_CHOICES } from "../../console/state/settings.ts";

const NAMES_MAX = 32;
const PEM_CHARACTERS_MAX = 64 * 1024;
const HOST_NAME = /^(?=.{1,253}$)(?![\d.]+$)[a-z\d]([\w-]*[a-z\d])?(\.[a-z\d]([\w-]*[a-z\d])?)*$/i;

/** True for what a certificate can name: a host name or an IP address. */
export function isHost(text: string): boolean {
  return HOST_NAME.test(text) || parseIp(text) !== null;
}

export const CONSOLE_CHANGE = z.lazy(() =>
  z.strictObject({
    port: z.int().min(1).max(0xffff).optional(),
    listen: z.enum(LISTEN_CHOICES).optional().meta({
      description: "all: every address of each host, including floating ones (default). peer: " +
        "only its address in the cluster",
    }),
    names: z.array(z.string().refine(isHost, "must be a host name or an IP address")).max(NAMES_MAX)
      .optional().meta({
        description: "Further names for pentad's own certificate; it has those of the nodes, " +
          "their addresses and the floating addresses anyway",
      }),
    certificate: z.string().max(PEM_CHARACTERS_MAX).optional().meta({
      description: "Your certificate and those of its issuers, as PEM",
    }),
    key: z.string().max(PEM_CHARACTERS_MAX).optional().meta({ description: "Its key, as PEM" }),
    new_certificate: z.boolean().optional().meta({
      description: "Replace the present certificate with a new one of pentad's own",
    }),
  })
);
export type ConsoleChange = z.infer<typeof CONSOLE_CHANGE>;

export const CONSOLE = z.lazy(() =>
  z.strictObject({
    schema: z.literal("pentad.console/1"),
    serving: z.strictObject({
      port: z.int(),
      listen: z.enum(LISTEN_CHOICES),
      urls: z.array(z.strictObject({
        of: z.string().meta({ description: "A node, or the resource of a floating address" }),
        url: z.string(),
        covered: z.boolean().meta({ description: "True if the certificate is valid for it" }),
      })),
      certificate: z.strictObject({
        own: z.boolean().meta({ description: "True if pentad has made it" }),
        fingerprint: z.string().meta({ description: "SHA-256" }),
        expires_at: z.string().meta({ format: "date-time" }),
        pem: z.string(),
      }),
    }).nullable().meta({ description: "Null while the console is off" }),
    logins: z.array(z.strictObject({ name: z.string(), role: z.enum(ROLES) })),
  })
);
export type ConsoleDocument = z.infer<typeof CONSOLE>;
