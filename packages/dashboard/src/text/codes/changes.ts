// The warnings and the refusals in the plan of a change.
export const CHANGES = {
  'change.machine': '{reason}',
  'change.links-differ': '{name} 的 cwd 指向 {places}',
  'change.link': '{host} 上的 {path}',
  'change.split-release':
    '{difference}；请让每台主机上的链接指向同一个发布版本，或在某台主机上用不带 --fleet 的  reknit apply  只更改该主机',
  'change.file-lacks': '文件中没有 {names}，它们会被停止并移除；请应用正确的文件，或加上  --confirm {confirm}',
  'change.revision-lacks':
    '修订版本 {revision} 中没有 {names}，它们会被停止并移除；请从  reknit history  中另选一个，或加上  --confirm {confirm}',
  'change.repairs-unasked': '{name} 将失去  mode: {mode} ，此后它的修复不再需要批准',
  'change.job-becomes-service': '{name} 将失去  schedule: ，因此会立即启动并作为服务运行；若要让它不再运行，请删除整个组件',
  'change.service-becomes-job':
    '{name} 将获得  schedule: ，因此会立即停止，此后只在预定时间运行；若要定时重启它，请另设一个定时任务，写上  command: reknit restart {name}',
  'change.ends-runs': '{name} 不会再运行，正在进行的运行将被停止',
  'change.job-failed': '任务 {job} 已失败，但 {name} 仍会启动；参见  reknit why {job}',
  'change.dependency-down': '{names} 可能失败，因为 {name} 不可用；参见  reknit why {name}',
  'change.dependency-stopped': '{names} 可能失败，因为 {name} 已停止；请用  reknit start {name}  启动它',
  'change.outage-by-move': '{name} 在迁移期间可能无法提供服务；请先同时列出新旧主机，再使用  reknit host drain',
  'change.outage-by-stop': '由于 {stopped} 已停止，{name} 在这次重启期间无法提供服务',
  'change.no-probe': '{name} 没有探测，从不监听端口的版本也会通过；请加上  {probe}',
  'change.earlier-job': '这会在 {release} 中再次运行 {name} 的较早版本，而较新的版本已经开始运行，可能已更改数据',
  'change.switchover-first': '{subject} 是主库，因此会先进行切换，这会断开它现有的连接',
  'change.unsaved-writes':
    '{subject} 持有任何实例都无法保存的写入，因为 {reason}；请解决后重试，或用  kill -9 {pid}  放弃这些写入',
  'change.restart-in-place': '{subject} 将不经切换直接重启，以保留 {kept}；期间写入会暂停',
  'change.unreplicated': '{name} 的下一个主库不会有 {lost}',
  'change.not-running': '声明没有变化，但 {subject} 没有在运行',
  'change.not-running-for': '声明没有变化，但 {subject} 没有在运行：{reason}',
  'change.halted': '{problem}；请纠正后用  reknit restart {subject}  启动它',
  'change.halted-job': '{problem}；如要原样再次运行，请使用  reknit restart {subject} ；参见  reknit logs {subject}',
  'change.halted-spent-job': '{problem}；参见  reknit logs {subject}',
  'change.fallen-back':
    '声明没有变化，但 {name} 运行的是发布版本 {release}，因为 {failed} 已失败；请让 cwd 指向可用的发布版本，然后再次应用文件',
  'change.withdrawn': '这会让 {names} 回到已撤回的发布版本 {release}：{cause}。如要保留 {present}，请让 cwd 指向 {path}',
  'change.rolled-back-by': '{by} 于 {time} 将其回滚',
  'change.undone-on': '它的部署已于 {time} 被撤销',
  'change.needs-yes': '{reason}；如仍要部署，请使用  reknit apply --yes',
  'change.leaves-files': '{host} 将不再是 {name} 的主机，而 {subject} 不能离开 {host}，因为 {reason}',
  'change.parts-files':
    '{name} 的新实例可能与 {subject} 不在同一台主机上，而且 {reason}。如果各实例需要相同的文件，请为 {name} 设置  hosts: [{host}] ；如果各有各的文件，请设置  files: local',
  'change.primary-leaves':
    '文件把主机 {host} 移出了 {name}，而主库在这台主机上；请用 --fleet 应用，或先运行  reknit switchover {name} --to HOST',
  'change.all-copies-leave': '文件把主机 {host} 移出了 {name}，而主库在这台主机上；请先加入新主机，再通过第二次 apply 移除旧主机',
  'change.last-copy-leaves': '{subject} 的内存中保存着数据的最后一份副本；请启动一个会保留的实例，并等待主库出现',
  'change.scales-front': '{name} 在每台主机上只有一个实例；更多实例需要更多主机',
  'change.scales-database': '{name} 在它的每台主机上只有一个实例；请更改它的  hosts:  并使用  reknit apply --fleet',
  'change.scales-job': '{name} 在所有主机中只运行一次；如要再次运行，请使用  reknit restart {name}',
  'change.scales-schedule': '{name} 按计划定时运行；如要暂缓运行，请使用  reknit pause {name} --for 1h',
  'change.scales-observed': '{name} 只是被观察；请在启动它的地方调整实例数',
  'change.too-few-ports':
    '{name} 有 {count}（{ports}），不够 {instances} 个实例使用；请在 reknit.yaml 中写上  instances: {instances} ，在  ports:  下给出起始端口或 {instances} 个端口的列表，然后使用  reknit apply -f FILE',
  'change.no-earlier-revision': '没有与当前不同的较早修订版本；参见  reknit history',
  'change.no-earlier-fleet-revision':
    '所有主机共有的较早修订版本都与当前相同；参见  reknit history ，或用  reknit rollback --host NAME  只回滚一台主机',
  'change.unknown-revision': '历史记录中没有修订版本 {revision}；参见  reknit history',
  'change.unknown-fleet-revision':
    '历史记录中没有所有主机共有的修订版本 {revision}；参见  reknit history ，或用  reknit rollback --host NAME  只回滚一台主机',
  'change.passes-files':
    '修订版本 {revision} 部署了对 {files} 的修改，而 Reknit 不保存文件的副本；请恢复文件，然后运行  {command}',
  'change.passes-undone': '修订版本 {revision} 已失败，并且已被撤销',
  'change.passes-kept': '修订版本 {revision} 只更改了回滚不会改动的内容（{names}）',
  'change.further-back': '如要回滚 {names}，请运行  {command}',
  'change.never-applied': '修订版本 {revision} 从未完整应用过',
  'change.never-applied-job': '修订版本 {revision} 从未完整应用过，而且回滚不会运行其中的任务版本',
  'change.files-stay': '回滚不会恢复文件，因此对 {files} 的修改会保留',
  'change.backup-stays': '{name} 会保留，因为回滚不会终止任何备份；如要移除，请使用  reknit apply',
  'change.no-common-rollout': '无法同时更改这些主机；{reason}',
  'change.plan-outdated': '计划已不同于确认时的内容；请重新查看',
};
