/** What the built-in agents of the database engines have in common. Pure. @module */

/** An agent that has the name and the parameters of a promotable agent, which need not be installed. */
export interface BuiltInAgent {
  readonly metadata: string;
  /** A shell script, whose operation is `$1`. The daemon does everything but `promote`. */
  readonly script: string;
}

/** Returns the metadata of an agent that accepts these parameters. */
export function formatMetadata(
  name: string,
  parameters: readonly string[],
  monitorSeconds: number,
): string {
  const elements = parameters
    .map((each) => `<parameter name="${each}"><content type="string"/></parameter>`);
  return `<resource-agent name="${name}"><parameters>${elements.join("")}</parameters>
<actions><action name="start" timeout="60"/><action name="stop" timeout="60"/>
<action name="monitor" timeout="${monitorSeconds}" interval="15"/><action name="meta-data" timeout="5"/></actions>
</resource-agent>`;
}
