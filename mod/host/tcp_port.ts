/** The interface to TCP connections; see `ports.ts`. @module */

/** Accepts and opens TCP connections. Addresses are `HOST:PORT`. */
export interface TcpPort {
  listen(local: string, onAccept: (connection: TcpConnection) => TcpEvents): TcpListener;
  /** `onOpen` or `onClose` reports the result; write to the connection only after `onOpen`. */
  connect(remote: string, events: TcpEvents): TcpConnection;
}

/** An address on which connections are accepted. */
export interface TcpListener {
  close(): void;
}

/** The callbacks of one connection. */
export interface TcpEvents {
  onOpen?(): void;
  /** `bytes` may be a view of a larger buffer. */
  onData(bytes: Uint8Array): void;
  /** Called exactly once, when the connection has ended or could not be opened. */
  onClose(): void;
}

/** One connection. */
export interface TcpConnection {
  /** Queues bytes, which are sent in order. */
  write(bytes: Uint8Array): void;
  /** Number of queued bytes that have not yet been passed to the kernel; used for back-pressure. */
  queued(): number;
  close(): void;
}
