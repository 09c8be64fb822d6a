/** Whether a service answers on a new host as it did on the old one. Pure. @module */
export const REFUSES = "takes no connection";
export const ACCEPTS = "takes a connection";
/** The first version that asks a service for another member. */
export const ASKS_SINCE = "0.4.0";
/** `silent`: it has failed after a wait. `broken`: it could not be run. */
export const CHECK_ANSWERS = ["yes", "no", "silent", "broken"] as const;

/** What a client gets from a service. */
export interface Reply {
  /** By TCP port, in words that are the same on any host that runs the service. */
  readonly answers: Readonly<Record<string, string>>;
  /** The result of its owner's client command, if there is one. */
  readonly check?: { readonly answer: (typeof CHECK_ANSWERS)[number]; readonly why: string };
  /** The node that has asked. */
  readonly client?: string;
}

export interface Sighting extends Reply {
  /** Such as `tcp/*:80`. */
  readonly ports: readonly string[];
}

/** Lists what shows that the service has answered. An open port says little once the command fails. */
export function listEvidence({ answers, check }: Reply): string[] {
  if (failsCheck(check)) return [];
  return [
    ...Object.entries(answers).filter(([, how]) => how !== REFUSES)
      .map(([port, how]) => `port ${port} ${how}`),
    ...check?.answer === "yes" ? ["its check passes"] : [],
  ];
}

/** Lists what has become worse. */
export function compareSightings(usual: Sighting, { ports, answers, check }: Sighting): string[] {
  const closed = usual.ports.filter((port) => !ports.includes(port));
  const changed = Object.entries(usual.answers).flatMap(([port, expected]) => {
    const found = answers[port] ?? expected;
    const wasPoor = expected === ACCEPTS || /HTTP\S+ 5/.test(expected);
    const isAsGood = found === expected || expected === REFUSES || (wasPoor && found !== REFUSES);
    return isAsGood ? [] : [`port ${port} ${found}, where it usually ${expected}`];
  });
  return [
    ...closed.map((port) => `it does not listen on ${port}`),
    ...changed,
    ...usual.check?.answer === "yes" && failsCheck(check) ? [`its check fails: ${check?.why}`] : [],
  ];
}

function failsCheck(check: Reply["check"]): boolean {
  return check?.answer === "no" || check?.answer === "silent";
}
