/**
 * Does each of the twin's actions to a plain server and to a whole server, with the same commands and
 * without its caveat. The plain server reboots for a move, and loses power with the server's host.
 */
import assert from "node:assert/strict";
import { sees } from "../../actions/action.ts";
import { ACTIONS } from "../../actions/all.ts";
import { type Bed, finishAll } from "../../bed/bed.ts";
import { USE_REPOSITORY } from "../../bed/repository.ts";
import type { Violation } from "../../oracle.ts";
import { FACTS, type Service, SERVICES } from "../../services/all.ts";
import { Side } from "../../side.ts";
import { type Observer, Twin } from "../../twin.ts";
import { overSsh, PROTECT } from "../office.ts";
import { provideServerRoot } from "../root.ts";
import { command, expectProtected, resetSource, testOffice } from "../steps.ts";

const SOURCE = "office";
const violations: Violation[] = [];
/** A command that has timed out still hangs in the server, but no longer at the end of the test. */
const SHOW_WAITS = `ps -eLo pid,tid,stat,wchan:32,comm
timeout 10 mariadb -e 'show full processlist; show engine innodb status\\G'`;

function observe(bed: Bed): Observer {
  return {
    say: console.log,
    async report(found) {
      for (const { service, text } of found) console.log(`VIOLATION ${service}: ${text}`);
      violations.push(...found);
      if (found.length > 0) console.log((await bed.run("client", overSsh(SOURCE, SHOW_WAITS))).out);
    },
  };
}

/** Its administrator logs in by SSH, and knows nothing of pentad. */
class ServerSide extends Side {
  readonly #address: string;

  constructor(bed: Bed, service: Service) {
    super(bed, "pair", service);
    this.#address = bed.rack.address(SOURCE);
  }

  override async onEachHost(script: string): Promise<void> {
    await this.shell(script);
  }

  protected override route(script: string): Promise<[string, string]> {
    return Promise.resolve(["client", overSsh(SOURCE, script)]);
  }

  protected override findAddress(): Promise<string> {
    return Promise.resolve(this.#address);
  }
}

const twins: Twin[] = [];

/** Runs `work` while the applications write, and then asks the probes of all actions so far. */
async function compareAfter(work: () => Promise<unknown>): Promise<void> {
  for (const twin of twins) twin.startWriting();
  try {
    await work();
    await finishAll(twins.map(async (twin) => {
      await twin.expectServing("afterwards");
      twin.excuseErrors();
      await twin.expectSame();
      console.log(
        `${twin.service}: compared all probes, and ${twin.ledger.acknowledged.length} rows`,
      );
    }));
  } finally {
    await finishAll(twins.map((twin) => twin.stopWriting()));
  }
}

/** Takes every second action of each service. */
function takeActions(half: 0 | 1): Promise<void> {
  return compareAfter(() =>
    finishAll(twins.map(async (twin) => {
      const own = ACTIONS.filter(({ service }) => service === twin.service);
      for (const { caveat: _, ...action } of own.filter((_, at) => at % 2 === half)) {
        await twin.act(action);
        const replies = await Promise.all(action.probes.map(({ ask }) => ask(twin.pair)));
        console.log(`${action.name}: ${JSON.stringify(replies.map(({ text }) => text))}`);
      }
    }))
  );
}

function move(bed: Bed): Promise<void> {
  return compareAfter(async () => {
    await expectProtected(bed, "nodeA");
    await command(bed, "nodeA", "pentad ha migrate group:office nodeB");
    await bed.expectAllOn("nodeB");

    await bed.rack.host("plain").shutDown("reboot");
    await resetSource(bed);
  });
}

/** Redis and nginx flush no write, so they rest and save first. The others go on writing. */
function cutPower(bed: Bed): Promise<void> {
  return compareAfter(async () => {
    await expectProtected(bed, "nodeB");
    for (const twin of twins.filter(({ service }) => !FACTS[service].isDurable)) {
      await twin.stopWriting();
      if (twin.service === "redis") await twin.doToBoth("the save", (side) => side.admin("save"));
      await twin.doToBoth("the flush", (side) => side.inspect("sync -f /"));
    }

    await finishAll([bed.cutPower("nodeB"), resetSource(bed)]);
    await bed.expectAllOn("nodeA");
    await bed.boot("nodeB");
    for (const twin of twins) twin.startWriting();
  });
}

testOffice("a whole server takes its administrator's commands like a plain one", {
  async "one of two equal machines is protected"(bed) {
    bed.repository.open(await provideServerRoot());
    await finishAll(["plain", SOURCE].map(async (host) => {
      await bed.shell(host, USE_REPOSITORY);
      for (const { seed, units: [unit] } of Object.values(FACTS)) {
        await bed.shell(host, `${seed}\nsystemctl -q enable ${unit}`);
      }
    }));
    twins.push(
      ...SERVICES.map((each) => new Twin(bed, each, observe(bed), new ServerSide(bed, each))),
    );
    for (const twin of twins) {
      await twin.addProbes("its host", FACTS[twin.service].probes.map((each) => sees(each)));
    }

    await compareAfter(() => command(bed, "nodeA", PROTECT.replace("plain", SOURCE)));
    await bed.shell("client", `ssh ${SOURCE} systemd-detect-virt --private-users`);
  },
  "half of the actions": () => takeActions(0),
  "a move": move,
  "the other half": () => takeActions(1),
  "a power cut": cutPower,
  "nothing has differed": () => Promise.try(() => assert.deepEqual(violations, [])),
}, {
  source: SOURCE,
  moreHosts: [SOURCE],
  differences: ["zone", "locale", "ids"],
  install: "",
  hasLedger: false,
});
