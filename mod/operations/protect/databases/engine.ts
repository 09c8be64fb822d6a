/** What the recipe for databases needs to know about one server, as Debian installs it. Pure. @module */
import type { Engine } from "../../../ha/mod.ts";

/**
 * What an engine's `inspect` script has found. Each fact is a variable in all later scripts; a list
 * has one item on each line. Facts are stored, so none is a secret.
 */
export interface Facts {
  readonly [name: string]: string;
  readonly unit: string;
  /** The directory with the configuration, and the user who owns it. */
  readonly config: string;
  readonly owner: string;
  /** The user that runs the server. */
  readonly user: string;
  readonly data: string;
  readonly pid_file: string;
  readonly port: string;
  /** The packages that the other host needs in the same version. */
  readonly packages: string;
  /** Empty unless the server has to listen on more addresses than it does. */
  readonly opens: string;
}

export interface DatabaseEngine {
  readonly engine: Engine;
  /** Matches the names that users call the service. */
  readonly names: RegExp;
  /** The signal that shuts the server down in order. */
  readonly signal: string;
  /**
   * Examines the running server `$1`, or the one that has taken over its port `$2`. It calls
   * `fact NAME VALUE`, or `refuse WHY`.
   */
  readonly inspect: string;
  /**
   * Defines the shell functions that the scripts in `scripts.ts` call:
   *
   * - `check_start` fails, and prints why, if the running server would not start from its files.
   * - `holds_data` is true if this host's own server has data of a user.
   * - `set_up` prepares the running server, and calls `save_state` before it changes a file.
   * - `configure` writes the settings, which take effect at the next start.
   * - `make_plain` lets a stopped server start as a writer without followers.
   * - `is_plain` is false if that has not lasted until its start.
   * - `boot on|off` does whatever `systemctl enable` does not cover.
   * - `drop_account` removes from the running server what `set_up` and pentad have put there.
   *
   * These are optional:
   *
   * - `check_host` and `check_standby` call `lack WHAT REMEDY` or `need_file PATH PACKAGE`.
   * - `hand_over` adapts a plain server to an administrator who restores a backup.
   * - `replace_former` gives the standby a server that takes the place of `$former_unit`.
   */
  readonly functions: string;
  /** The parameters of the resource. */
  parameters(facts: Facts): Readonly<Record<string, string>>;
  /** What the plan says about the settings and the clients. */
  describe(facts: Facts, address: string | null): readonly string[];
}

/** The account with which the followers log in. */
export const ACCOUNT = "pentad_replication";
