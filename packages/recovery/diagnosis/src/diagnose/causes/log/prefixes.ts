// Removes what a logger or a proxy has put around a message. It serves only to show a line: no cause rests on its result.

/**
 * A date and a time at the start of a line, as most loggers write them. Brackets end the stamp. Without them the name of a zone
 * could be a level or the first word, so it counts only if it is UTC or GMT, or stands before PostgreSQL's process id.
 */
const TIMESTAMP =
  /^\[?(?:\d{4}[-/]\d\d[-/]\d\d[ T]|\d\d[-/]\w{3}[-/]\d{4}[ :]|(?:\w{3} )?\w{3} [ \d]\d )[ \d]\d:\d\d:\d\d[\d.,:+Z-]*(?: [\w/+:-]{1,32}\]|\]| (?:UTC|GMT|[+-]\d\d:?\d\d|[A-Z]{2,3}T(?= \[\d+\]))(?= ))? +/;
/** The process id of PostgreSQL and gunicorn, and the thread of MariaDB. */
const PROCESS = /^\[\d+\]:? +|^\d+ (?=\[(?:ERROR|Warning|Note)\])/;
/** Redis writes its process id and role before the time, and a sign for the level after it. */
const OF_REDIS = /^\d+:[MSCX] \d\d \w{3} \d{4} \d\d:\d\d:\d\d\.\d{3} [.*#-] /;
/** nginx numbers the process, the thread and the connection, and names a server even if that has no name. */
const OF_NGINX = /(?<=^\[\w{4,6}\] )\d+#\d+: (?:\*\d+ )?|, server: (?=,|$)/g;
const OF_APACHE = /\[pid \d+(?::tid \d+)?\] /;
/** nginx and Apache quote what a FastCGI application has written to its standard error. */
const RELAY_START = /^.{0,200}?(?:FastCGI sent in stderr: "|AH01071: Got error ')(?:PHP message: )?/;
const RELAY_END = /" while reading .*$|(?:\\n)?'(?:, referer: .*)?$/;

/** A level, and what stands around it: a time in any form, a thread, a user, a subsystem, or the name of a daemon. */
const UP_TO_LEVEL =
  /^(?:[\w\s:.,@/[\]+-]{0,80}?(?:\[(?:ERROR|Warning|error|warn|crit|alert|emerg)\]|\b(?:ERROR|FATAL|PANIC|CRITICAL|WARNING):)|[Ee]rror:) +(?:\[[\w-]{1,20}\] ){0,2}(?:[\w/]{1,40}d: )?/;

export const withoutTimestamp = (line: string): string => line.replace(TIMESTAMP, '');

/** Returns the words of the program that has failed, with their level. */
export function messageIn(line: string): string {
  if (RELAY_START.test(line)) return line.replace(RELAY_START, '').replace(RELAY_END, '');
  return withoutTimestamp(line).replace(PROCESS, '').replace(OF_REDIS, '').replace(OF_NGINX, '').replace(OF_APACHE, '');
}

/** Returns those words without their level too. */
export const bareMessageIn = (line: string): string => messageIn(line).replace(UP_TO_LEVEL, '');
