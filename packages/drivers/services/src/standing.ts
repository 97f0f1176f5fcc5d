// Says in the engine's terms where a service stands with its owner.
import { type Millis, shellWord } from '@reknit/base';
import { type Message, say } from '@reknit/base/codes';
import type { CauseFacts } from '@reknit/diagnosis/causes';
import type { ProcessComponent } from '@reknit/kinds';
import { type OwnerState, sayExit } from '@reknit/model';
import {
  componentNameOf,
  isService,
  type OwnerKind,
  type ServiceDeclaration,
  type ServiceEnd,
  type ServiceState,
  uptimeMs,
} from '@reknit/owners';
import type { Invocations } from './invocations.js';
import { type Standing, standingOfJob } from './job-standing.js';

/** No client turns to a unit of these types. */
const IN_BACKGROUND = /\.(?:timer|path|swap|scope|target)$/;
/** This applies where the owner itself would wait for ever. */
const PENDING_MS_DEFAULT: Millis = 90_000;

export interface ServiceName {
  readonly kind: OwnerKind;
  readonly name: string;
}

export const serviceNameOf = ({ unit, container }: ProcessComponent): ServiceName | undefined =>
  unit !== undefined
    ? { kind: 'unit', name: unit }
    : container === undefined
      ? undefined
      : { kind: 'container', name: container };

export const OWNER_NAMES: Readonly<Record<OwnerKind, string>> = { unit: 'systemd', container: 'Docker' };

export const commandToLook = ({ kind, name }: ServiceName): string =>
  kind === 'unit' ? `systemctl status ${shellWord(name)}` : 'docker ps -a';

/** Docker does not know the name of a service of Compose. A container's invocation begins with its id. */
const nameAtDocker = (name: string, { invocation = '' }: ServiceState): string =>
  name.includes('/') ? invocation.slice(0, 12) : name;

/** A container that could not be started has printed nothing. */
export function commandForOutput({ kind, name }: ServiceName, state: ServiceState): string {
  if (kind === 'unit') return `journalctl -e -u ${shellWord(name)}`;
  return `docker ${state.end?.detail === undefined ? 'logs --tail 50' : 'inspect'} ${nameAtDocker(name, state)}`;
}

export const commandToRestart = ({ kind, name }: ServiceName, state: ServiceState): string =>
  kind === 'unit' ? `systemctl restart ${shellWord(name)}` : `docker restart ${nameAtDocker(name, state)}`;

/** Returns the other service because of which it is down or cut off. */
export function bindingOf(service: ServiceName, state: ServiceState): CauseFacts['binding'] {
  const { dependency } = state.end ?? {};
  if (dependency !== undefined) {
    const { name, hasFailed } = dependency;
    // No file can declare a mount or a socket, so it has the name that a watch gives it.
    const component = hasFailed && !isService(name) ? componentNameOf({ kind: 'unit', name }, [], new Set()) : undefined;
    const command = commandForOutput({ ...service, name }, state);
    return { kind: hasFailed ? 'unit-failed' : 'unit-ended', name, command, ...(component && { component }) };
  }
  if (state.lostNamespace === undefined) return undefined;
  const { namespace, holder: name, canRejoin } = state.lostNamespace;
  return canRejoin
    ? { kind: 'namespace-replaced', name, namespace, command: commandToRestart(service, state) }
    : { kind: 'namespace-gone', name, namespace, command: commandToLook(service) };
}

function nextCommand(service: ServiceName, state: ServiceState, standing: OwnerState): string {
  const { kind, name } = service;
  if (standing === 'missing') return kind === 'unit' ? 'systemctl list-unit-files --type=service' : 'reknit watch --once';
  const isStartable = standing === 'stopped' || (standing === 'finished' && state.phase === 'down');
  if (!isStartable) return kind === 'unit' ? commandToLook(service) : commandForOutput(service, state);
  if (kind === 'unit') return `systemctl start ${shellWord(name)}`;
  return `docker ${state.phase === 'paused' ? 'unpause' : 'start'} ${nameAtDocker(name, state)}`;
}

export const pendingMsMax = (declaration: ServiceDeclaration | undefined): Millis =>
  (declaration?.startTimeoutMs ?? PENDING_MS_DEFAULT) + (declaration?.stopTimeoutMs ?? PENDING_MS_DEFAULT);

export function standingOf(service: ServiceName, state: ServiceState, invocations: Invocations): Standing {
  const { timed, end, expected, invocation } = state;
  if (timed !== undefined) return standingOfJob(service.name, timed, uptimeMs(), end && sayJobsEnd(end, invocations));
  const [kind, reason] = judge(service, state, invocations);
  const wasNeverStarted = kind === 'stopped' && expected === 'running' && end?.reason === 'unknown' && invocation === undefined;
  const isBackground = wasNeverStarted || (service.kind === 'unit' && IN_BACKGROUND.test(service.name));
  return {
    state: kind,
    reason,
    next: nextCommand(service, state, kind),
    ...(wasNeverStarted && { failure: say('owner.never-started') }),
    ...(isBackground && { isBackground }),
  };
}

function judge({ kind, name }: ServiceName, state: ServiceState, invocations: Invocations): readonly [OwnerState, Message] {
  const { phase, job, end } = state;
  const owner = OWNER_NAMES[kind];
  if (phase === 'missing') return ['missing', say('owner.missing', { owner, name })];
  if (phase === 'paused') return ['stopped', say('owner.paused', { owner })];
  if (job === 'stop') return ['stopped', say('owner.stopping', { owner })];
  if (phase === 'restarting' || job === 'restart') return ['pending', say('owner.restarting', { owner })];
  if (phase === 'stopping') return ['pending', say('owner.stopping', { owner })];
  if (phase === 'starting' || job === 'start') return ['pending', say('owner.starting', { owner })];
  if (job === 'reload') return ['pending', say('owner.reloading', { owner })];
  if (phase === 'running') return ['running', say('owner.running', { owner })];
  if (phase === 'finished' && kind === 'unit' && !isService(name)) return ['finished', say('owner.active')];
  if (state.expected === 'idle' && end !== undefined && end.reason !== 'request' && !invocations.isFailure(end, phase))
    return ['finished', say('owner.idle')];
  if (end?.reason === 'request') return ['stopped', say('owner.stopped', { owner })];
  if (end?.reason === 'unknown') return ['stopped', say('owner.not-running', { owner })];
  if (end === undefined || !invocations.isFailure(end, phase)) return ['finished', say('owner.finished')];
  return ['failed', sayFailure(owner, end, invocations)];
}

function sayFailure(owner: string, end: ServiceEnd, invocations: Invocations): Message {
  if (end.dependency !== undefined) return say('owner.needs-unit', { owner, name: end.dependency.name });
  // The unit counts as failed if its own stop command then finds nothing to stop, as that of PostgreSQL does.
  if (isPlain(end) && end.exit?.code === 0 && !end.isOutOfMemory) return say('owner.exited-cleanly', { owner });
  return say('owner.failed', { owner, exit: sayEnd(end, invocations) });
}

const isPlain = ({ detail = 'exit-code' }: ServiceEnd): boolean => ['exit-code', 'signal', 'oom-kill'].includes(detail);

function sayEnd(end: ServiceEnd, invocations: Invocations): Message | string {
  const status = invocations.exitOf(end.exit, end.isOutOfMemory);
  return isPlain(end) ? sayExit(status) : status === undefined ? end.detail! : `${sayExit(status).text} (${end.detail})`;
}

const sayJobsEnd = (end: ServiceEnd, invocations: Invocations): Message | string =>
  end.dependency === undefined
    ? sayEnd(end, invocations)
    : say('owner.needs-unit', { owner: OWNER_NAMES.unit, name: end.dependency.name });
