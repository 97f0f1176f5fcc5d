// The catalogue's advice names fields of `reknit.yaml`, which a unit or a container does not take. This names its owner's settings.
import { codeAndValues, type Message, say } from '@reknit/base/codes';
import type { RootCause } from '@reknit/model';
import type { OwnerKind } from '@reknit/owners';

type Advice = (kind: OwnerKind) => Message;

const naming =
  (
    code: `owner.fix-${'access' | 'leak' | 'limit' | 'memory' | 'restart' | 'variable'}`,
    settings: Record<OwnerKind, string>,
  ): Advice =>
  (kind) =>
    say(code, { setting: settings[kind] });

const INSTEAD: Readonly<Record<string, Advice>> = {
  'fix.cpu-starved': naming('owner.fix-limit', { unit: 'CPUQuota=', container: '--cpus' }),
  'fix.descriptors-exhausted': naming('owner.fix-leak', { unit: 'LimitNOFILE=', container: '--ulimit nofile' }),
  'fix.early-exit': naming('owner.fix-restart', { unit: 'Type=oneshot', container: '--restart on-failure' }),
  'fix.missing-variable': naming('owner.fix-variable', { unit: 'Environment=', container: '--env' }),
  'fix.not-listening': () => say('fix.not-listening.loopback'),
  'fix.out-of-memory': naming('owner.fix-memory', { unit: 'MemoryMax=', container: '--memory' }),
  'fix.permission-denied': naming('owner.fix-access', { unit: 'User=', container: '--user' }),
};

export function withOwnerAdvice(cause: RootCause, kind: OwnerKind): RootCause {
  const advice = INSTEAD[cause.coded?.nextStep?.code ?? '']?.(kind);
  return advice === undefined ? cause : { ...cause, nextStep: advice.text, coded: { nextStep: codeAndValues(advice) } };
}
