// pgBackRest labels a backup with the local time, and refuses a label that is not later than all others. The last one may come from a
// host further east, or from before the end of summer time.

/** POSIX allows no larger offset. */
const MINUTES_EAST_MAX = 24 * 60;

/** Returns a value of TZ: the local zone, or the nearest one in which the time is past every label. */
export function zoneAfter(labels: readonly string[], now: Date): string {
  const needed = labels.flatMap((label) => {
    const time = Date.parse(label.replace(/^(?:.*_)?(\d{4})(\d\d)(\d\d)-(\d\d)(\d\d)(\d\d)[FDI]$|.*/, '$1-$2-$3T$4:$5:$6Z'));
    return Number.isNaN(time) ? [] : [Math.ceil((time - now.getTime()) / 60_000)];
  });
  const east = Math.min(MINUTES_EAST_MAX, Math.max(-now.getTimezoneOffset(), ...needed));
  const minutes = Math.abs(east);
  return `LOCAL${east > 0 ? '-' : '+'}${Math.floor(minutes / 60)}:${`${minutes % 60}`.padStart(2, '0')}`;
}
