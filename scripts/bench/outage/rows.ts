/** The rows and columns of the table, and which cells a command line selects. @module */

export const TOPOLOGIES = ["three", "pair"] as const;
export type Topology = typeof TOPOLOGIES[number];
export type Service = "address" | "postgresql" | "web";
export type Fault = "power cut" | "server killed" | "planned move" | "reboot";
export type Peer = "keepalived" | "patroni" | "pacemaker";
/** A product with its settings: pentad in four set-ups, one of two releases, or a peer. */
export type Contender =
  | "standard"
  | "fast"
  | "unpadded"
  | "storage"
  | "release"
  | "0.4.0"
  | Peer
  | `${Peer}-tuned`;

/** A service and what happens to it. */
export interface Scene {
  /** The word that selects it on the command line. */
  readonly name: string;
  readonly title: string;
  readonly service: Service;
  readonly fault: Fault;
  /** True if the fault strikes the host that does not serve. Its return then counts too. */
  readonly strikesStandby?: true;
  /** Present for a service that `pentad protect` sets up: the kind of its hosts, in `sites/`. */
  readonly hosts?: "systemd" | "lab";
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
  /** The scene of that median, if it is another one. */
  readonly referenceScene?: string;
  /** The highest ratio that is wanted. */
  readonly bound?: number | undefined;
}

/** A protected service, whose scenes add up to a year. */
export interface Year extends Pick<Scene, "name" | "title" | "service" | "everyMs"> {
  readonly hosts: NonNullable<Scene["hosts"]>;
  readonly peer: Peer;
  /** The highest ratio to the peer's year that is wanted. */
  readonly bound: number;
  /** The same for the ratio of a planned move to that of 0.4.0. */
  readonly moveBound?: number;
  readonly powerCut: readonly Row[];
  /** The peer's scene with which a reboot is compared. */
  readonly rebootReference: "move" | "reboot";
}

export const YEARS: readonly Year[] = [
  {
    name: "nginx",
    title: "nginx with data",
    service: "web",
    everyMs: 100,
    hosts: "lab",
    peer: "pacemaker",
    bound: 0.18,
    moveBound: 0.55,
    powerCut: [
      { own: "standard", reference: "pacemaker", bound: 1 },
      { own: "storage", reference: "pacemaker", bound: 0.6 },
    ],
    rebootReference: "reboot",
  },
  {
    name: "database",
    title: "protected PostgreSQL",
    service: "postgresql",
    everyMs: 25,
    hosts: "systemd",
    peer: "patroni",
    bound: 0.38,
    powerCut: [{ own: "standard", reference: "patroni", bound: 0.6 }],
    rebootReference: "move",
  },
];

/**
 * How often each scene happens in a year. In a round of updates, every product's manual has the
 * standby reboot, the service move, and the new standby reboot.
 */
export const TIMES_A_YEAR = { "move": 12, "standby-reboot": 24, "cut": 1, "standby-cut": 1 };

function listScenes(year: Year): readonly Scene[] {
  const { name, title, service, everyMs, hosts, peer } = year;
  const half: Row = { own: "standard", reference: peer, bound: 0.5 };
  const before = { own: "standard", reference: "0.4.0" } as const;
  const moveRows = [half, { ...before, bound: year.moveBound }];
  const parts: readonly Pick<Scene, "name" | "title" | "fault" | "strikesStandby" | "rows">[] = [
    { name: "move", title: "planned move", fault: "planned move", rows: moveRows },
    {
      name: "reboot",
      title: "reboot",
      fault: "reboot",
      rows: [{ ...half, referenceScene: `${name}-${year.rebootReference}` }],
    },
    {
      name: "standby-reboot",
      title: "reboot of the standby",
      fault: "reboot",
      strikesStandby: true,
      rows: [{ own: "standard", reference: "standard", referenceScene: `${name}-move`, bound: 1 }],
    },
    { name: "cut", title: "power cut", fault: "power cut", rows: year.powerCut },
    {
      name: "standby-cut",
      title: "power cut of the standby",
      fault: "power cut",
      strikesStandby: true,
      rows: [{ own: "standard", reference: peer }, { ...before, bound: 0.5 }],
    },
  ];
  return parts.map((part) => ({
    ...part,
    name: `${name}-${part.name}`,
    title: `${title}, ${part.title}`,
    rows: [...part.rows, { own: "0.4.0", reference: peer }],
    service,
    everyMs,
    hosts,
    peers: [peer],
  }));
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
  ...YEARS.flatMap(listScenes),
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
  const isBare = scene.hosts === undefined;
  const peers = scene.peers.flatMap((peer) => isBare ? [peer, `${peer}-tuned`] as const : [peer]);
  const contenders = [...new Set(scene.rows.map(({ own }) => own)), ...peers];
  return TOPOLOGIES.filter((topology) => isBare || topology === "pair").flatMap((topology) =>
    contenders.map((contender) => ({ scene, topology, contender }))
  );
});

function groupOf(contender: Contender): string {
  return SCENES.some(({ rows }) => rows.some(({ own }) => own === contender)) ? "pentad" : "peers";
}

function listSceneWords({ scene: { name, hosts } }: Cell): readonly string[] {
  return hosts ? [name, name.replace(/-.*/, ""), "year"] : [name];
}

/** The words that select scenes. */
export const SCENE_WORDS: readonly string[] = [...new Set(CELLS.flatMap(listSceneWords))];

/** For each way to narrow the selection, the words that select a cell. */
const CRITERIA: readonly ((cell: Cell) => readonly string[])[] = [
  listSceneWords,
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
