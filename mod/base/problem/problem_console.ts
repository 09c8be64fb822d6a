/** Errors of the web console. `problem.ts` merges them into the error registry. @module */
import { EXIT, type ProblemKind } from "./exit.ts";

export const CONSOLE_PROBLEMS = {
  "console.login-required": {
    title: "Cannot accept the request without a login",
    remedy: "log in; pentad console login add NAME creates a login",
    status: 401,
    exit: EXIT.failed,
  },
  "console.link-required": {
    title: "Cannot accept the request without the token of the link",
    remedy: "open the whole link that pentad page printed",
    status: 401,
    exit: EXIT.failed,
  },
  "console.bad-login": {
    title: "Cannot log in",
    remedy:
      "try again, or get a new password on a node: pentad console login set NAME --new-password",
    status: 401,
    exit: EXIT.failed,
  },
  "console.too-many-attempts": {
    title: "Cannot log in after so many wrong passwords",
    remedy: "wait, or open the console of another node; pentad page on a node needs no password",
    status: 429,
    exit: EXIT.failed,
  },
  "console.view-only": {
    title: "Cannot do that with permission to view only",
    remedy: "on a node, run pentad console login set NAME --changes, or pentad page --changes",
    status: 403,
    exit: EXIT.failed,
  },
  "console.closed-route": {
    title: "Cannot do that through the console",
    remedy: "use the command line, as root on a node",
    status: 403,
    exit: EXIT.failed,
  },
  "console.foreign-origin": {
    title: "Cannot accept a request that is meant for another site, or comes from one",
    remedy:
      "open the console by its IP address, or add the host name: pentad console enable --name NAME",
    status: 403,
    exit: EXIT.failed,
  },
  "console.bad-certificate": {
    title: "Cannot use that certificate for the console",
    remedy:
      "give the certificate and its unencrypted key as PEM files, or get a self-signed one: " +
      "pentad console enable --new-certificate",
    status: 422,
    exit: EXIT.usage,
  },
  "console.no-such-login": {
    title: "Cannot find that login",
    remedy: "see pentad console status",
    status: 404,
    exit: EXIT.notFound,
  },
  "console.cannot-add-login": {
    title: "Cannot add that login",
    remedy: "change an existing login with pentad console login set, or remove one with pentad " +
      "console login remove",
    status: 409,
    exit: EXIT.failed,
  },
} as const satisfies Readonly<Record<string, ProblemKind>>;
