/** The option `--witness` of `adopt` and `deploy`. @module */
import type { WitnessState } from "../../api/node/storage_node.ts";
import type { StatusDocument } from "../../node/view.ts";
import type { PlannedWitness, WitnessRequest } from "../../proxmox/adoption/host.ts";
import type { Cli } from "../cli.ts";
import { untilDone } from "../client/outcome.ts";
import { placeOf } from "../commands/storage/witness_place.ts";
import { RemoteWitness } from "./remote.ts";

const ADDRESS = "/v1/storage/witness";

export interface WitnessOptions {
  readonly witness?: string | undefined;
  readonly witnessFingerprint?: string | undefined;
}

export interface WantedWitness extends PlannedWitness, Disposable {
  /** Null unless it is installed over SSH. */
  readonly remote: RemoteWitness | null;
}

/** Returns null if no witness is to be set. A cluster keeps the one that it has, as from an earlier run. */
export async function readWitnessOption(
  cli: Cli,
  { witness, witnessFingerprint }: WitnessOptions,
): Promise<WantedWitness | null> {
  if (witness !== undefined && await hasWitness(cli)) {
    cli.print.note("the cluster keeps its witness; pentad storage witness set moves it");
    return null;
  }

  const key = {
    fingerprint: witnessFingerprint ?? null,
    fingerprintOption: "--witness-fingerprint",
  };
  const remote = RemoteWitness.parse(cli, witness ?? "", key);
  if (witness === undefined) return null;
  const given = await placeOf([witness], {
    env: cli.io.env,
    stdin: cli.io.stdin,
    region: "us-east-1",
  });
  return {
    remote,
    does: remote?.does ?? "set the witness",
    async provide() {
      const place = await remote?.install() ?? given;
      return place === null ? { disks: [witness] } : { place };
    },
    [Symbol.dispose]: () => remote?.[Symbol.dispose](),
  };
}

/** Returns false if the daemon does not answer. */
export async function hasWitness({ client }: Cli): Promise<boolean> {
  const state = await client.get<WitnessState>(ADDRESS).catch(() => null);
  return (state?.place ?? state?.disk ?? null) !== null;
}

export async function setWitness(cli: Cli, witness: WitnessRequest): Promise<void> {
  const path = "place" in witness ? `${ADDRESS}/place` : ADDRESS;
  await cli.client.change("PUT", path, { json: { ...witness, commit: true }, limitMs: cli.waitMs });
  await awaitWitnessVote(cli);
}

/** Returns false at once unless the cluster is a pair, because only there does a witness vote. */
export async function awaitWitnessVote(cli: Cli): Promise<boolean> {
  const { nodes } = await cli.client.get<StatusDocument>("/v1/status");
  if (nodes.length !== 2) return false;
  await untilDone(cli, async () => {
    const { disk } = await cli.client.get<WitnessState>(ADDRESS);
    return disk === null ? { now: "a node cannot reach the witness" } : { done: "" };
  });
  return true;
}
