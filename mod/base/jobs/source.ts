/** A job is known by its source: the name of a timer, or the path of one of cron's files. Pure. @module */

const KINDS = [
  ["timer", /^\w[\w.:@-]{0,90}(?<!@)\.timer$/],
  // cron and run-parts skip all other names.
  ["table", /^\/etc\/cron\.d\/\w[\w-]{0,90}$/],
  ["script", /^\/etc\/cron\.(hourly|daily|weekly|monthly|yearly)\/\w[\w-]{0,90}$/],
] as const;

export const JOBS_MAX = 32;
/** A planned move waits this long for running jobs, unless the request has its own limit. */
export const JOB_WAIT_S = 3600;

/** Returns null for anything that cannot follow a service. */
export function classifySource(source: string): (typeof KINDS)[number][0] | null {
  return KINDS.find(([, pattern]) => pattern.test(source))?.[0] ?? null;
}

/** Returns true if a job's fault says that its file or unit no longer exists. */
export function isSourceGone(fault: string | null | undefined): boolean {
  return / (is missing or empty|\(not-found\))$/.test(fault ?? "");
}

/** Unique in the cluster. */
export function nameJob(source: string): string {
  return source.slice(source.lastIndexOf("/") + 1);
}

/** Returns the job's name as it appears in the IDs and units of its runs. */
export function nameRunPrefix(source: string): string {
  return nameJob(source).replace(/\W/g, "-").replace(/^_/, "0").slice(0, 48);
}

/** Returns true if both are scripts of one directory, and run-parts takes `first` first. */
export function runsBefore(first: string, second: string): boolean {
  return classifySource(first) === "script" && first < second &&
    first.split("/")[2] === second.split("/")[2];
}

/** Says how to make a job follow a service. A crontab also has the host's own jobs, so it never does. */
export function adviseFollowing(source: string, service: string): string {
  const command = `run pentad protect ${service} --job`;
  if (classifySource(source) !== null) return `${command} ${source}`;
  if (!/crontab|^\/var\/spool\/cron\//.test(source)) {
    return "name a timer, such as certbot.timer, or a file without a dot in /etc/cron.d or /etc/cron.daily";
  }
  const file = `/etc/cron.d/${service}`;
  return `move its lines to ${file}, with the user's name before each command, and ${command} ${file}`;
}
