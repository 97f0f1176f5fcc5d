// The Chinese texts of the refusals of an agent.
export const REFUSALS = {
  'command.forbidden': '“{command}”不对调用方“{caller}”开放，仅限 {callers}',
  'command.forwarded': '主机 {host}：{reason}',
  'command.host-exists': '集群中已有位于 {address} 的主机 {host}',
  'command.host-in-fleet': '主机 {host} 仍在集群中',
  'command.no-end-time': '维护需要结束时间',
  'command.no-remote-commands': '此代理启动时未设置  fleet.remoteCommands: true',
  'command.refused': '{reason}',
  'command.remote-member': '{subject} 是存储的成员，只能由它所在的主机停止',
  'command.removes-itself': '主机不能移除自己',
  'command.still-starting': '代理仍在启动，请重试',
  'command.too-many-operations': '已有 {count} 项操作在运行，请稍后重试',
  'command.unknown': '未知命令，或参数有误',
  'command.unknown-component': '这里没有组件“{name}”；现有 {known}',
} as const;
