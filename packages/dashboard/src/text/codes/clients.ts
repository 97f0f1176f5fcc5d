// The Chinese texts about how a service treats its clients.
export const CLIENTS = {
  'clients.errors-mostly': '自持续记录 {error} 以来，成功次数下降',
  'clients.errors-only': '不再有成功记录，并持续记录 {error}',
  'clients.failed-lately': '最近 {total} 个请求中有 {count} 个失败，多数状态码为 {status}，最后一次在 {age} 前',
  'clients.given-up': '被客户端放弃',
  'clients.path-fails': '其中一个路径的请求{outcome}',
  'clients.refused': '持续记录连接数已耗尽',
  'clients.requests-fail': '请求{outcome}',
  'clients.some-requests-fail': '约 {percent} % 的请求{outcome}',
  'clients.stalled-call': '定期输出已停止，对 {address} 的调用没有得到应答',
  'clients.stalled-input': '定期输出已停止，且不读取 {address} 发来的数据',
  'clients.stalled-lock': '定期输出已停止，正在等待文件锁',
  'clients.status': '失败，状态码为 {status}',
  'clients.none-served-since': '此后没有任何客户端得到服务',
  'component.serving': '正在提供服务',
  'instance.fails-clients': '{reason}',
} as const;
