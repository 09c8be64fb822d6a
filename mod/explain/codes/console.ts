/** Explanations for the codes of the web console. @module */
import { type Explanations, NORMAL } from "./explanation.ts";

export const CONSOLE: Explanations = {
  "console.login-required": [
    "the request was not passed on to the daemon",
    "the session is more than 12 hours old, its login was revoked or got a new password, the " +
    "cluster key was renewed, or the clocks of the nodes differ by hours",
  ],
  "console.link-required": [
    "the request was not passed on to the daemon",
    "the part of the link after # is missing, or pentad page was started again and printed a new link",
  ],
  "console.bad-login": [
    "no session was opened, and the attempt counts towards the limit",
    "a typing mistake, or a login that was added while this node was cut off",
  ],
  "console.too-many-attempts": [
    "the password was not checked; this node now allows one attempt every 30 s",
    "5 wrong passwords from your address, or 20 for this name from any address",
  ],
  "console.view-only": [
    "nothing was changed or read",
    "a viewer asked for a change, a definition, a difference in the history or a log",
  ],
  "console.closed-route": [
    "nothing was changed or read",
    "files of the tree, backups, keys, logins and the end of a membership are closed to every login",
  ],
  "console.foreign-origin": [
    "the request was not passed on to the daemon",
    "a host name that is not in the certificate, a proxy that rewrites the header Host, or a page " +
    "of another site that tried to use the console",
  ],
  "console.bad-certificate": [
    "nothing was changed; a console that is on keeps its certificate",
    "the files are swapped, are not PEM, do not belong together, or the certificate has expired",
  ],
  "console.no-such-login": ["nothing was changed", "a typing mistake; names are case-sensitive"],
  "console.cannot-add-login": [
    "nothing was changed",
    "the name is taken, or the cluster has 100 logins",
  ],
  "console.not-serving": [
    "the console is on, but this node does not serve it; the node keeps trying, and its resources " +
    "are not affected",
    "another program uses the port, the process was killed, or priv/console.json was edited by hand",
    "free the port, or choose another: pentad console enable --port PORT",
  ],
  "console.access": [
    "somebody has logged in to the console on this node, or has tried to",
    "an administrator, or somebody who is guessing passwords",
    `if you know the address, ${NORMAL}; otherwise pentad console login set NAME --new-password`,
  ],
};
