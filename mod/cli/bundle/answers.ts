/** The daemon responses that are included in a support bundle. @module */

/**
 * Maximum number of transactions that a bundle includes. Their authors, times, reasons and paths
 * are included, but never file contents.
 */
const HISTORY_MAX = 1000;

/**
 * Requests whose answers become parts of the bundle. None of these answers includes the contents of
 * any file in the tree. `/v1/join/tickets` is omitted on purpose.
 */
export const ANSWERS: readonly (readonly [string, string])[] = [
  ["status.json", "/v1/status"],
  ["describe.json", "/v1/join/describe"],
  ["heartbeat.json", "/v1/heartbeat"],
  ["timing.json", "/v1/heartbeat/timing"],
  ["members.json", "/v1/config-members"],
  ["ha.json", "/v1/ha"],
  ["storage.json", "/v1/storage"],
  ["history.json", `/v1/history?limit=${HISTORY_MAX}`],
  ["past-events.json", "/v1/past-events?limit=5000"],
  ["events.txt", "/v1/events?follow=false&routine=true"],
];
