// The warnings and the refusals in the plan of a change.
export const CHANGES = {
  'change.machine': '{reason}',
  'change.links-differ': 'the cwd of {name} leads to {places}',
  'change.link': '{path} on {host}',
  'change.split-release':
    '{difference}; point the link at the same release on every host, or change one host by  reknit apply  without --fleet there',
  'change.file-lacks':
    'the file lacks {names}, which would be stopped and removed; apply the right file, or add  --confirm {confirm}',
  'change.revision-lacks':
    'revision {revision} lacks {names}, which would be stopped and removed; name another one from  reknit history , or add  --confirm {confirm}',
  'change.repairs-unasked': '{name} loses  mode: {mode} , so it will be repaired without an approval',
  'change.job-becomes-service':
    '{name} loses its  schedule: , so it starts now and runs as a service; to end its runs, remove the whole component',
  'change.service-becomes-job':
    '{name} gets a  schedule: , so it stops now and runs only at its due times; to restart it at those times, schedule a job with  command: reknit restart {name}',
  'change.ends-runs': '{name} gets no more runs, and a run that is under way is stopped',
  'change.job-failed': '{name} starts although the job {job} has failed; see  reknit why {job}',
  'change.dependency-down': '{names} may fail, because {name} is down; see  reknit why {name}',
  'change.dependency-stopped': '{names} may fail, because {name} is stopped; start it with  reknit start {name}',
  'change.outage-by-move':
    '{name} may serve nobody while it moves; list both its old and its new hosts first, and use  reknit host drain',
  'change.outage-by-stop': '{name} serves nobody during this restart, because of the stop of {stopped}',
  'change.no-probe': '{name} has no probe, so a version that never listens passes too; add  {probe}',
  'change.earlier-job':
    'this runs an earlier version of {name} again, in {release}, although a later one has begun and may have changed the data',
  'change.switchover-first': '{subject} is the primary, so it is switched over first, which ends its open connections',
  'change.unsaved-writes':
    '{subject} holds writes that no instance can save, because {reason}; fix that and try again, or give them up with  kill -9 {pid}',
  'change.restart-in-place': '{subject} restarts without a switchover, to keep {kept}; writes pause meanwhile',
  'change.unreplicated': 'the next primary of {name} will not have {lost}',
  'change.not-running': 'the declaration is unchanged, but {subject} does not run',
  'change.not-running-for': 'the declaration is unchanged, but {subject} does not run: {reason}',
  'change.halted': '{problem}; correct that, and start it with  reknit restart {subject}',
  'change.halted-job': '{problem}; to run it again as it is, use  reknit restart {subject} ; see  reknit logs {subject}',
  'change.halted-spent-job': '{problem}; see  reknit logs {subject}',
  'change.fallen-back':
    'the declaration is unchanged, but {name} runs release {release}, because {failed} has failed; let cwd lead to a release that works, and apply the file again',
  'change.withdrawn':
    'this returns {names} to the withdrawn release {release}: {cause}. To keep {present}, let cwd lead to {path}',
  'change.rolled-back-by': '{by} rolled it back on {time}',
  'change.undone-on': 'its deploy was undone on {time}',
  'change.needs-yes': '{reason}; to deploy it anyway, use  reknit apply --yes',
  'change.leaves-files': '{host} would leave the hosts of {name}, and {subject} cannot leave {host}, because {reason}',
  'change.parts-files':
    'a new instance of {name} may start on another host than {subject}, and {reason}. Give {name}  hosts: [{host}]  if its instances need the same files, or  files: local  if each has its own',
  'change.primary-leaves':
    'the file takes host {host} out of {name}, and it has the primary; apply it with --fleet, or first run  reknit switchover {name} --to HOST',
  'change.all-copies-leave':
    'the file takes host {host} out of {name}, and it has the primary; add the new hosts first, and remove the old ones with a second apply',
  'change.last-copy-leaves':
    'the memory of {subject} holds the last copy of the data; start an instance that stays, and wait for a primary',
  'change.scales-front': '{name} has one instance on each host; more instances need more hosts',
  'change.scales-database': '{name} has one instance on each of its hosts; change its  hosts:  and use  reknit apply --fleet',
  'change.scales-job': '{name} runs once for the fleet; to run it again, use  reknit restart {name}',
  'change.scales-schedule': '{name} runs on a schedule; to hold its runs back, use  reknit pause {name} --for 1h',
  'change.scales-observed': '{name} is only observed; scale it where it is started',
  'change.too-few-ports':
    '{name} has {count} ({ports}), too few for {instances} instances; write  instances: {instances}  in reknit.yaml, with a first port or a list of {instances} under  ports: , and use  reknit apply -f FILE',
  'change.no-earlier-revision': 'no earlier revision differs from this one; see  reknit history',
  'change.no-earlier-fleet-revision':
    'no earlier revision of the fleet differs from this one; see  reknit history , or go back on one host with  reknit rollback --host NAME',
  'change.unknown-revision': 'revision {revision} is not in the history; see  reknit history',
  'change.unknown-fleet-revision':
    'revision {revision} of the fleet is not in the history; see  reknit history , or go back on one host with  reknit rollback --host NAME',
  'change.passes-files':
    'revision {revision} has deployed an edit of {files}, and Reknit keeps no copy of files; restore that, and run  {command}',
  'change.passes-undone': 'revision {revision} has failed, and is undone already',
  'change.passes-kept': 'revision {revision} has changed only what a rollback leaves as it is ({names})',
  'change.further-back': 'to take {names} back, run  {command}',
  'change.never-applied': 'revision {revision} was never applied completely',
  'change.never-applied-job':
    'revision {revision} was never applied completely, and a rollback does not run its version of a job',
  'change.files-stay': 'a rollback restores no file, so the edit of {files} stays',
  'change.backup-stays': '{name} stays, because a rollback ends no backup; remove it with  reknit apply',
  'change.no-common-rollout': 'the hosts cannot be changed together; {reason}',
  'change.plan-outdated': 'the plan is no longer the one that was confirmed; look at it again',
} as const;
