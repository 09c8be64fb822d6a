/** The first screen: the verdict, what needs attention, the services, and what they stand on. @module */
import { counted } from "../../../base/text/counted.ts";
import { listServiceStates } from "../../../explain/briefing/service_states.ts";
import { createTranslation } from "../../../explain/briefing/wording.ts";
import { foldMoves } from "../../../explain/services/folding.ts";
import { isThere } from "../../../node/votes.ts";
import { witnessState } from "../cluster/links.ts";
import { useConsole } from "../shell/context.ts";
import { hrefOf } from "../shell/route.ts";
import { Card, Table } from "../ui/card.tsx";
import { dateText } from "../ui/format.ts";
import { State } from "../ui/icon.tsx";
import { shownState } from "../ui/states.ts";
import { Attention, Operations } from "./attention.tsx";
import { copiesOf } from "./copies.ts";
import { CopiesCard } from "./copies_card.tsx";
import { NoServices } from "./empty.tsx";
import { ServiceTable } from "./service_table.tsx";
import { Situations } from "./situations.tsx";
import { Verdict } from "./verdict.tsx";

export function Overview() {
  const { status } = useConsole();
  const { advice = [], situations, notes = [], resources } = status;
  // An older daemon answers with its warnings and notes alone.
  const olderAdvice = situations === undefined ? advice : [];
  return (
    <>
      <Verdict />
      <Situations title="Needs attention" situations={situations?.slice(1) ?? []} />
      <Attention
        title="Needs attention"
        advice={olderAdvice.filter(({ grade }) => grade !== "note")}
      />
      <Operations />
      {resources.length === 0 ? <NoServices /> : <ServiceTable />}
      <div class="columns">
        <div class="stack wide">
          <Hosts />
          <LastIncident />
        </div>
        <div class="stack wide">
          <CopiesCard copies={copiesOf(status)} />
          <Situations title="Notes" situations={notes} />
          <Attention title="Notes" advice={olderAdvice.filter(({ grade }) => grade === "note")} />
        </div>
      </div>
    </>
  );
}

function Hosts() {
  const { status } = useConsole();
  const rows = status.nodes.map(({ name, state, resources }) => ({
    key: name,
    cells: [
      <a key="name" href={hrefOf("cluster", "host", name)}>{name}</a>,
      <State key="state" {...shownState(state)} />,
      isThere(state) ? counted(resources.length, "resource") : null,
    ],
  }));
  const witness = status.witness && {
    key: " witness",
    cells: [
      <a key="name" href={hrefOf("cluster", "witness")}>Witness</a>,
      <State key="state" {...witnessState(status)} />,
      status.witness.votes ? "the third vote" : "no vote",
    ],
  };
  return (
    <Card title="Hosts" isFlush>
      <Table
        head={["Host", "State", "Carries"]}
        rows={witness ? [...rows, witness] : rows}
        isTerse
      />
    </Card>
  );
}

function LastIncident() {
  const { status } = useConsole();
  const { incident } = status;
  if (incident === undefined) return null;
  const translate = createTranslation(listServiceStates(status));
  const moved = translate(foldMoves(incident.moved, status));
  const link = <a class="button" href={hrefOf("incidents")}>Show the timeline</a>;
  return (
    <Card title="Last incident" note={dateText(Date.parse(incident.from))} actions={link}>
      <p>{translate(incident.because)}</p>
      {incident.moved !== "" && <p class="muted">Moved: {moved}</p>}
    </Card>
  );
}
