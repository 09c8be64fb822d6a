/** Shows the console while there is a session, and otherwise the way to one. @module */
import { useEffect, useState } from "preact/hooks";
import type { SessionDocument } from "../../server/session_document.ts";
import { send, sessionEvents, setToken } from "../api/client.ts";
import { get, type Problem } from "../api/request.ts";
import { useAnswer } from "../api/use_answer.ts";
import { ProblemNotice } from "../ui/notice.tsx";
import { Entrance, LinkRequired, Login } from "./login.tsx";
import { Shell } from "./shell.tsx";

/** The fragment of the link that `pentad page` prints. */
const LINK_TOKEN = /^#([0-9a-f]{32})$/;
const LOGOUT_MS = 3000;

export function App() {
  /** Counts the tokens, so that nothing of one session is left in the next. */
  const [turn, setTurn] = useState(() => Number(takeLinkToken()));
  const [hasEnded, setEnded] = useState(false);
  const next = (isUnasked: boolean) => {
    setEnded(isUnasked);
    setTurn((count) => count + 1);
  };
  useEffect(() => {
    const takeLink = () => takeLinkToken() && next(false);
    addEventListener("hashchange", takeLink);
    return () => removeEventListener("hashchange", takeLink);
  }, []);
  return <Session key={turn} hasEnded={hasEnded} next={next} />;
}

interface SessionProps {
  /** True if the server has ended the previous session. */
  readonly hasEnded: boolean;
  next(isUnasked: boolean): void;
}

function Session({ hasEnded, next }: SessionProps) {
  const { answer: session, problem } = useAnswer<SessionDocument>(get("/session"));
  useEffect(() => {
    if (session === null) return undefined;
    const end = () => next(true);
    sessionEvents.addEventListener("end", end);
    return () => sessionEvents.removeEventListener("end", end);
  }, [session]);
  const logOut = async () => {
    await send({ method: "DELETE", path: "/session" }, { limitMs: LOGOUT_MS }).catch(() => {});
    setToken(null);
    next(false);
  };
  if (session !== null) return <Shell session={session} logOut={logOut} />;
  if (problem?.code === "console.login-required") {
    return <Login hasEnded={hasEnded} done={() => next(false)} />;
  }
  return problem === null ? null : <NoSession problem={problem} />;
}

function NoSession({ problem }: { readonly problem: Problem }) {
  if (problem.code === "console.link-required") return <LinkRequired />;
  return (
    <Entrance title="Connecting">
      <ProblemNotice problem={problem} />
    </Entrance>
  );
}

/** Moves the token from the address bar, where it would be seen and bookmarked, into the session. */
function takeLinkToken(): boolean {
  const [, token] = LINK_TOKEN.exec(location.hash) ?? [];
  if (token === undefined) return false;
  setToken(token);
  history.replaceState(null, "", location.pathname);
  return true;
}
