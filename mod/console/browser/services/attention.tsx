/** The buttons for a remedy, the operations under way, and the warnings of an older daemon. @module */
import { useState } from "preact/hooks";
import type { Advice } from "../../../node/view.ts";
import { TaskButton } from "../changes/task_button.tsx";
import { cancelTask } from "../changes/tasks/cluster.ts";
import { useConsole } from "../shell/context.ts";
import { hrefOf } from "../shell/route.ts";
import { Card } from "../ui/card.tsx";
import { Icon } from "../ui/icon.tsx";
import { ShowAllButton } from "../ui/show_all.tsx";
import { Instruction } from "../ui/text.tsx";
import { remediesIn } from "./remedies.ts";

/** More items would push the services off the first screen. */
const SHOWN_MAX = 4;
const GRADES = { bad: "Problem", warn: "Warning", note: "Note" };
const ORDER = Object.keys(GRADES);

export function Attention(props: { readonly advice: readonly Advice[]; readonly title: string }) {
  const { advice, title } = props;
  const [showsAll, setShowsAll] = useState(false);
  if (advice.length === 0) return null;
  const sorted = advice.toSorted((a, b) => ORDER.indexOf(a.grade) - ORDER.indexOf(b.grade));
  // One dead host makes the same warning for each of its resources.
  const alike = Map.groupBy(sorted, ({ code, fix }, at) => showsAll ? at : `${code} ${fix}`);
  const shown = [...alike.values()].slice(0, showsAll ? undefined : SHOWN_MAX);
  const toggle = (showsAll || shown.length < advice.length) && (
    <ShowAllButton count={advice.length} showsAll={showsAll} onChange={setShowsAll} />
  );
  return (
    <Card title={title} actions={toggle} isFlush>
      <ul class="items">
        {shown.map(([first, ...others], at) =>
          first && <Item key={`${first.code} ${at}`} advice={first} others={others.length} />
        )}
      </ul>
    </Card>
  );
}

function Item({ advice, others }: { readonly advice: Advice; readonly others: number }) {
  const { grade, what, fix } = advice;
  return (
    <li>
      <Icon tone={grade} />
      <div>
        <p class="strong">
          <span class="unseen">{GRADES[grade]}:</span> {what}
          {others > 0 && <span class="detail">{` and ${others} more like this`}</span>}
        </p>
        <p class="muted">
          <Instruction text={fix} />
        </p>
      </div>
      <Remedies fix={fix} />
    </li>
  );
}

export function Remedies({ fix, here }: { readonly fix: string; readonly here?: string }) {
  const remedies = remediesIn(fix, useConsole().status);
  return (
    <div class="actions">
      {remedies.map((remedy) => {
        const { label } = remedy;
        if ("task" in remedy) return <TaskButton key={label} label={label} task={remedy.task} />;
        const href = hrefOf(...remedy.place);
        return href !== here && <a key={label} class="button" href={href}>{label}</a>;
      })}
    </div>
  );
}

/** The operations that are under way, whoever began them. */
export function Operations() {
  const { operations = [] } = useConsole().status;
  if (operations.length === 0) return null;
  return (
    <Card title="Under way" isFlush>
      <ul class="items">
        {operations.map(({ id, title, node, progress }) => (
          <li key={id}>
            <Icon tone="busy" />
            <div>
              <p>{title}, on {node}</p>
              <p class="muted">{progress}</p>
            </div>
            <div class="actions">
              <TaskButton label="Cancel" task={cancelTask(id, title)} />
            </div>
          </li>
        ))}
      </ul>
    </Card>
  );
}
