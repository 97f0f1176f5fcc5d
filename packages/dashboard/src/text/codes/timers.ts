// The Chinese texts about the jobs of systemd's timers.
export const TIMERS = {
  'job.failed': '上一次运行失败：{exit}',
  'job.hangs': '它已运行 {age}，而此前最长的一次运行用时 {longest}',
  'job.hangs-without-past': '它已运行 {age}',
  'job.queued': '它的启动已等待其他单元 {age}',
  'job.runs': '定时器已启动它',
  'job.stays-active': 'RemainAfterExit= 使它保持活动状态，因此 {timer} 无法再次启动它',
  'job.timer-elapsed': '{timer} 没有下一次运行',
  'job.timer-failed': '{timer} 已失败',
  'job.timer-inactive': '{timer} 已启用，但未处于活动状态',
  'job.waits': '它在等待定时器',
} as const;
