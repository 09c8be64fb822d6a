/** Where the picture of the cluster has its boxes and lines, in pixels. @module */

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** `x` and `y` are its centre. */
export interface Box extends Point {
  readonly width: number;
  readonly height: number;
}

export interface Layout {
  readonly height: number;
  readonly hosts: readonly Box[];
  readonly witness: Box;
  /** The distance between the lines of two streams. */
  readonly spacing: number;
}

const NARROW_PX = 520;

export function layoutOf(width: number, hostCount: number, hasWitness: boolean): Layout {
  return hostCount <= 2
    ? pairLayout(width, hostCount, hasWitness)
    : ringLayout(width, hostCount, hasWitness);
}

/** Two tall hosts face each other, with room for the names of the streams. The witness is below. */
function pairLayout(width: number, hostCount: number, hasWitness: boolean): Layout {
  const size = { width: width < NARROW_PX && hostCount === 2 ? 92 : 164, height: 184 };
  const places = hostCount === 1 ? [width / 2] : [size.width / 2, width - size.width / 2];
  return {
    height: size.height + (hasWitness ? 96 : 0),
    hosts: places.map((x) => ({ ...size, x, y: size.height / 2 })),
    witness: { x: width / 2, y: size.height + 66, width: 132, height: 60 },
    spacing: 34,
  };
}

function ringLayout(width: number, hostCount: number, hasWitness: boolean): Layout {
  const size = { width: width < NARROW_PX ? 100 : 148, height: 76 };
  const count = hostCount + Number(hasWitness);
  const height = Math.max(300, 72 * count);
  const angles = Array.from({ length: count }, (_, at) => 2 * Math.PI * at / count);
  const xs = stretched(angles.map(Math.sin), size.width, Math.min(width, 2 * height));
  const ys = stretched(angles.map((angle) => -Math.cos(angle)), size.height, height);
  const left = Math.max(0, width / 2 - height);
  const boxAt = (at: number) => ({ ...size, x: left + (xs[at] ?? 0), y: ys[at] ?? 0 });
  const hosts = Array.from({ length: hostCount }, (_, at) => boxAt(at));
  return { height, hosts, witness: boxAt(hostCount), spacing: hostCount > 4 ? 4 : 7 };
}

/** Scales centres so that boxes of this size around them fill the room. */
function stretched(values: readonly number[], size: number, room: number): number[] {
  const [low, high] = [Math.min(...values), Math.max(...values)];
  return values.map((value) => size / 2 + (value - low) / (high - low) * (room - size));
}

/** The line between two points, moved sideways by `offset`. */
export function parallel(from: Point, to: Point, offset: number): readonly [Point, Point] {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const [dx, dy] = [(from.y - to.y) / length * offset, (to.x - from.x) / length * offset];
  return [{ x: from.x + dx, y: from.y + dy }, { x: to.x + dx, y: to.y + dy }];
}

export function between(from: Point, to: Point, share = 0.5): Point {
  return { x: from.x + (to.x - from.x) * share, y: from.y + (to.y - from.y) * share };
}
