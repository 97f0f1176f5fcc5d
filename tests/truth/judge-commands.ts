// Compares what each command reported with what it should have done, and with what ran afterwards. Pure.
import { describeStep } from './faults.js';
import { instancesOf, type Timeline, type Violation } from './timeline.js';
import { type CommandStep, FIRST_VERSIONS, type History, isCommand, type Sample } from './world.js';

type Made = History['steps'][number] & { readonly step: CommandStep };

export function judgeCommands({ history }: Timeline): Violation[] {
  const commands = history.steps.filter((made): made is Made => isCommand(made.step));
  return commands.flatMap((made) => judgeCommand(history, commands, made).map((text) => violation(made, text)));
}

const violation = ({ step, to }: Made, text: string): Violation => ({
  kind: 'false-outcome',
  at: to,
  text: `${describeStep(step)}: ${text}`,
});

function judgeCommand({ steps, samples }: History, commands: readonly Made[], made: Made): string[] {
  const { kind, component } = made.step;
  const own = commands.filter(({ step }) => step.component === component);
  const until = (next: { readonly from: number } | undefined): readonly Sample[] =>
    samples.filter(({ from, to }) => from > made.to && to < (next?.from ?? Number.POSITIVE_INFINITY));
  const later = steps.slice(steps.indexOf(made) + 1);
  const instances = instancesOf(component);
  const texts: string[] = [];
  const shouldSucceed = kind !== 'apply-broken' && kind !== 'cancel';
  if (made.succeeded !== shouldSucceed) texts.push(`it has reported a ${shouldSucceed ? 'failure' : 'success'}`);
  if (kind === 'stop' || kind === 'scale-to-zero') {
    // `reknit up` starts what was stopped on its host.
    const end = later.find(({ step }) => step.kind === 'start-hosts' || (isCommand(step) && step.component === component));
    const running = instances.filter((instance) => until(end).some(({ serving }) => instance in serving));
    return running.length === 0 ? texts : [...texts, `${running.join(', ')} served afterwards`];
  }
  const [first] = until(later[0]);
  // `scale` on one host does not wait for the instances that others start, and no command for those of a lost host.
  const missing = instances.filter((instance) => first !== undefined && !(instance in first.serving));
  if (missing.length > 0 && kind !== 'scale-back' && made.hasLostHost !== true)
    texts.push(`${missing.join(', ')} did not serve afterwards`);
  const declared = own.slice(0, own.indexOf(made) + 1).flatMap(({ step }) => ('version' in step ? [step.version] : []));
  const version = declared.at(-1) ?? FIRST_VERSIONS[component];
  const hasOther = (instance: string): boolean =>
    until(own[own.indexOf(made) + 1]).some(({ versions }) => (versions?.[instance] ?? version) !== version);
  return [
    ...texts,
    ...instances.filter(hasOther).map((instance) => `${instance} served another version than ${version} afterwards`),
  ];
}
