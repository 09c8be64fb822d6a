/** Offers the host's running services for a text field. Anything else can still be typed. @module */
import type { HostServices } from "../api/documents.ts";
import { get } from "../api/request.ts";
import { useAnswer } from "../api/use_answer.ts";
import { useConsole } from "../shell/context.ts";

interface ServiceChoicesProps {
  readonly text: string;
  setText(text: string): void;
}

export function ServiceChoices({ text, setText }: ServiceChoicesProps) {
  const { resources } = useConsole().status;
  const { services = [] } = useAnswer<HostServices>(get("/v1/host-services")).answer ?? {};
  const free = services.filter(({ name }) => resources.every(({ id }) => id !== `systemd:${name}`));
  if (free.length === 0) return null;
  return (
    <select
      aria-label="Running services"
      value={free.some(({ name }) => name === text) ? text : ""}
      onInput={({ currentTarget }) => setText(currentTarget.value)}
    >
      <option value="">Choose a running service, or type below</option>
      {free.map(({ name, description }) => (
        <option key={name} value={name}>{name}: {description}</option>
      ))}
    </select>
  );
}
