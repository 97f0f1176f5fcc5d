// The record and the runs of each scheduled job follow it into the fleet, and back. The side that takes it over then repeats no due time,
// makes up the one that has passed meanwhile, and lists the earlier runs. Files are written only for a side that does not run the job.
import { mkdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseJson } from '@reknit/base';
import { runsDirectory, schedulesDirectory } from '@reknit/host/agent';
import type { Run } from '@reknit/model';
import { replaceNodeFile } from '@reknit/runtime/node';
import { textOf } from '../common/files.js';
import type { SingleMachine } from './single-machine.js';

type Machine = Pick<SingleMachine, 'origin' | 'dataDir' | 'read' | 'write'>;

const recordFileIn = (dataDir: string, job: string): string => join(schedulesDirectory(dataDir), `${job}.json`);
const runsFileIn = (dataDir: string, job: string): string => join(runsDirectory(dataDir), `${job}.json`);

const runsIn = (text: string | undefined): readonly Run[] => Object(parseJson(text ?? '')).runs ?? [];

const jobsOf = ({ origin }: Machine): readonly string[] =>
  origin.file.components.flatMap(({ name, schedule }) => (schedule === undefined ? [] : name));

/** Call it while neither side runs the jobs. It replaces what an earlier growth has left. @throws OperationError */
export async function carryJobsIn(machine: Machine, fleetDir: string): Promise<void> {
  for (const job of jobsOf(machine))
    for (const fileIn of [recordFileIn, runsFileIn]) {
      const [file, text] = [fileIn(fleetDir, job), await machine.read(fileIn(machine.dataDir, job))];
      mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
      if (text === undefined) rmSync(file, { force: true });
      else replaceNodeFile(file, text);
    }
}

/** Call it before the fleet removes the jobs, because it deletes their records then. @throws OperationError */
export async function carryRecordsBack(machine: Machine, fleetDir: string): Promise<void> {
  for (const job of jobsOf(machine)) {
    const text = textOf(recordFileIn(fleetDir, job));
    if (text !== '') await machine.write(recordFileIn(machine.dataDir, job), text);
  }
}

/** Call it once the fleet has removed the jobs. @param shared the jobs that other hosts may have run @throws OperationError */
export async function carryRunsBack(machine: Machine, fleetDir: string, shared: readonly string[]): Promise<void> {
  for (const job of jobsOf(machine)) {
    const [recordFile, runsFile] = [recordFileIn(machine.dataDir, job), runsFileIn(machine.dataDir, job)];
    const text = textOf(runsFileIn(fleetDir, job));
    const [runs, [own]] = [runsIn(text), runsIn(await machine.read(runsFile))];
    // A takeover that fails before it has carried anything finds the runs of an earlier growth here.
    if (runs[0] !== undefined && runs[0].startedAt >= (own?.startedAt ?? 0)) await machine.write(runsFile, text);
    // A run may have begun after the record was carried back, and this host does not know those of the others.
    const last = runs.find(({ trigger, outcome }) => trigger === 'schedule' && outcome !== 'missed');
    const since = shared.includes(job) ? Date.now() : last?.startedAt;
    const kept = Object(parseJson((await machine.read(recordFile)) ?? ''));
    if (since !== undefined && since > kept.since) await machine.write(recordFile, JSON.stringify({ ...kept, since }));
  }
}
