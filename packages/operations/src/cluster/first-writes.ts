// Waits until the databases of a single machine take writes. Their processes answer earlier, while they are still replicas.
import { type ProcessComponent, subjectsOf } from '@reknit/drivers';
import type { AgentStatus } from '@reknit/host/agent';
import { OperationError } from '../common/operation-error.js';
import { poll } from '../common/sleep.js';
import { isDatabase } from './own-store.js';
import { queryAgent } from './query-agent.js';

/** This covers the creation of a database and its election. */
const WRITES_WITHIN_MS = 60_000;
const LOOK_EVERY_MS = 100;

type Subjects = AgentStatus['subjects'];

const instancesOf = (database: ProcessComponent, subjects: Subjects): Subjects =>
  subjects.filter(({ subject }) => subjectsOf(database).includes(subject));

/** Returns the databases that have taken no write yet. One that an operator has stopped is not expected to. */
export const withoutWrites = (components: readonly ProcessComponent[], { subjects }: AgentStatus): readonly ProcessComponent[] =>
  components.filter(isDatabase).filter((database) => {
    const instances = instancesOf(database, subjects).filter(({ state }) => state !== 'parked');
    return instances.length > 0 && !instances.some(({ writes }) => writes?.isVerified === true);
  });

/** Whether one of them may still get there by itself. */
export const awaitsWrites = (components: readonly ProcessComponent[], status: AgentStatus): boolean =>
  withoutWrites(components, status).some(
    (database) =>
      instancesOf(database, status.subjects).some(({ state }) => state !== 'halted') &&
      !status.open.some(({ subject, phase }) => subject === database.name && phase.kind === 'awaiting-approval'),
  );

/** @throws OperationError unless each of these databases takes writes in time */
export async function requireWrites(dataDir: string, components: readonly ProcessComponent[]): Promise<void> {
  let lacking = components.filter(isDatabase);
  const isDecided = async (): Promise<boolean> => {
    const { answer: status } = await queryAgent(dataDir, (agent) => agent.status().catch(() => undefined));
    if (status !== undefined) lacking = [...withoutWrites(components, status)];
    return status !== undefined && !awaitsWrites(components, status);
  };
  if (lacking.length > 0) await poll(WRITES_WITHIN_MS, isDecided, LOOK_EVERY_MS);
  const [first] = lacking;
  if (first !== undefined)
    throw new OperationError(`the change is applied, but ${first.name} takes no writes`, `see  reknit why ${first.name}`);
}
