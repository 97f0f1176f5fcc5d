// The texts about the jobs of systemd's timers.
export const TIMERS = {
  'job.failed': 'its last run has failed: {exit}',
  'job.hangs': 'it has been running for {age}, and its longest run so far took {longest}',
  'job.hangs-without-past': 'it has been running for {age}',
  'job.queued': 'its start has been waiting for other units for {age}',
  'job.runs': 'its timer has started it',
  'job.stays-active': '{timer} cannot start it again, because RemainAfterExit= keeps it active',
  'job.timer-elapsed': '{timer} has no next run',
  'job.timer-failed': '{timer} has failed',
  'job.timer-inactive': '{timer} is enabled, but not active',
  'job.waits': 'it waits for its timer',
} as const;
