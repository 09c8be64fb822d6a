/**
 * Programs on all nodes change one file continuously, each as if it were alone: no write is refused
 * because another was faster, nothing is lost, and every program gets a turn.
 */
import assert from "node:assert/strict";
import { encodeText } from "../../../../mod/base/codec/bytes.ts";
import type { SetAttributes } from "../../../../mod/config/fuse/protocol/requests.ts";
import { type OpenHow, SimProgram } from "../../../sim/harness/fuse/program.ts";
import type { Outcome } from "../../../sim/harness/fuse/walk.ts";
import { World } from "../world.ts";

const APPEND: OpenHow = { write: true, append: true };

/** A program that repeats one action. */
interface Loop {
  readonly node: number;
  /** How often the action succeeded. */
  done: number;
  readonly errors: string[];
}

/** Maximum number of actions of one program. */
const ACTS_MAX = 1000;

/** Repeats `act` on a node until the world's clock reads `end`. */
function loop(
  world: World,
  { node, pid, end }: { readonly node: number; readonly pid: number; readonly end: number },
  act: (program: SimProgram, at: number, done: (outcome: Outcome<unknown>) => void) => void,
): Loop {
  const program = new SimProgram(world.kernel(node), { uid: 0, gid: 0, pid });
  const running: Loop = { node, done: 0, errors: [] };
  const next = (): void => {
    // Setting the time while another program writes returns immediately, thousands of times.
    if (world.desk.now >= end || running.done === ACTS_MAX) return;
    act(program, running.done, (outcome) => {
      if (outcome.ok) running.done++;
      else running.errors.push(outcome.errno);
      next();
    });
  };
  next();
  return running;
}

/** Creates an empty file, and waits until every node has it. */
function make(world: World, path: string): void {
  world.wait((done) => world.program(1).writeFile(path, encodeText(""), done));
  world.desk.until(() => world.desk.nodes.every(({ id }) => world.text(id, path) !== null));
}

/** Like `echo text >> path`. */
function append(path: string, text: string) {
  return (program: SimProgram, at: number, done: (outcome: Outcome<unknown>) => void): void =>
    program.open(path, APPEND, (opened) => {
      if (!opened.ok) return done(opened);
      program.write(opened.value, 0, encodeText(`${text} ${at}\n`), (written) => {
        program.close(opened.value, (closed) => done(written.ok ? closed : written));
      });
    });
}

/** Checks that every node has each acknowledged line once, and no other line. */
function checkLines(world: World, path: string, loops: ReadonlyMap<string, Loop>): void {
  for (const { id } of world.desk.nodes) {
    const lines = (world.text(id, path) ?? "").split("\n").filter((line) => line !== "");
    assert.equal(new Set(lines).size, lines.length, "no line is there twice");
    for (const [name, { done }] of loops) {
      const own = lines.filter((line) => line.startsWith(`${name} `));
      assert.deepEqual(own, Array.from({ length: done }, (_, at) => `${name} ${at}`));
    }
  }
}

Deno.test("programs on all nodes that append to one file lose no lines, and none waits long", () => {
  for (const seed of [1, 2, 3]) {
    const world = new World(3, seed);
    make(world, "log");
    const end = world.desk.now + 1000;
    const loops = new Map<string, Loop>();
    for (const node of [1, 1, 2, 3, 3]) {
      const pid = 10 + loops.size;
      loops.set(`p${pid}`, loop(world, { node, pid, end }, append("log", `p${pid}`)));
    }
    world.desk.run(2000);
    checkLines(world, "log", loops);
    const counts = [1, 2, 3].map((id) =>
      [...loops.values()].filter(({ node }) => node === id).reduce((sum, { done }) => sum + done, 0)
    );
    const all = counts.reduce((sum, count) => sum + count, 0);
    assert.ok(Math.min(...counts) > all / 6, `each node gets its turns: ${counts}`);
    assert.deepEqual([...loops.values()].flatMap(({ errors }) => errors), []);
  }
});

Deno.test("version-independent changes are never refused: append, overwrite, truncate, set time", () => {
  const world = new World(3);
  make(world, "f");
  const end = world.desk.now + 1000;
  const set = (to: SetAttributes) => (program: SimProgram, _: number, done: never) =>
    program.setattr("f", to, done);
  const acts = [
    append("f", "a"),
    (program: SimProgram, at: number, done: never) =>
      program.writeFile("f", encodeText(`whole ${at}\n`), done),
    set({ size: 0, mtime: "now" }),
    set({ mtime: 77 }),
    // Changes to one directory, independent of everything else in it.
    (program: SimProgram, at: number, done: (outcome: Outcome<unknown>) => void) => {
      const path = `${world.desk.prng.u32()}-${at}`;
      program.mkdir(path, (made) => made.ok ? program.rmdir(path, done) : done(made));
    },
  ];
  const loops = [1, 2, 3].flatMap((node) =>
    acts.map((act, at) => loop(world, { node, pid: 10 * node + at, end }, act as never))
  );
  world.desk.run(2000);
  assert.deepEqual(loops.flatMap(({ errors }) => errors), []);
  assert.ok(loops.every(({ done }) => done > 10), loops.map(({ done }) => done).join());
  const texts = [1, 2, 3].map((id) => world.text(id, "f"));
  assert.equal(new Set(texts).size, 1);
});

Deno.test("a cluster with first-release members accepts the same writes, in the older format", () => {
  for (const older of [[1], [2, 3], [1, 2, 3]]) {
    const world = new World(3, 5);
    for (const id of older) world.desk.older.add(id);
    make(world, "log");
    const end = world.desk.now + 1000;
    const loops = new Map<string, Loop>();
    for (const node of [1, 2, 3]) {
      // One after the other, because an older leader may refuse a program whose write is always
      // second.
      const act = append("log", `p${node}`);
      loops.set(`p${node}`, loop(world, { node, pid: 10 + node, end }, act));
      world.desk.run(1000);
    }
    world.desk.run(1000);
    checkLines(world, "log", loops);
  }
});
