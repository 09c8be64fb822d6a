/** The rows and columns of the table, and which cells a command line selects. @module */

export const TOPOLOGIES = ["three", "pair"] as const;
export type Topology = typeof TOPOLOGIES[number];
export type Service = "address" | "postgresql" | "web";
export type Fault = "power cut" | "server killed" | "planned move";
export type Peer = "keepalived" | "patroni" | "pacemaker";
/** A product with its settings: pentad in three set-ups, its last release, or a peer. */
export type Contender = "standard" | "fast" | "unpadded" | "release" | Peer | `${Peer}-tuned`;

/** A service and what happens to it. */
export interface Scene {
  /** The word that selects it on the command line. */
  readonly name: string;
  readonly title: string;
  readonly service: Service;
  readonly fault: Fault;
  /** The interval of the client's requests, and so the resolution of the result. */
  readonly everyMs: number;
  readonly peers: readonly Peer[];
  readonly rows: readonly Row[];
}

/** A setting of pentad in a scene. */
export interface Row {
  readonly own: Contender;
  /** The contender by whose median pentad's is divided. */
  readonly reference: Contender;
  /** The highest ratio that is wanted. */
  readonly bound?: number;
}

export const SCENES: readonly Scene[] = [
  {
    name: "address-cut",
    title: "address, power cut",
    service: "address",
    fault: "power cut",
    everyMs: 20,
    peers: ["keepalived", "pacemaker"],
    rows: [
      { own: "standard", reference: "keepalived", bound: 4 },
      { own: "fast", reference: "keepalived", bound: 1 },
    ],
  },
  {
    name: "address-move",
    title: "address, planned move",
    service: "address",
    fault: "planned move",
    everyMs: 4,
    peers: ["keepalived", "pacemaker"],
    rows: [
      { own: "standard", reference: "release", bound: 0.25 },
      { own: "release", reference: "keepalived" },
    ],
  },
  {
    name: "postgresql-cut",
    title: "PostgreSQL, power cut",
    service: "postgresql",
    fault: "power cut",
    everyMs: 50,
    peers: ["patroni"],
    rows: [
      { own: "standard", reference: "patroni", bound: 0.6 },
      { own: "fast", reference: "patroni", bound: 0.2 },
    ],
  },
  {
    name: "postgresql-kill",
    title: "PostgreSQL, server killed",
    service: "postgresql",
    fault: "server killed",
    everyMs: 25,
    peers: ["patroni"],
    rows: [{ own: "standard", reference: "patroni", bound: 0.5 }],
  },
  {
    name: "postgresql-move",
    title: "PostgreSQL, switchover",
    service: "postgresql",
    fault: "planned move",
    everyMs: 25,
    peers: ["patroni"],
    rows: [{ own: "standard", reference: "patroni", bound: 0.5 }],
  },
  {
    name: "service-cut",
    title: "plain service, power cut",
    service: "web",
    fault: "power cut",
    everyMs: 100,
    peers: ["pacemaker"],
    rows: [
      { own: "standard", reference: "pacemaker" },
      { own: "unpadded", reference: "pacemaker" },
    ],
  },
];

/** One figure of the table. */
export interface Cell {
  readonly scene: Scene;
  readonly topology: Topology;
  readonly contender: Contender;
}

export function nameOf({ scene, topology, contender }: Cell): string {
  return `${scene.name} ${topology} ${contender}`;
}

const CELLS: readonly Cell[] = SCENES.flatMap((scene) => {
  const peers = scene.peers.flatMap((peer) => [peer, `${peer}-tuned`] as const);
  const contenders = [...scene.rows.map(({ own }) => own), ...peers];
  return TOPOLOGIES.flatMap((topology) =>
    contenders.map((contender) => ({ scene, topology, contender }))
  );
});

function groupOf(contender: Contender): string {
  return SCENES.some(({ rows }) => rows.some(({ own }) => own === contender)) ? "pentad" : "peers";
}

/** For each way to narrow the selection, the words that select a cell. */
const CRITERIA: readonly ((cell: Cell) => readonly string[])[] = [
  ({ scene }) => [scene.name],
  ({ topology }) => [topology],
  ({ contender }) => [contender, groupOf(contender)],
];

/** All words that select cells. */
export const WORDS: readonly string[] = [...new Set(CRITERIA.flatMap((of) => CELLS.flatMap(of)))];

/** The cells that `words` select. A criterion for which no word is given excludes nothing. */
export function selectCells(words: readonly string[]): readonly Cell[] {
  return CRITERIA.reduce((cells, wordsOf) => {
    const isNamed = (cell: Cell) => wordsOf(cell).some((word) => words.includes(word));
    return CELLS.some(isNamed) ? cells.filter(isNamed) : cells;
  }, CELLS);
}
