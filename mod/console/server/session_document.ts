/** What the console's server tells a page about its session. @module */

/** The response to `GET /session` and `POST /session`. */
export interface SessionDocument {
  readonly schema: "pentad.session/1";
  /** The login; null for the link that `pentad page` prints. */
  readonly name: string | null;
  readonly role: "view" | "change";
  /** RFC 3339, UTC; null for a link, which lasts as long as its command. */
  readonly expires_at: string | null;
  /** For the header `Authorization: Bearer`; only in the response to a login. */
  readonly token?: string;
}
