/**
 * Reads the event log of a server's management board, which records the host's power, temperature
 * and button events. Pure; never throws.
 *
 * IPMI 2.0, "Get SEL Entry command" (31.5), "Get SEL Time command" (31.10), "SEL Event Records"
 * (32.1) and "Sensor Type Codes" (table 42-3). Numbers are little-endian.
 *
 * @module
 */

/** A request to the management board; the response begins with the completion code. */
export interface IpmiRequest {
  /** Network function: the group that the command belongs to. */
  readonly netfn: number;
  readonly command: number;
  readonly data: Uint8Array<ArrayBuffer>;
}

const STORAGE = 0x0a;
const GET_SEL_ENTRY = 0x43;
const GET_SEL_TIME = 0x48;
const WHOLE_RECORD = 0xff;
const RECORD_BYTES = 16;
/** Record ids with a special meaning in requests; `LAST_RECORD` also marks the end of the log. */
const [FIRST_RECORD, LAST_RECORD] = [0x0000, 0xffff];
/** The record type for system events; other record types contain vendor-specific data. */
const SYSTEM_EVENT = 0x02;
/**
 * IPMI event type codes: an event whose meaning depends on the sensor type, and a reading that
 * crossed a threshold.
 */
const [SENSOR_SPECIFIC, THRESHOLD] = [0x6f, 0x01];
/** The bit in a record's event type that is set if the event reports the end of a condition. */
const DEASSERTED = 0x80;
/**
 * Timestamps below this value count from the management board's startup, because its clock had not
 * been set yet.
 */
const CLOCK_SET = 0x20000000;

/** The cause of a host outage, according to the IPMI event log. */
export type BoardEvent =
  | "overheated"
  | "watchdog"
  | "no-power"
  | "power-button"
  | "reset-button"
  | "switched-off";

/** The events that can explain why a host went down, by sensor type and offset. */
const SPECIFIC: Readonly<Record<number, Readonly<Record<number, BoardEvent>>>> = {
  // Sensor type "Processor".
  0x07: { 0x1: "overheated" },
  // Sensor type "Power Supply". A host with a redundant supply might survive this event.
  0x08: { 0x3: "no-power" },
  // Sensor type "Power Unit".
  0x09: { 0x0: "switched-off", 0x1: "switched-off", 0x4: "no-power" },
  // Legacy sensor type "Watchdog 1": BIOS reset, OS reset, shutdown, power down, power cycle.
  0x11: { 0x0: "watchdog", 0x1: "watchdog", 0x2: "watchdog", 0x3: "watchdog", 0x4: "watchdog" },
  0x14: { 0x0: "power-button", 0x2: "reset-button" },
  // Sensor type "Watchdog 2": reset, power down, power cycle.
  0x23: { 0x1: "watchdog", 0x2: "watchdog", 0x3: "watchdog" },
};
const TEMPERATURE = 0x01;
/**
 * The threshold event "upper non-recoverable, going high". When a temperature sensor reports it,
 * the management board switches the host off.
 */
const TOO_HOT = 0x0b;

/** One record in the event log. */
export interface LogRecord {
  readonly id: number;
  /** Id of the record after this one; {@link LAST_RECORD} if this is the last one. */
  readonly next: number;
  /** When the event was recorded, in seconds by the board's clock. */
  readonly seconds: number;
  /** The cause of a host outage that the record reports; null if it reports none. */
  readonly event: BoardEvent | null;
}

/** Builds the request for the record with this id. */
export function getRecord(id: number): IpmiRequest {
  // The reservation ID is zero, because IPMI requires none for reading a whole record.
  const data = new Uint8Array([0, 0, id & 0xff, id >> 8, 0, WHOLE_RECORD]);
  return { netfn: STORAGE, command: GET_SEL_ENTRY, data };
}

/** Decodes the response to {@link getRecord}; null if there is no such record. */
export function decodeRecord(answer: Uint8Array): LogRecord | null {
  const [completion] = answer;
  if (completion !== 0 || answer.length < 3 + RECORD_BYTES) return null;
  const view = new DataView(answer.buffer, answer.byteOffset);
  const record = answer.subarray(3);
  return {
    ...{ id: view.getUint16(3, true), next: view.getUint16(1, true) },
    ...{ seconds: view.getUint32(6, true), event: eventIn(record) },
  };
}

function eventIn(record: Uint8Array): BoardEvent | null {
  const [type, sensor = 0, how = 0, what = 0] = [record[2], record[10], record[12], record[13]];
  if (type !== SYSTEM_EVENT || (how & DEASSERTED) !== 0) return null;
  const offset = what & 0x0f;
  if (how === THRESHOLD) return sensor === TEMPERATURE && offset === TOO_HOT ? "overheated" : null;
  return how === SENSOR_SPECIFIC ? SPECIFIC[sensor]?.[offset] ?? null : null;
}

/** Maximum number of records that are read: some boards log the same fault every second. */
const RECORDS_MAX = 200;

/** The events added to the IPMI event log since it was last read. */
export interface LogNews {
  /** Id of the newest record; null if the log is empty. */
  readonly last: number | null;
  readonly events: readonly {
    readonly event: BoardEvent;
    /** Age of the event; null if the board's clock was not set. */
    readonly ageSeconds: number | null;
  }[];
}

/**
 * Returns the events that were logged after the record `since`. If `since` is null, only the id of
 * the newest record is returned. `ask` sends a request, and returns null if there is no response.
 * The result is null if the log cannot be read.
 */
export function readNews(
  ask: (request: IpmiRequest) => Uint8Array | null,
  since: number | null,
): LogNews | null {
  const get = (id: number) => {
    const answer = ask(getRecord(id));
    return answer === null ? undefined : decodeRecord(answer);
  };
  const newest = get(LAST_RECORD);
  if (newest === undefined) return null;
  if (newest === null || since === null) return { last: newest?.id ?? null, events: [] };
  // FIRST_RECORD means that the log was empty when it was last read, so no record is known yet.
  const known = since === FIRST_RECORD ? null : get(since);
  const now = timeIn(ask({ netfn: STORAGE, command: GET_SEL_TIME, data: new Uint8Array(0) }));
  const events: { event: BoardEvent; ageSeconds: number | null }[] = [];
  // If the log has been cleared, every record is new.
  let id = known ? known.next : FIRST_RECORD;
  for (let count = 0; id !== LAST_RECORD && count < RECORDS_MAX; count++) {
    const record = get(id);
    if (!record) break;
    const { event, seconds } = record;
    const isTimed = now !== null && seconds >= CLOCK_SET;
    if (event !== null) events.push({ event, ageSeconds: isTimed ? now - seconds : null });
    id = record.next;
  }
  return { last: newest.id, events };
}

function timeIn(answer: Uint8Array | null): number | null {
  if (answer === null || answer[0] !== 0 || answer.length < 5) return null;
  return new DataView(answer.buffer, answer.byteOffset).getUint32(1, true);
}
