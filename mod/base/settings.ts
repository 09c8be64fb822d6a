/**
 * The settings: only what a node must know before it belongs to a cluster. `settings_parser.ts`
 * reads them from their file.
 *
 * @module
 */
import type { ProfileName } from "./timing.ts";

/** The default path of the file. */
export const SETTINGS_PATH = "/etc/pentad/settings.json";
/** Maximum size of the file. */
export const SETTINGS_BYTES_MAX = 64 * 1024;
/** Maximum number of shared disks per node. */
export const DISKS_MAX = 8;
/** Minimum length of a token; a shorter one could be guessed. */
export const TOKEN_CHARACTERS_MIN = 16;

/** The mechanism that resets the node if the daemon hangs. */
export type WatchdogChoice = "auto" | "process" | "none";

/** The complete settings, with defaults filled in. */
export interface Settings {
  /** This node's name; a DNS label. */
  readonly name: string;
  /** Private directory for the keys and the database. */
  readonly state: string;
  /** Directory for sockets and locks. */
  readonly run: string;
  /** UDP addresses at which this node receives heartbeats from its peers. */
  readonly links: readonly string[];
  /** TCP address at which peers reach this node. */
  readonly peer: string;
  /** Addresses to listen on, if they differ from `links` and `peer`. */
  readonly bind: { readonly links: readonly string[]; readonly peer: string };
  /** Socket of the local API; default `api.sock` in `run`. */
  readonly socket: string;
  /** The API over TCP; null if disabled. The tokens are secrets: never print them. */
  readonly api: {
    readonly listen: string;
    readonly token: string;
    /** A token that grants read access only. */
    readonly readToken?: string | undefined;
    /** Paths of the certificate and its key, for TLS. */
    readonly tls?: { readonly certificate: string; readonly key: string } | undefined;
  } | null;
  /** Local user group whose members have read access; null if there is none. */
  readonly readers: string | null;
  /** Paths of the shared disks. */
  readonly disks: readonly string[];
  /**
   * `auto`: /dev/watchdog if there is one; `process`: a process that simulates a watchdog; `none`:
   * no watchdog.
   */
  readonly watchdog: WatchdogChoice;
  /**
   * Whether to load the kernel's software watchdog. If not, a hardware watchdog counts as proof
   * although no drill has measured it. Applies only if `watchdog` is `auto`.
   */
  readonly softdog: boolean;
  /** The profile that `init` uses by default. */
  readonly profile: ProfileName;
  /** How much configuration history is kept; whichever limit is reached first applies. */
  readonly history: {
    /**
     * Maximum size of the history in MiB, including the file contents that its transactions
     * replaced.
     */
    readonly megabytes: number;
    readonly days: number;
  };
  /** Scheduled backups, which are stored in `backup/` under the state directory. */
  readonly backup: {
    readonly when: BackupTime;
    /** Number of backups to keep; the oldest is deleted. */
    readonly keep: number;
  };
  /** Mount point of the replicated tree, or `off` to leave it unmounted. */
  readonly mount: string;
  /** True if pentad takes the place of corosync, pmxcfs and the HA manager of Proxmox VE. */
  readonly proxmox: boolean;
}

/** The backup schedule. */
export type BackupTime =
  | { readonly kind: "off" }
  /** Daily, at this minute of the day in the host's local time. */
  | { readonly kind: "daily"; readonly minute: number }
  | { readonly kind: "every"; readonly hours: number };
