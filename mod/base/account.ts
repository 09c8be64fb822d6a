/** User accounts on the host. @module */

/** A user account and its primary group. */
export interface Account {
  readonly uid: number;
  readonly gid: number;
}
