// Prints what `reknit watch` has found: a line for each service, then the causes of the broken ones, and what could not be seen.

import { describeState, nounOf, tellsOfFailure } from '@reknit/health';
import { describeRootCause } from '@reknit/model';
import { plural } from '@reknit/operations/common';
import { isBroken, type Look, type LookedService } from '@reknit/operations/watch';
import { labelledLines, type Row, rowsOfAccount } from './causes.js';
import { pad } from './table.js';
import type { Paint } from './terminal.js';

/** The look is all that the command does, or the start of a watch follows it. */
type Occasion = 'once' | 'start';

const UNITS = [
  [48 * 3600, 24 * 3600, 'days'],
  [2 * 3600, 3600, 'h'],
  [120, 60, 'min'],
  [0, 1, 's'],
] as const;

function age(ms: number): string {
  const seconds = Math.max(0, ms / 1000);
  const [, size, name] = UNITS.find(([from]) => seconds >= from)!;
  return `${Math.floor(seconds / size)} ${name}`;
}

function verdictOf(paint: Paint, service: LookedService, now: number): string {
  const { state, reason, since, rootCause, waiting, failedRequests } = service;
  const seen = [waiting, failedRequests].flatMap((fact) => (fact === undefined ? [] : paint.dim(`; ${fact}`))).join('');
  if (state === 'healthy' || state === 'running') return `${state === 'healthy' ? paint.green(state) : state}, ${reason}${seen}`;
  if (!isBroken(service)) return paint.dim(reason);
  const how = state === 'down' && since !== undefined ? `down for ${age(now - since)}` : state;
  return `${paint.red(how)}: ${rootCause === undefined ? reason : describeRootCause(rootCause)}`;
}

function detailsOf(paint: Paint, service: LookedService, now: number): readonly string[] {
  const { component, reason, rootCause, facts = [], lastWords, next } = service;
  const account = rowsOfAccount({ facts, ...(rootCause && { rootCause }) }, now);
  const isQuoted = facts.some(({ quote }) => quote !== undefined) || rootCause?.evidence.some(({ source }) => source === 'log');
  const rows: readonly Row[] = [
    ['state', reason],
    ...(lastWords === undefined || isQuoted ? [] : [['log', lastWords] as const]),
    ...account,
    ...(next === undefined ? [] : [['see', next] as const]),
  ];
  // Only what has a process, or has had one, is examined. The state of a stopped timer is all there is to say.
  const isUnexamined = service.facts === undefined && service.state !== 'unknown';
  const withoutCause = isUnexamined || tellsOfFailure(facts) ? reason : 'the cause is unknown';
  const headline = `${component}: ${rootCause === undefined ? withoutCause : describeRootCause(rootCause)}`;
  return [`  ${paint.bold(headline)}`, ...labelledLines(paint, headline.endsWith(reason) ? rows.slice(1) : rows), ''];
}

/** A certificate that is valid needs no line. */
function machineLines(paint: Paint, { machine }: Look): readonly string[] {
  return machine.flatMap((condition) => {
    const { kind, state, reason, next } = condition;
    if (state === 'ok') return kind === 'memory' ? `  ${paint.yellow('note')}  ${nounOf(condition)}: ${reason}` : [];
    const headline = `  ${(state === 'down' ? paint.red : paint.yellow)('warning')}  ${paint.bold(describeState(condition))}: ${reason}`;
    return [headline, ...labelledLines(paint, next === null ? [] : [['next', next]]), ''];
  });
}

function summaryOf(look: Look, occasion: Occasion): string {
  const warnings = look.machine.filter(({ state }) => state !== 'ok').length;
  if (warnings === 0) return summaryOfServices(look, occasion);
  const count = `The machine has ${plural(warnings, 'warning')}.`;
  return look.services.some(isBroken) || look.stopped.length > 0
    ? `${summaryOfServices(look, occasion)} ${count}`
    : `${count} No service was seen to fail.`;
}

function summaryOfServices({ services, stopped, lacks }: Look, occasion: Occasion): string {
  const unknown = services.filter(({ state }) => state === 'unknown').length;
  const broken = services.filter(isBroken).length - unknown;
  const unprobed = services.filter(({ state }) => state === 'running').length;
  if (services.length === 0) return 'No unit and no container was found.';
  const all = plural(services.length, 'service');
  const sentences = [
    ...(broken > 0 ? [`${broken} of ${all} ${broken === 1 ? 'is' : 'are'} broken.`] : []),
    ...(stopped.length > 0 ? [`${stopped.length} of ${all} ${stopped.length === 1 ? 'is' : 'are'} stopped.`] : []),
    ...(unknown > 0 ? [`The state of ${unknown} of ${all} is unknown.`] : []),
  ];
  if (sentences.length > 0) return sentences.join(' ');
  const hint =
    unprobed === 0 || occasion === 'start'
      ? ''
      : ' One look misses most hangs; to follow how they treat their clients, run  reknit watch -d';
  return `No failure was found in ${all}${lacks.length > 0 ? ', as far as they could be seen' : ''}.${hint}`;
}

export function lookLines(paint: Paint, look: Look, now: number, occasion: Occasion): readonly string[] {
  const { services, lacks, ignore } = look;
  const ownerOf = ({ kind, name, component }: LookedService): string => (name === component ? kind : `${kind} ${name}`);
  const nameWidth = Math.max(...services.map(({ component }) => component.length));
  const ownerWidth = Math.max(...services.map((service) => ownerOf(service).length));
  const rows = services.map(
    (each) =>
      `  ${pad(paint.bold(each.component), nameWidth)}  ${pad(paint.dim(ownerOf(each)), ownerWidth)}  ${verdictOf(paint, each, now)}`,
  );
  return [
    ...(rows.length === 0 ? [] : [...rows, '']),
    ...services.filter(isBroken).flatMap((service) => detailsOf(paint, service, now)),
    ...machineLines(paint, look),
    ...lacks.map(({ text, isFault }) => `  ${isFault ? paint.red('warning') : paint.yellow('note')}  ${text}`),
    ...(ignore === undefined ? [] : [`  ${paint.yellow('ignored')}  ${ignore.join(', ')}`]),
    `  ${summaryOf(look, occasion)}`,
  ];
}
