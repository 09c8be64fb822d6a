/** The frame around the screens: navigation, the state of the connection, and the dialog. @module */
import { useEffect, useErrorBoundary, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { SessionDocument } from "../../server/session_document.ts";
import { useClocked } from "../api/clock.ts";
import { type LiveStatus, useLiveStatus } from "../api/live_status.ts";
import { problemOf } from "../api/request.ts";
import { TaskDialog } from "../changes/dialog.tsx";
import type { Task } from "../changes/task.ts";
import { ReplacementScreen } from "../cluster/replacement_screen.tsx";
import { ClusterScreen } from "../cluster/screen.tsx";
import { HistoryScreen } from "../history/screen.tsx";
import { IncidentsScreen } from "../incidents/screen.tsx";
import { NoCluster } from "../services/empty.tsx";
import { Overview } from "../services/overview.tsx";
import { ServiceScreen } from "../services/service_screen.tsx";
import { Loading, ProblemNotice } from "../ui/notice.tsx";
import { ConnectionBanner, ConnectionState } from "./connection.tsx";
import { ConsoleContext, isCutOff, useConsole } from "./context.ts";
import { hrefOf, useRoute } from "./route.ts";

const SCREENS = {
  services: "Services",
  cluster: "Cluster",
  incidents: "Incidents",
  history: "History",
};

interface ShellProps {
  readonly session: SessionDocument;
  logOut(): void;
}

export function Shell({ session, logOut }: ShellProps) {
  const live = useLiveStatus();
  const [given = "", ...rest] = useRoute();
  const screen = Object.hasOwn(SCREENS, given) ? given : "services";
  const [task, setTask] = useState<Task | null>(null);
  const status = live.last?.status ?? null;
  const known = status === null ? null : {
    status,
    isLive: live.isLive,
    mayChange: session.role === "change",
    begin: setTask,
  };
  const isOwnScreen = screen === "services" || rest[0] === "replace";
  const place = isOwnScreen ? `${screen}/${rest[0] ?? ""}` : screen;
  const main = useFocusOn(place);
  useTitle(live);
  const isDoubtful = status !== null && (!live.isLive || isCutOff(status));
  return (
    <ConsoleContext.Provider value={known}>
      <header class="top">
        <Masthead session={session} logOut={logOut} live={live} screen={screen} />
        <ConnectionBanner live={live} />
      </header>
      <main ref={main} tabindex={-1} class={isDoubtful ? "screen doubtful" : "screen"}>
        {status === null
          ? <Loading />
          // Incidents, samples and streams belong to the node that answers, which can change.
          : <Screen key={`${place} ${status.node?.boot}`} screen={screen} rest={rest} />}
      </main>
      {task !== null && <TaskDialog task={task} close={() => setTask(null)} />}
    </ConsoleContext.Provider>
  );
}

function Masthead(props: ShellProps & { readonly live: LiveStatus; readonly screen: string }) {
  const { session, logOut, live, screen } = props;
  const cluster = live.last?.status.cluster;
  return (
    <div class="masthead">
      <p class="brand">
        <img src="/icon.svg" alt="" width="26" height="26" />
        <span>{cluster?.name ?? "pentad"}</span>
      </p>
      <nav aria-label="Screens">
        {cluster !== null &&
          Object.entries(SCREENS).map(([name, label]) => (
            <a key={name} href={hrefOf(name)} aria-current={name === screen ? "page" : undefined}>
              {label}
            </a>
          ))}
      </nav>
      <ConnectionState live={live} />
      <p class="account">
        <span>
          {[session.name, session.role === "view" && "view only"].filter(Boolean).join(", ")}
        </span>
        {session.name !== null && <button type="button" onClick={logOut}>Log out</button>}
      </p>
    </div>
  );
}

function Screen({ screen, rest }: { readonly screen: string; readonly rest: readonly string[] }) {
  const { status } = useConsole();
  // Without this, an error would freeze the whole page, and with it the word "Live".
  const [error] = useErrorBoundary();
  const [first = "", second = ""] = rest;
  if (error !== undefined) return <ProblemNotice problem={problemOf(error)} />;
  if (status.cluster === null) return <NoCluster />;
  if (screen === "cluster" && first === "replace") return <ReplacementScreen name={second} />;
  if (screen === "cluster") return <ClusterScreen selected={{ kind: first, name: second }} />;
  if (screen === "incidents") return <IncidentsScreen selected={first} />;
  if (screen === "history") return <HistoryScreen selected={first} />;
  return first === "" ? <Overview /> : <ServiceScreen id={first} />;
}

/** A new screen gets the focus, as a new document would, unless it has given it to a selection. */
function useFocusOn(place: string) {
  const element = useRef<HTMLElement>(null);
  const previous = useRef(place);
  useLayoutEffect(() => {
    if (previous.current === place) return;
    previous.current = place;
    if (element.current?.querySelector(":focus")) return;
    element.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [place]);
  return element;
}

/** A hidden tab does not poll, so its title says nothing about the cluster's state. */
function useTitle({ last, isLive }: LiveStatus): void {
  const isHidden = useClocked(() => document.hidden);
  const headline = last?.status.situations?.[0]?.facts[0] ?? last?.status.protection?.summary;
  const state = isHidden ? "" : isLive ? headline : "Not live";
  const title = [state, last?.status.cluster?.name, "pentad"].filter(Boolean).join(" · ");
  useEffect(() => void (document.title = title), [title]);
}
