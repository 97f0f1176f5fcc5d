// Finds out, before anything is changed, what a restore in place means for each instance.
import type { Millis } from '@reknit/base';
import { originOf } from '../replication/generation.js';
import type { RestoreOutlook, Survey } from './driver.js';
import type { JobExchange } from './job-exchange.js';
import { type BackupPorts, backupError, type Calls, failureOf, heardOthers } from './ports.js';
import type { BackupJob } from './report.js';

/** A replica that is part of the emergency must not hold the restore up. */
const ANSWER_WITHIN_MS: Millis = 10_000;

export interface Instances {
  readonly ports: BackupPorts;
  readonly calls: Calls;
  readonly exchange: JobExchange;
}

/** @returns the notes of the plan @throws if an instance has no room */
export async function previewRestore(
  instances: Instances,
  survey: Survey,
  { time, jobs }: { readonly time: number } & Pick<RestoreOutlook, 'jobs'>,
): Promise<readonly string[]> {
  const database = instances.ports.database();
  if (database.previewRestore === undefined) return [];
  const backup = survey.backups.findLast((each) => each.time <= time);
  const bytes = backup?.roomBytes ?? backup?.bytes ?? 0;
  const notes = await database.previewRestore({ as: 'primary', bytes, origin: survey.origin, jobs });
  await requireRoomOnReplicas(instances, bytes);
  return [...notes, ...differencesFromPrimary(instances.ports, survey)];
}

export async function requireRoomOnReplicas({ ports, calls, exchange }: Instances, bytes: number): Promise<void> {
  const ask = ({ name, subject }: Record<'name' | 'subject', string>): Promise<unknown> =>
    calls
      .run(ANSWER_WITHIN_MS, (call) => exchange.ask(name, { kind: 'room', token: `${bytes}` }, call))
      .catch((error: unknown) => {
        const { fault, message } = failureOf(error);
        if (fault === 'scratch-full')
          throw backupError(fault, `${message} ; or continue without it after  reknit stop ${subject}`);
      });
  await Promise.all(
    heardOthers(ports)
      .filter(({ backup }) => backup !== undefined)
      .map(ask),
  );
}

export async function answerRoom(ports: BackupPorts, { token }: BackupJob): Promise<string> {
  if (!ports.isParked()) await ports.database().previewRestore?.({ as: 'replica', bytes: Number(token) });
  return '';
}

/** Configuration does not replicate, and that of the restoring instance stays. */
function differencesFromPrimary(ports: BackupPorts, { origin }: Survey): readonly string[] {
  const { record } = ports.role;
  const [own, primary] = [ports.role.report(), heardOthers(ports).find(({ name }) => name === record?.primary)];
  const [here, there] = [own.inspection?.settings, primary?.inspection?.settings];
  if (here === undefined || there === undefined || origin !== originOf(record?.dataset ?? '')) return [];
  const names = Object.keys({ ...here, ...there }).filter((name) => here[name] !== there[name]);
  return names.length === 0
    ? []
    : [`${own.subject} differs from ${primary?.subject} in ${names.join(', ')}. Only a restore on that host keeps what it has.`];
}
