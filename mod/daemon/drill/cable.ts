/**
 * Cuts this node off from the other nodes, as if its cables were pulled: nothing more leaves or
 * arrives, and no connection is closed. Everything else on the host keeps running.
 *
 * A witness on another machine, in a folder or in a bucket is also unreachable, because it uses the
 * same network. A shared disk stays reachable: it usually has a network of its own.
 *
 * @module
 */
import type {
  ClockPort,
  Disk,
  DiskFailure,
  DiskPort,
  Ports,
  TcpConnection,
  TcpEvents,
  TcpPort,
  UdpPort,
} from "../../host/ports.ts";

const CUT: DiskFailure = { failure: "io", detail: "A drill has cut this node off" };

/**
 * A connection that goes silent when the simulated cable is cut, and is closed when the cable is
 * restored.
 */
interface Line {
  isMute: boolean;
  end(): void;
}

/** Carries all traffic between this node and the others. */
export class NodeCable {
  #isCut = false;
  readonly #lines = new Set<Line>();

  /** True if a drill is currently blocking all traffic to and from the other nodes. */
  get isCut(): boolean {
    return this.#isCut;
  }

  cut(): void {
    this.#isCut = true;
    for (const line of this.#lines) line.isMute = true;
  }

  /**
   * Restores all traffic. Connections from before the cut have lost bytes, so they are closed,
   * and the nodes reconnect.
   */
  mend(): void {
    this.#isCut = false;
    for (const line of [...this.#lines]) if (line.isMute) line.end();
  }

  /** Wraps the node's network and disk interfaces, so that a drill can block their traffic. */
  around<T extends Pick<Ports, "clock" | "udp" | "tcp" | "disk">>(ports: T): T {
    const { clock } = ports;
    const [udp, tcp] = [this.#udp(ports.udp), this.#tcp(ports.tcp, clock)];
    return { ...ports, udp, tcp, disk: this.#witness(ports.disk, clock) };
  }

  #udp(port: UdpPort): UdpPort {
    return {
      open: (local, onPacket) => {
        const socket = port.open(local, (from, bytes) => {
          if (!this.#isCut) onPacket(from, bytes);
        });
        return {
          send: (to, bytes) => {
            if (!this.#isCut) socket.send(to, bytes);
          },
          close: () => socket.close(),
        };
      },
    };
  }

  #tcp(port: TcpPort, clock: ClockPort): TcpPort {
    return {
      listen: (local, onAccept) =>
        port.listen(local, (connection) => {
          const line = this.#line(() => connection.close());
          return this.#heard(line, onAccept(spoken(line, connection)));
        }),
      connect: (remote, events) => {
        if (this.#isCut) return this.#unanswered(events, clock);
        const line = this.#line(() => connection.close());
        const connection = port.connect(remote, this.#heard(line, events));
        return spoken(line, connection);
      },
    };
  }

  #line(end: () => void): Line {
    const line = { isMute: this.#isCut, end };
    this.#lines.add(line);
    return line;
  }

  #heard(line: Line, events: TcpEvents): TcpEvents {
    return {
      onOpen: () => {
        if (!line.isMute) events.onOpen?.();
      },
      onData: (bytes) => {
        if (!line.isMute) events.onData(bytes);
      },
      onClose: () => {
        this.#lines.delete(line);
        events.onClose();
      },
    };
  }

  /**
   * A connection attempt that gets no response until the cable is restored or the caller gives up.
   */
  #unanswered(events: TcpEvents, clock: ClockPort): TcpConnection {
    const line = this.#line(() => {
      if (this.#lines.delete(line)) soon(clock, () => events.onClose());
    });
    return { write: () => {}, queued: () => 0, close: () => line.end() };
  }

  #witness(port: DiskPort, clock: ClockPort): DiskPort {
    return {
      open: (path, done, how) =>
        port.open(path, (result) => {
          if ("failure" in result || result.kind !== "witness") return done(result);
          if (!this.#isCut) return done(this.#cabled(result, clock));
          result.close();
          done(CUT);
        }, how),
    };
  }

  /** Wraps a witness so that every call fails while the cable is cut. */
  #cabled(witness: Disk, clock: ClockPort): Disk {
    return new Proxy(witness, {
      get: (target, name) => {
        const value: unknown = Reflect.get(target, name, target);
        if (typeof value !== "function") return value;
        return (...args: unknown[]) => {
          // Every method except `close` takes a result callback as its last argument.
          const done = args.at(-1);
          if (!this.#isCut || typeof done !== "function") return value.apply(target, args);
          soon(clock, () => done(CUT));
        };
      },
    });
  }
}

/**
 * Runs `work` asynchronously, because a network or disk operation must never invoke its callback
 * before it has returned.
 */
function soon(clock: ClockPort, work: () => void): void {
  clock.timer(work).set(clock.now());
}

function spoken(line: Line, connection: TcpConnection): TcpConnection {
  return {
    write: (bytes) => {
      if (!line.isMute) connection.write(bytes);
    },
    queued: () => connection.queued(),
    close: () => connection.close(),
  };
}
