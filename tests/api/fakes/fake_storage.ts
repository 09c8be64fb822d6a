/** Fake shared disks with settable states, for tests of the API and the command line. */
import type {
  PlaceChange,
  PlaceRequest,
  StorageNode,
  WitnessChange,
  WitnessRequest,
  WitnessState,
} from "../../../mod/api/node/storage_node.ts";
import type { VolumeRequest } from "../../../mod/api/node/storage_node.ts";

const WITNESS = "ab".repeat(16);

export class FakeStorage implements StorageNode {
  state: WitnessState = {
    ...{ disk: null, votes: false, needed: 1, held: false, verdict: "no judgement" },
    place: null,
    disks: [
      { uuid: WITNESS, path: "/dev/sdb", state: "ready", seen: ["nodeA"], verdict: "fences" },
    ],
  };
  readonly #calls: unknown[];

  constructor(calls: unknown[]) {
    this.#calls = calls;
  }

  show(): Promise<unknown> {
    return Promise.resolve({ stream: "storage" });
  }

  witness(): WitnessState {
    return this.state;
  }

  placeWitness(ask: PlaceRequest): Promise<PlaceChange> {
    this.#calls.push({ place: ask });
    const { disk: before } = this.state;
    const after = ask.place.kind === "folder" ? ask.place.path : `witness ${ask.place.kind}`;
    // In a real cluster this happens a little later.
    if (ask.commit) this.state = { ...this.state, place: after, disk: WITNESS, votes: true };
    return Promise.resolve({ before, after, changeMs: ask.commit ? 3 : null, warnings: [] });
  }

  planVolume({ name, from }: VolumeRequest): Promise<string> {
    if (from.startsWith("/")) return Promise.resolve(`${from}${name}.img`);
    return Promise.resolve(`/dev/${from === "*" ? "roomy" : from}/pentad-${name}`);
  }

  setWitness(ask: WitnessRequest): Promise<WitnessChange> {
    this.#calls.push({ witness: ask });
    const before = this.state.disk;
    const after = ask.disks[0] === undefined ? null : WITNESS;
    const steps = before === after ? [] : [after];
    if (ask.commit) this.state = { ...this.state, disk: after };
    return Promise.resolve({ before, after, steps, warnings: after === null ? ["alone"] : [] });
  }
}
