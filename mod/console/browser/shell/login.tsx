/** The screens before a session. They say nothing about the cluster. @module */
import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { SessionDocument } from "../../server/session_document.ts";
import { send, setToken } from "../api/client.ts";
import { type Problem, problemOf } from "../api/request.ts";
import { Notice, ProblemNotice } from "../ui/notice.tsx";

export function Entrance(props: { readonly title: string; readonly children: ComponentChildren }) {
  useEffect(() => void (document.title = `${props.title} · pentad`), [props.title]);
  return (
    <main class="entrance">
      <p class="brand">
        <img src="/icon.svg" alt="" width="36" height="36" />pentad
      </p>
      <div class="card card-body stack">
        <h1>{props.title}</h1>
        {props.children}
      </div>
    </main>
  );
}

export function Login({ hasEnded, done }: { readonly hasEnded: boolean; done(): void }) {
  const [problem, setProblem] = useState<Problem | null>(null);
  const [isBusy, setBusy] = useState(false);
  const first = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => first.current?.focus(), []);
  const logIn = async (form: HTMLFormElement) => {
    setBusy(true);
    setProblem(null);
    try {
      const body = Object.fromEntries(new FormData(form));
      const { token } = await send<SessionDocument>({ method: "POST", path: "/session", body });
      setToken(token ?? null);
      done();
    } catch (error) {
      setProblem(problemOf(error));
      setBusy(false);
    }
  };
  return (
    <Entrance title="Log in">
      {problem !== null && <ProblemNotice problem={problem} />}
      {problem === null && hasEnded && <Notice tone="note" title="Your session has ended" />}
      <form
        class="stack"
        onSubmit={(event) => {
          event.preventDefault();
          if (!isBusy) void logIn(event.currentTarget);
        }}
      >
        <label class="field">
          <span class="label">Name</span>
          <input ref={first} name="name" autocomplete="username" autocapitalize="none" required />
        </label>
        <label class="field">
          <span class="label">Password</span>
          <input name="password" type="password" autocomplete="current-password" required />
        </label>
        <button type="submit" class="button primary" aria-disabled={isBusy}>Log in</button>
      </form>
      <p class="muted small">
        To create a login, run <code>pentad console login add NAME</code> on a node.
      </p>
    </Entrance>
  );
}

export function LinkRequired() {
  return (
    <Entrance title="This page needs its link">
      <p>
        Open the whole link that <code>pentad page</code>{" "}
        has printed. Each start of that command prints a new one.
      </p>
    </Entrance>
  );
}
