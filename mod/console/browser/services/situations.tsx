/** Shows the daemon's situations in the sentences of `pentad status`, each step with its buttons. @module */
import { useState } from "preact/hooks";
import type { Situation } from "../../../node/view.ts";
import { Card } from "../ui/card.tsx";
import { Icon } from "../ui/icon.tsx";
import { ShowAllButton } from "../ui/show_all.tsx";
import { Instruction } from "../ui/text.tsx";
import { Remedies } from "./attention.tsx";

/** More items would push the services off the first screen. */
const SHOWN_MAX = 4;
const GRADES = { bad: "Problem", warn: "Warning", note: "Note", good: "Note" };

export function Situations(
  { title, situations }: { readonly title: string; readonly situations: readonly Situation[] },
) {
  const [showsAll, setShowsAll] = useState(false);
  if (situations.length === 0) return null;
  const toggle = situations.length > SHOWN_MAX && (
    <ShowAllButton count={situations.length} showsAll={showsAll} onChange={setShowsAll} />
  );
  return (
    <Card title={title} actions={toggle} isFlush>
      <ul class="items">
        {situations.slice(0, showsAll ? undefined : SHOWN_MAX).map((situation, at) => (
          <li key={`${situation.cause} ${at}`}>
            <Icon tone={situation.grade} />
            <div>
              <p class="strong">
                <span class="unseen">{GRADES[situation.grade]}:</span> {situation.facts[0]}
              </p>
              <SituationDetails situation={situation} />
            </div>
          </li>
        ))}
      </ul>
    </Card>
  );
}

/** Everything that follows a situation's headline. */
export function SituationDetails({ situation }: { readonly situation: Situation }) {
  const { facts, activity, steps } = situation;
  const text = [...facts.slice(1), activity].join(" ").trim();
  return (
    <>
      {text !== "" && <p>{text}</p>}
      {steps.map((step, at) => (
        <div key={at} class="next-step">
          <p>
            <Instruction text={step} />
          </p>
          <Remedies fix={step} />
        </div>
      ))}
    </>
  );
}
