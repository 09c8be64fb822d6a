/**
 * Asks a machine's kernel what `data/copy/writers.ts` and `data/copy/clock_offset.ts` ask this
 * host's. A source has no pentad, but every Debian has Perl, and the source has this host's
 * architecture. The programs only make the system calls. Where they fail, nothing is trusted.
 *
 * @module
 */
import { HERE } from "../../../ffi/abi.ts";
import {
  CLOCK_READINGS,
  type ClockOffset,
  type ClockReading,
  computeOffset,
} from "../../data/copy/clock_offset.ts";
import { GATE_FLAGS, PROBE_OPEN_FLAGS } from "../../data/copy/writers.ts";
import { encodeRecords } from "../../data/programs.ts";
import type { Machine } from "./machine.ts";

/** A batch costs one command on the machine, and is held in memory at both ends. */
const BATCH_CHARACTERS = 2 * 1024 ** 2;
const NO_WRITER = "0";

/** Prints a line for each {@link ClockReading}. */
const READ_CLOCKS = String.raw`
my @clocks = (${HERE.CLOCK_BOOTTIME}, ${HERE.CLOCK_REALTIME}, ${HERE.CLOCK_BOOTTIME});
for (1 .. ${CLOCK_READINGS}) {
  my @times = map { pack "q2", 0, 0 } @clocks;
  syscall(${HERE.SYS_clock_gettime}, $clocks[$_], $times[$_]) == 0 or exit 1 for 0 .. 2;
  printf "%d%09d %d%09d %d%09d\n", map { unpack "q2", $_ } @times;
}`;

/**
 * Reads entries, and prints a digit for each. It does so before and after it has a fanotify group,
 * so that a stalled connection holds up no program that opens a file.
 */
const PROBE_WRITERS = String.raw`
$/ = "\0";
chomp(my @entries = <STDIN>);
my $gate;

sub has_no_writer {
  my ($inode, $path) = $_[0] =~ /^(\d+):\S* (.+)\z/s or return 0;
  sysopen(my $entry, "./$path", ${HERE.O_PATH | HERE.O_NOFOLLOW}) or return 0;
  (stat $entry)[1] eq $inode && -f _ or return 0;
  sysopen(my $file, "/proc/self/fd/" . fileno $entry, ${PROBE_OPEN_FLAGS}) or return 0;
  fcntl($file, ${HERE.F_SETSIG}, ${HERE.SIGURG}) or return 0;

  $gate or open($gate, "<&=", syscall(${HERE.SYS_fanotify_init}, ${GATE_FLAGS}, 0)) or undef $gate;
  mark($file, ${HERE.FAN_MARK_ADD});
  my $is_granted = fcntl($file, ${HERE.F_SETLEASE}, ${HERE.F_RDLCK});
  fcntl($file, ${HERE.F_SETLEASE}, ${HERE.F_UNLCK});
  mark($file, ${HERE.FAN_MARK_REMOVE});
  undef $gate if $gate && is_awaited();
  return $is_granted;
}

sub mark {
  my ($file, $action) = @_;
  $gate or return;
  syscall(${HERE.SYS_fanotify_mark}, fileno $gate, $action, ${HERE.FAN_OPEN_PERM}, fileno $file, 0);
}

sub is_awaited {
  vec(my $polled = "", fileno $gate, 1) = 1;
  return select($polled, undef, undef, 0);
}

my $answers = join "", map { has_no_writer($_) ? ${NO_WRITER} : 1 } @entries;
undef $gate;
print $answers;`;

/** Returns null if the machine does not tell. */
export async function askClockOffset(machine: Machine): Promise<ClockOffset | null> {
  const { code, out } = await machine.attempt(["perl", "-e", READ_CLOCKS]);
  const lines = out.matchAll(/^(\d{1,19}) (\d{1,19}) (\d{1,19})$/gm).take(CLOCK_READINGS);
  const readings = lines.map(([, before = "", timeOfDay = "", after = ""]): ClockReading => [
    BigInt(before),
    BigInt(timeOfDay),
    BigInt(after),
  ]).toArray();
  return code === 0 && readings.length > 0 ? computeOffset(readings) : null;
}

/**
 * Returns the entries whose file has a writer, or of which the machine does not tell. An entry has
 * the form `INODE:WORD PATH`. `enter` makes a command work in the directory where the paths begin.
 */
export async function askForWriters(
  machine: Machine,
  enter: (command: readonly string[]) => string[],
  entries: readonly string[],
): Promise<readonly string[]> {
  if (entries.length === 0) return [];
  const command = enter(["perl", "-e", PROBE_WRITERS]);
  const { code, out } = await machine.attempt(command, encodeRecords(entries));
  if (code !== 0 || out.length !== entries.length) return entries;
  return entries.filter((_, index) => out[index] !== NO_WRITER);
}

/** Joins the pieces of a list into batches that are worth one call of {@link askForWriters}. */
export async function* inBatches(pieces: AsyncIterable<string[]>): AsyncGenerator<string[]> {
  let batch: string[] = [];
  let characters = 0;
  for await (const piece of pieces) {
    for (const entry of piece) {
      batch.push(entry);
      characters += entry.length + 1;
    }
    if (characters < BATCH_CHARACTERS) continue;
    yield batch;
    batch = [];
    characters = 0;
  }
  yield batch;
}
