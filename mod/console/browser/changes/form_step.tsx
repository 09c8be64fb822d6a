/** The first step of a task: its form. @module */
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import { Awaited } from "../ui/notice.tsx";
import { Instruction } from "../ui/text.tsx";
import { entriesOf, type Field, type Texts } from "./fields.ts";
import { ServiceChoices } from "./service_choices.tsx";
import type { Change, FormFields, Task } from "./task.ts";
import { useOpenApi } from "./use_open_api.ts";

interface Editing {
  readonly texts: Texts;
  setTexts(update: (texts: Texts) => Texts): void;
}

interface FormStepProps extends Editing {
  readonly task: Task;
  next(change: Change): void;
  leave(): void;
}

export function FormStep({ task, texts, setTexts, next, leave }: FormStepProps) {
  const api = useOpenApi();
  const fields = api.answer && task.form?.fields(api.answer, texts) || null;
  const submit = (event: Event) => {
    event.preventDefault();
    if (fields === null) return;
    next(task.change(entriesOf([...fields.main, ...fields.more ?? []], texts)));
  };
  return (
    <form class="step" onSubmit={submit}>
      <div class="dialog-body stack">
        {task.intro && (
          <p>
            <Instruction text={task.intro} />
          </p>
        )}
        <Awaited loaded={{ ...api, answer: fields }}>
          {(known) => <Fields fields={known} texts={texts} setTexts={setTexts} />}
        </Awaited>
      </div>
      <div class="dialog-foot">
        <button type="submit" class="button primary" aria-disabled={fields === null}>Review</button>
        <button type="button" class="button" onClick={leave}>Cancel</button>
      </div>
    </form>
  );
}

function Fields({ fields, texts, setTexts }: Editing & { readonly fields: FormFields }) {
  const { main, more = [] } = fields;
  const first = useRef<HTMLDivElement>(null);
  const folded = useRef<HTMLDetailsElement>(null);
  useLayoutEffect(() => {
    first.current?.querySelector<HTMLElement>("input, select, textarea")?.focus();
  }, []);
  const control = (field: Field) => (
    <Control
      key={field.name}
      field={field}
      text={texts[field.name] ?? ""}
      setText={(text) => setTexts((all) => ({ ...all, [field.name]: text }))}
    />
  );
  // The browser cannot point at a mistake that is folded away.
  const unfold = () => folded.current?.setAttribute("open", "");
  return (
    <>
      <div ref={first} class="stack">{main.map(control)}</div>
      {more.length > 0 && (
        <details ref={folded} onInvalidCapture={unfold}>
          <summary>More settings</summary>
          <div class="field-grid">{more.map(control)}</div>
        </details>
      )}
    </>
  );
}

interface ControlProps {
  readonly field: Field;
  readonly text: string;
  setText(text: string): void;
}

function Control(props: ControlProps) {
  const { label, description, type, isRequired } = props.field;
  const id = useId();
  const isList = type === "list" || type === "words";
  const help = [description, isList && "One per line"].filter(Boolean).join(". ");
  return (
    <div class={type === "switch" ? "field switch" : "field"}>
      <label class="label" for={id}>
        {label}
        {isRequired && type !== "choice" && (
          <span class="muted small" aria-hidden="true">required</span>
        )}
      </label>
      {props.field.offersServices && <ServiceChoices {...props} />}
      <Input {...props} id={id} />
      <p id={`${id}-help`} class="muted small">{help}</p>
    </div>
  );
}

function Input({ field, text, setText, id }: ControlProps & { readonly id: string }) {
  const { type, schema, choices, isRequired } = field;
  const identity = { id, required: isRequired, "aria-describedby": `${id}-help` };
  const common = {
    ...identity,
    value: text,
    onInput: (event: { currentTarget: { value: string } }) => setText(event.currentTarget.value),
  };
  const literal = { spellcheck: false, autocapitalize: "none", autocomplete: "off" } as const;
  switch (type) {
    case "switch":
      return (
        <input
          {...identity}
          type="checkbox"
          checked={text !== ""}
          onInput={({ currentTarget }) => setText(currentTarget.checked ? "on" : "")}
        />
      );
    case "choice":
      return (
        <select {...common}>
          {!isRequired && <option value="">(default)</option>}
          {[...new Set([...choices, text])].filter(Boolean)
            .map((choice) => <option key={choice} value={choice}>{choice}</option>)}
        </select>
      );
    case "list":
    case "words":
      return <textarea {...common} {...literal} rows={Math.max(2, text.split("\n").length)} />;
    case "number": {
      const step = schema.type === "integer" ? 1 : "any";
      return (
        <input {...common} type="number" min={schema.minimum} max={schema.maximum} step={step} />
      );
    }
    default:
      return <input {...common} {...literal} type="text" />;
  }
}
