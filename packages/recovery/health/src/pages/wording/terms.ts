// The words of a page where they differ from those of `status` and `why`. Each text takes the values of its code.
import type { MessageCode } from '@reknit/base/codes';
import type { ProblemKind } from '@reknit/failover';

type Terms = Readonly<Partial<Record<MessageCode, string>>>;

/** A page leaves out the advice that a text ends with, the names of inner states, and what its other rows say. */
export const SHORT_TEXTS: Terms = {
  'agent.client-not-loaded':
    'it cannot load its client for {database} ({reason}), so it cannot check, promote or back up these servers',
  'agent.directory-gone': 'its data directory {directory} was moved or removed, so repairs may fail',
  'agent.installation-changed': '{changes}',
  'agent.kept-fork': '{path} may hold acknowledged writes that the store lacks, because member {member} had another history',
  'cause.disk-full': 'the disk of {mount} is full',
  'cause.disk-full.nearly': 'the disk of {mount} is full or nearly so',
  'cause.new-error.after-restart': 'it has been failing since the restart of {callee}, which serves again',
  'cause.refuses-callers': 'it logs that {cause}',
  'detected.suspicion': '{symptom}',
  'detector.no-disk': 'a detector cannot measure the disk of {path}',
  'detector.no-log': 'a detector cannot read {path}',
  'detector.no-metric': 'a detector has no reading of {metric}: {reason}',
  'detector.no-output': 'a detector cannot match its output, because that is not logged',
  'detector.slow-pattern': 'a detector has given up the pattern {pattern}, which is too slow',
  'evidence.connection-holders': '{holder} and its namesakes hold {count} connections to {server}',
  'fact.new': '{count} times in {span}',
  'fact.unchecked': 'could not check {parts}',
  'fact.unexamined': 'could not examine it',
  'fault.unhealthy': 'it is unhealthy',
  'files.declared': 'it keeps files on its host',
  'files.seen': 'it keeps files on its host: {paths}',
  'files.unknown': 'it may keep files on its host',
  'host.agent-stopped': 'its agent was stopped',
  'host.lost': 'its agent has not been heard for {age}',
  'host.stopped': 'it was stopped gracefully',
  'host.unheard': 'its agent has not been heard yet',
  'host.unsteady': '{from} lost contact with it {count} times in {span}',
  'incident.needs-operator': 'has no further repair for it',
  'instance.probe-fails': 'its probe fails: {reason}',
  'job.failed': '{exit}',
  'loss.bring-back': 'bring host {host} back',
  'loss.bring-back-for': 'bring host {host} back for {subjects}',
  'loss.no-primary': '{component} has no primary',
  'member.full': 'its quota or its disk is full, so the store refuses writes',
  'member.shards-full': 'its quota or its disk is full, so writes are refused in {shards}',
  'notice.callee-regression': 'it is worse since revision {revision} of {component} ({fields})',
  'notice.regression': 'it is worse since revision {revision} ({fields})',
  'owner.dependant-cut-off': 'its restart has cut off {name}',
  'owner.dependant-down': '{name} depends on it, and has not come back after its restart',
  'owner.interrupted': 'its restart was not completed',
  'page.doubtful-finish': '{subject} is down: it logged an error and exited with code 0, so it counts as finished',
  'page.files-left': '{subject} has moved to another host without its files on {host}: {paths}',
  'restraint.approval': 'its plan waits for an approval',
  'restraint.callee-offered': 'it is left running, because the fault may lie in {callee}; a restart of {callee} is offered',
  'restraint.cooldown': 'the cooldown after its repair lasts another {seconds} s',
  'restraint.data-loss': 'setting its data aside {loss}',
  'restraint.job-not-retried': 'does not retry a later run of a job',
  'restraint.keeps-files': 'it is not moved, because {reason}',
  'restraint.other-declaration': '{subject} is not moved, because it is declared differently than on {host}',
  'restraint.other-repair': 'the repair of {subject} comes first',
  'revision.fallen-back': '{component} has fallen back to its earlier {fields}, because it failed with the change',
  'revision.fallen-back-on': '{component} has fallen back to its earlier {fields} on {hosts}, because it failed with the change',
  'store.etcd-down': 'the etcd at {endpoints} does not serve ({error})',
  'store.host-cut-off': 'it serves, but host {host} cannot read from it ({error})',
};

/** The first line takes these if it has no room for the others. They leave out only what does not matter. */
export const BRIEF_TEXTS: Terms = {
  'cause.new-error.repeated': '{error}',
  'signal.probe-repeated': '{name}: {detail}',
};

/** A job is never called down. Each text completes "the job NAME". */
export const JOB_STATES: readonly (readonly [codes: readonly MessageCode[], text: string])[] = [
  [['component.unfinished'], 'has not finished'],
  [['schedule.unconfirmed', 'schedule.clock-behind'], 'is not being run'],
  [['schedule.missed'], 'has missed a run'],
  [['schedule.host-lost', 'schedule.exit-unseen', 'schedule.cut-off', 'schedule.stopped'], 'may not have finished'],
  [['job.failed', 'schedule.failed', 'schedule.failed-because', 'schedule.not-started', 'schedule.timed-out'], 'has failed'],
  [['job.hangs', 'job.hangs-without-past'], 'hangs'],
  [['job.queued', 'job.stays-active', 'job.timer-elapsed', 'job.timer-failed', 'job.timer-inactive'], 'is not being run'],
];

/** The value of `cause.refuses-callers` is the name of a cause. Each text completes "it logs that". */
export const REFUSALS: Readonly<Record<string, string>> = {
  'credentials-rejected': 'it rejects the credentials of its callers',
  'database-connections': 'it has no connections left for its callers',
  'database-lock': 'its callers wait for a lock',
  'schema-mismatch': 'its callers use a table or column that it lacks',
  'writes-refused': 'it refuses the writes of its callers',
};

/** The step that follows from a finding. */
export const STEPS: Terms = {
  'agent.client-not-loaded':
    'install Reknit again, and replace the agent with  kill -9 {pid} , which leaves the programs running',
  'agent.directory-gone': 'run  reknit down  and start it again',
  'agent.installation-changed': 'on a single machine run  reknit upgrade ; in a fleet restart the service of Reknit',
  'agent.kept-fork': 'save what you need as docs/damaged-data.md shows, and delete that directory',
  'detector.no-disk': 'create that path, or correct  detect',
  'detector.no-log': 'create that file, let the agent read it, or correct  detect',
  'detector.no-metric': 'check the program, or correct  detect',
  'detector.no-output': 'name a file in  detect',
  'detector.slow-pattern': 'simplify that pattern',
  'host.agent-stopped': 'start Reknit there again',
  'host.lost': 'check the machine and its network',
  'host.stopped': 'start Reknit there again',
  'host.unheard': 'check the machine and its network, and that Reknit runs there with the same secret',
  'host.unsteady': 'check the link and the load of that host',
  'job.hangs': 'find out what it waits for, or stop it through systemctl; until then its further runs are skipped',
  'job.stays-active': 'remove RemainAfterExit= from its unit, and stop it once',
  'job.timer-elapsed': 'start the job once, and give {timer} a first run, such as OnBootSec=, or a calendar that goes on',
  'member.full': 'delete keys and compact, raise cluster.quota or free space',
  'member.shards-full': 'delete keys, raise cluster.quota or free space',
  'owner.dependant-cut-off': 'mend {name} with  {command}',
  'owner.dependant-down': 'look at {name} with  {command}',
  'owner.interrupted': 'start it with  {command}',
  'page.doubtful-finish': 'if it should keep running, declare  restart: always',
  'page.files-left': 'copy what you need; the files are unchanged, and it does not return to them',
  'promotion.needs-approval': 'read the plan and approve it;  reknit incidents  lists it',
  'restraint.approval': 'approve it with  {command}',
  'restraint.callee-stopped': 'run  reknit start {callee}',
  'restraint.data-loss': 'first run  {command}',
  'restraint.job-not-retried': 'correct it and apply the file again, or apply the previous version',
  'restraint.keeps-files': 'bring {host} back, or start it on another host without those files with  {command}',
  'restraint.other-declaration':
    'apply the same file there with  {command} , or accept the difference there with  reknit resume {subject}',
  'revision.fallen-back': 'correct the change, and run  reknit apply',
  'revision.fallen-back-on': 'correct the change, and run  reknit apply',
  'store.etcd-down': 'check that this etcd runs and can be reached',
  'store.host-cut-off': 'check the network of host {host}',
};

/** The message of a failed backup is too long for the first line, and its command only looks. */
export const BACKUP_PROBLEMS: Readonly<Record<ProblemKind, { readonly summary: string; readonly step?: string }>> = {
  'bad-setting': { summary: 'one of its settings is wrong', step: 'correct  backup:  in your file, and run  reknit apply' },
  damaged: { summary: 'its data are damaged' },
  failed: { summary: 'its last run has not succeeded' },
  foreign: { summary: 'its destination holds another backup', step: 'give each backup a destination of its own' },
  incomplete: { summary: 'a part of it is missing' },
  'no-room': { summary: 'its host has no space for its work', step: 'free space on that host' },
  old: { summary: 'it is overdue' },
  'storage-away': {
    summary: 'its destination is missing or does not answer',
    step: 'mount its destination again, or make it reachable',
  },
  'storage-full': { summary: 'its destination is full', step: 'free space at its destination' },
  'storage-refused': {
    summary: 'its destination refuses access',
    step: 'check the credentials and the permissions of its destination',
  },
  undecryptable: { summary: 'its key does not fit', step: 'give it the key with which it was written' },
};
