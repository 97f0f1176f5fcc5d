// The Chinese texts of the base facts of a failure.

export const FACTS = {
  'fact.at-frames': '{quote}，位于 {frames}',
  'fact.at-start': '启动时',
  'fact.awaits-lock': '它在等待 {path} 上的锁，该锁由 {holder} 持有',
  'fact.before-exit': '退出之前',
  'fact.blocking-session':
    '{database} 的会话 {session}（{client}）持有锁，处于 {state} 状态已有 {duration}（被阻塞的会话：{count}）',
  'fact.blocking-session.likely':
    '{database} 中只有会话 {session}（{client}）有未结束的事务，它处于 {state} 状态至少已有 {duration}（被阻塞的会话：{count}）',
  'fact.for-requests': '{quote}，请求为 {requests}',
  'fact.logged': '{quote}（{about}）',
  'fact.new': '{span} 内 {count} 次，健康时从未出现',
  'fact.new-line': '新出现的日志行，至今 {count} 次',
  'fact.older-line': '取自日志末尾',
  'fact.once': '一次',
  'fact.probe-fails': '{took} 后失败',
  'fact.probe-finds': '探针在 {took} 内得到应答，并发现了问题',
  'fact.probe-passes': '通过，用时 {took}',
  'fact.probe-silent': '{took} 内没有应答',
  'fact.probe-slow': '通过，但用时 {took}，平时为 {usual}',
  'fact.probe-status': '{took} 后返回状态码 {status}',
  'fact.rare': '{span} 内 {count} 次，此前很少出现',
  'fact.revision': '修订 {revision} 部署 {components}',
  'fact.rollback': '修订 {revision} 回滚 {components}',
  'fact.seen': '{fact}，最后一次见于 {age} 前',
  'fact.unblamed': '{age} 前{change}（未发现与之有关联）',
  'fact.unchecked': '检查没有完成，未检查{parts}',
  'fact.unexamined': '检查没有完成，未得到任何结果',
  'fact.unquoted': '一个新错误，其文本已省略',
  'fact.with-quote': '{about}：{quote}',
} as const;
