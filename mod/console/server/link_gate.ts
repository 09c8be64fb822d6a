/** Admits those who have the link that `pentad page` prints. @module */
import { encodeText, toHex } from "../../base/codec/bytes.ts";
import { equalSecrets } from "../../base/codec/seal.ts";
import { ProblemError } from "../../base/problem/problem.ts";
import type { Role } from "../state/logins.ts";
import type { Gate, Session } from "./gate.ts";

export class LinkGate implements Gate {
  /** The part of the link after `#`, which a browser sends to no server by itself. */
  readonly token = toHex(crypto.getRandomValues(new Uint8Array(16)));
  readonly #role: Role;

  constructor(role: Role) {
    this.#role = role;
  }

  sessionOf(token: string): Promise<Session> {
    return equalSecrets(encodeText(token), encodeText(this.token))
      ? Promise.resolve({ name: null, role: this.#role, expires: null })
      : refuse("the request lacks the token of this run of pentad page");
  }

  logIn(): Promise<never> {
    return refuse("pentad page has no logins");
  }

  /** The link stays valid until the command ends. */
  async logOut(token: string): Promise<void> {
    await this.sessionOf(token);
  }
}

function refuse(why: string): Promise<never> {
  return Promise.reject(new ProblemError("console.link-required", why));
}
