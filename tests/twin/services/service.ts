/** What the twin must know of a service to play its whole life. All of it holds for one server. @module */

export interface ServiceFacts {
  /** The unit that is enabled, and the one in which the server runs. */
  readonly units: readonly [string, string];
  readonly program: string;
  /** What `pentad ha` calls the service, and the resource that stands for it in the status. */
  readonly resources: readonly [string, string];
  readonly protectOptions: string;
  /** Turns the package's installation into the application's server, and starts it. */
  readonly seed: string;
  /** Whether one server with these settings keeps every acknowledged write in a power cut. */
  readonly isDurable: boolean;
  write(row: number): string;
  /** Lists the rows that were written. */
  readonly list: string;
  /** Statements whose answers could depend on the host. They are asked from the start. */
  readonly probes: readonly string[];
  readonly job: BackupJob;
  /** Makes a full backup of the running server in the current directory. */
  readonly backUp: string;
  /** Puts that backup in the place of the stopped server's data. */
  readonly restore: string;
  readonly nextVersion: NextVersion;
}

/** A nightly job that overwrites its last result in /mnt/backup, as simple scripts do. */
export interface BackupJob {
  readonly scheduler: "cron" | "timer";
  readonly command: string;
  /** Prints the rows in that result. */
  readonly list: string;
}

export interface NextVersion {
  /** How each of Debian's packages changes; see `Repository.publish`. */
  readonly edits: Readonly<Record<string, string>>;
  /** Statements that show the changes to a client. */
  readonly probes: readonly string[];
  /** The configuration file that changes. */
  readonly conffile: string;
}
