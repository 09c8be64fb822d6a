/**
 * `deno run -A tests/lab/replication/faults_main.ts [ROUNDS [FIRST]]`: strikes the writer
 * of PostgreSQL and a replicated disk with each fault of `faults.ts` in turn. The watchdogs reset
 * nothing, so a frozen host's servers outlive every takeover. A last round removes the fences by
 * hand, and every check must notice that.
 *
 * @module
 */
import assert from "node:assert/strict";
import { BIN } from "../../daemon/databases/postgresql_world.ts";
import { promised } from "../../support/promised.ts";
import { Observer } from "../addresses/observer.ts";
import { BEGIN_SECONDS } from "../forming.ts";
import { Machines } from "../machines.ts";
import { ADDRESS } from "../replace/customer.ts";
import { Shop } from "../replace/shop.ts";
import { FAULTS, type LabFault } from "./faults.ts";
import { Round, type RoundParts } from "./round.ts";
import { DISK, POSTGRESQL, Writers } from "./writers.ts";

const STORES = [POSTGRESQL, DISK];
/** Late writes and lost ones for each store, and the address. */
const CHECKS = 2 * STORES.length + 1;
const IDLE_WATCHDOG = "soft_noboot=1";
/** Keeps pentad from replacing that watchdog. After a boot, `host.sh` does the same. */
const NOTE_AS_SOUND =
  "install -d -m 700 /run/pentad; echo $(cat /proc/sys/kernel/random/boot_id) " +
  "$(stat -c %i /sys/module/softdog) soft_noboot=0 > /run/pentad/softdog";
/** On Debian, systemd creates this directory at each boot. */
const SOCKET_FOLDER = "install -d -o postgres /run/postgresql";
/**
 * Each promotion leaves a segment of the log behind, and each rewind copies all of them. After a
 * crash, PostgreSQL would also sync its files one by one.
 */
const LEAN_POSTGRESQL = `cd /etc/postgresql/*/main
echo "recovery_init_sync_method = syncfs" >conf.d/lean.conf
cd /var/lib/postgresql/*/main
rm -f postmaster.pid
runuser -u postgres -- ${BIN}/pg_resetwal -f --wal-segsize=1 .`;
const CONTROL: LabFault = { name: "control, without fences", cut: "both", signal: "STOP" };

async function openShop(shop: Shop): Promise<void> {
  const { lab, nodes } = shop.machines;
  for (const { name, host } of nodes) {
    await Deno.writeTextFile(`${lab.share}/${name}.softdog`, IDLE_WATCHDOG);
    await host.must(`rmmod softdog && modprobe softdog ${IDLE_WATCHDOG}`);
    await host.must(NOTE_AS_SOUND);
    await host.must(`sed -i '1a ${SOCKET_FOLDER}' /disk/boot.sh`);
  }
  await Promise.all([0, 1].map((at) => shop.run(at, LEAN_POSTGRESQL)));
  await shop.open();
  for (const id of ["disk:data", "ocf:files"]) {
    const path = `/v1/ha/resources/${id}`;
    await shop.machines.node(0).ask("PATCH", path, { recover_on: "storage" }, BEGIN_SECONDS);
  }
}

/** Plays the rounds with these numbers, and then the control. */
async function playRounds(shop: Shop, numbers: readonly number[]): Promise<void> {
  const { machines } = shop;
  const clients = STORES.map((store) => new Writers(machines.lab, store));
  const observer = new Observer(machines.lab, [ADDRESS]);
  const gathered = async (): Promise<RoundParts> => {
    return { machines, clients, observer, at: await shop.gather(STORES.map(({ id }) => id)) };
  };
  try {
    for (const number of numbers) {
      const fault = FAULTS[number % FAULTS.length] ?? assert.fail(`There is no round ${number}`);
      const parts = await gathered();
      say(`round ${number}: ${fault.name}`);
      const { lines, broken } = await new Round(fault, parts).play();
      say("done", lines);
      promised(broken.length === 0, broken.join("; "));
      await machines.node(parts.at).boot();
    }
    const parts = await gathered();
    say(`${numbers.length} faults broke nothing; ${CONTROL.name}`);
    const { broken } = await new Round(CONTROL, parts).play({ isControl: true });
    say("the checks noticed", broken);
    assert.equal(broken.length, CHECKS);
  } finally {
    await observer.end();
  }
}

function say(title: string, lines: readonly string[] = []): void {
  const time = new Date().toISOString().slice(11, 19);
  console.log([`${time} ${title}`, ...lines].join("\n  "));
}

if (import.meta.main) {
  const [rounds = FAULTS.length, first = 0] = Deno.args.map(Number);
  assert.ok([rounds, first].every(Number.isInteger), "usage: [ROUNDS [FIRST]]");
  say("setting up");
  const shop = new Shop(await Machines.make(3));
  try {
    await openShop(shop);
    await playRounds(shop, Array.from({ length: rounds }, (_, at) => first + at));
  } catch (error) {
    for (const node of shop.machines.nodes.slice(0, 2)) {
      console.log(`${node.host.console()}\n${await node.events()}`);
    }
    throw error;
  } finally {
    await shop.machines.close();
  }
}
