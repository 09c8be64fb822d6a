/**
 * Results of shared-disk tests, kept in the state directory: the daily self-tests of this node and
 * the tests that an administrator runs with `pentad storage check`. They are shown with the disks,
 * even after a restart.
 *
 * @module
 */
import { failedSteps, type KeptTest, type PastTest } from "../../base/cluster/disk_test.ts";
import { after, type Instant } from "../../base/time.ts";
import { keepDiskTest, keptDiskTests, type KeptTests } from "../../host/linux/disk/test_results.ts";
import type { StorageView } from "../../storage/mod.ts";
import type { Fact } from "../../streams.ts";

/** A test result as the API shows it. */
export interface ShownTest {
  readonly by: KeptTest["by"];
  /** When the test ended, as an RFC 3339 timestamp in UTC. */
  readonly at: string;
  readonly verdict: KeptTest["verdict"];
  readonly failed: readonly string[];
  readonly steps: KeptTest["steps"];
}

/** What `storage show` displays in addition to the state that the storage core reports. */
export interface ShownTests {
  readonly checks: readonly (ShownTest & { readonly path: string; readonly unit: string })[];
  /** Reasons why some test results could not be read or stored. */
  readonly faults: readonly string[];
}

/** Stores and reads the test results of one node. */
export class DiskTests {
  readonly #state: string;
  readonly #say: (text: string) => void;
  #past: KeptTests = { tests: [], faults: [] };
  /**
   * Settles when the last write of a result has finished: results are written one after the other.
   */
  #writing: Promise<void> = Promise.resolve();
  #failed = "";

  constructor(state: string, say: (text: string) => void) {
    this.#state = state;
    this.#say = say;
  }

  /**
   * Loads the disk test results stored before the daemon started; must be called before
   * {@link past}.
   */
  async load(): Promise<void> {
    this.#past = await read(this.#state);
    for (const fault of this.#past.faults) {
      this.#say(`self-test: ignoring a stored result: ${fault}`);
    }
  }

  /**
   * Returns the daily tests that ran before the daemon started. Their times are converted for the
   * storage core, whose clock reads `now` at startup.
   */
  past(now: Instant): readonly PastTest[] {
    const wall = Date.now();
    return this.#past.tests.filter(({ by }) => by === "daily")
      .map(({ disk: uuid, at, verdict, steps }) => {
        // Never let a test's age be negative: the system clock may have been set back since.
        return { uuid, at: after(now, -Math.max(0, wall - at)), test: { verdict, steps } };
      });
  }

  onFact(fact: Fact): void {
    if (fact.fact !== "storage.tested") return;
    const { disk, path, test } = fact;
    const kept: KeptTest = { by: "daily", at: Date.now(), disk, path, unit: "", ...test };
    this.#writing = this.#writing.then(() => keepDiskTest(this.#state, kept))
      .then(() => void (this.#failed = ""))
      .catch((error) => this.#fail(error instanceof Error ? error.message : String(error)));
  }

  /** Resolves when every result received so far is on the disk, or could not be written. */
  flushed(): Promise<void> {
    return this.#writing;
  }

  /**
   * Returns the storage core's state, extended with the time of each test and with the tests that
   * an administrator ran.
   */
  async shown(view: StorageView): Promise<unknown> {
    const { tests, faults } = await read(this.#state);
    const wall = Date.now();
    const checks = tests.filter(({ by }) => by === "check");
    return {
      ...view,
      disks: view.disks.map(({ test, ...disk }) => ({
        ...disk,
        test: test === null ? null : {
          ...shownTest({ by: "daily", at: wall - test.ageMs, ...test }),
          ageMs: Math.round(test.ageMs),
          former: test.former,
        },
      })),
      tests: {
        checks: checks.map(({ path, unit, ...each }) => ({ path, unit, ...shownTest(each) })),
        faults: this.#failed === ""
          ? faults
          : [...faults, `the last result could not be stored: ${this.#failed}`],
      } satisfies ShownTests,
    };
  }

  #fail(why: string): void {
    if (this.#failed !== why) this.#say(`self-test: could not store the result: ${why}`);
    this.#failed = why;
  }
}

function shownTest(
  { by, at, verdict, steps }: Pick<KeptTest, "by" | "at" | "verdict" | "steps">,
): ShownTest {
  const failed = failedSteps({ verdict, steps });
  return { by, at: new Date(at).toISOString(), verdict, failed, steps };
}

async function read(state: string): Promise<KeptTests> {
  try {
    return await keptDiskTests(state);
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    return { tests: [], faults: [`the stored test results cannot be read: ${why}`] };
  }
}
