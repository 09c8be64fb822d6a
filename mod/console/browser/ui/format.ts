/** Times, durations and sizes as the page writes them. @module */

/** `2026-12-30 02:48:47` in the browser's time zone. */
export function dateText(ms: number): string {
  return new Date(ms).toLocaleString("sv-SE");
}

export function timeText(ms: number): string {
  return new Date(ms).toLocaleTimeString("sv-SE");
}

/** The name of the browser's time zone, such as `GMT+1`. */
export function zoneText(): string {
  const parts = new Intl.DateTimeFormat("en", { timeZoneName: "short" }).formatToParts();
  return parts.find(({ type }) => type === "timeZoneName")?.value ?? "";
}

/** A duration in its one or two largest units. */
export function durationText(seconds: number): string {
  const whole = Math.max(0, Math.floor(seconds));
  const [minutes, hours] = [Math.floor(whole / 60), Math.floor(whole / 3600)];
  if (whole < 120) return `${whole} s`;
  if (hours < 1) return `${minutes} min`;
  return hours < 48 ? `${hours} h ${minutes % 60} min` : `${Math.floor(hours / 24)} days`;
}

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
