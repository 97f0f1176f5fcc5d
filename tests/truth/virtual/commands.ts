// Names the operation behind each command of the checker, as `cli` does for a typed one.
import {
  applyFile,
  type ChangeResult,
  cancelRollout,
  restartComponent,
  rollBack,
  scaleComponent,
} from '@reknit/operations/apply';
import { askAgent, changeRestraints, nearestDirectory, switchOver } from '@reknit/operations/cluster';
import { drainHost, rebalance, undrainHost } from '@reknit/operations/moves';
import { approvePlan, giveOrder } from '@reknit/operations/orders';
import { startInstances, stopInstances } from '@reknit/operations/stop-start';
import { fingerprintOf } from '@reknit/repair';
import type { Command } from '../world.js';

const ignore = (): void => undefined;
const BY = { by: 'operator' };
export const OPERATOR = { ...BY, onEvent: ignore, onPlanned: ignore, onProgress: ignore, onAgentLost: ignore };

/** Returns whether it has succeeded for this host. @param file the path of reknit.yaml */
export async function runCommand(command: Command, file: string): Promise<boolean> {
  switch (command.name) {
    case 'stop':
    case 'start': {
      const instances = await (command.name === 'stop' ? stopInstances : startInstances)(command.component, OPERATOR);
      return instances.every(({ outcome }) => outcome !== 'failed');
    }
    case 'restart':
      return endsAs('applied', restartComponent(nearestDirectory(undefined), command.component, OPERATOR));
    case 'scale':
      return endsAs('applied', scaleComponent(command.component, command.instances, OPERATOR));
    case 'apply':
      return endsAs('applied', applyFile(file, OPERATOR));
    case 'rollback':
      return endsAs('applied', rollBack(undefined, OPERATOR));
    case 'cancel':
      return endsAs('restored', cancelRollout(file, OPERATOR));
    case 'drain':
      return (await drainHost(command.host, BY)).ok;
    case 'undrain':
      return (await undrainHost(command.host, BY)).ok;
    case 'rebalance':
      return (await rebalance(BY)).ok;
    case 'order':
      return (await giveOrder(command.order, command.subject, OPERATOR)).ok;
    case 'switchover':
      return isDone(switchOver(command.component, BY));
    case 'mode': {
      const { component, mode } = command;
      const { shortfall } = await changeRestraints(undefined, component, (agent, scope) =>
        agent.setMode({ ...scope, ...BY, mode }),
      );
      return shortfall === undefined;
    }
    case 'approve': {
      const plan = fingerprintOf(await askAgent(undefined, undefined, (agent) => agent.incident(command.incident)));
      return (await approvePlan(command.incident, { ...OPERATOR, plan, onApproved: ignore })).ok;
    }
    case 'reject':
      return isDone(askAgent(undefined, undefined, (agent) => agent.reject(command.incident, { ...BY, reason: 'not now' })));
    case 'acknowledge':
      return isDone(askAgent(undefined, undefined, (agent) => agent.acknowledge(command.incident, BY.by)));
  }
}

/** Returns undefined unless the command is a rollout of the whole fleet. */
export function rollOutInFleet(command: Command, file: string): Promise<ChangeResult> | undefined {
  if (command.fleet !== true) return undefined;
  const options = { ...OPERATOR, fleet: true };
  if (command.name === 'restart') return restartComponent(nearestDirectory(undefined), command.component, options);
  if (command.name === 'scale') return scaleComponent(command.component, command.instances, options);
  if (command.name === 'rollback') return rollBack(undefined, options);
  return command.name === 'apply' ? applyFile(file, options) : undefined;
}

const isDone = (work: Promise<unknown>): Promise<boolean> => work.then(() => true);

const endsAs = async (phase: string, change: ReturnType<typeof applyFile>): Promise<boolean> =>
  ((await change).rollout?.phase ?? phase) === phase;
