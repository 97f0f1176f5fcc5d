// The terms of a scene's formula, with the values that they have now in one lane.
import type { JSX } from 'preact';
import { nameOf } from '../model/faults.js';
import { contenderOf, fateOf, type LaneEvent, type LaneFrame, QUORUM } from '../model/lane-view.js';
import type { SceneName } from '../model/scenes.js';
import { type Text, useText } from './text.js';

export interface Value {
  readonly name: string;
  readonly value: string;
  readonly note?: string;
  readonly tone?: 'ok' | 'warn' | 'bad' | undefined;
}

export function Values({ values }: { readonly values: readonly Value[] }): JSX.Element {
  return (
    <dl class="values">
      {values.map(({ name, value, note, tone }) => (
        <div key={name} class={tone}>
          <dt>{name}</dt>
          <dd>
            {value} {note !== undefined && <small>{note}</small>}
          </dd>
        </div>
      ))}
    </dl>
  );
}

interface Moment {
  readonly scene: SceneName;
  readonly frame: LaneFrame;
  /** The events so far. */
  readonly events: readonly LaneEvent[];
  readonly time: number;
}

export function LiveValues(moment: Moment): JSX.Element {
  const { labels } = useText();
  const lastWrite = moment.events.findLast(({ kind }) => kind === 'accepts');
  const values: Partial<Record<SceneName, () => readonly Value[]>> = {
    election: () => [votes(moment, labels), timeout(moment, labels)],
    partition: () => [copies('b', moment, labels), copies('c', moment, labels)],
    overwrite: () => [copies('b', moment, labels), rounds('b', moment, labels)],
    free: () => [votes(moment, labels), copies(lastWrite?.kind === 'accepts' ? lastWrite.value : 'a', moment, labels)],
  };
  return <Values values={values[moment.scene]?.() ?? []} />;
}

const againstQuorum = (count: number): string => `${count} ${count < QUORUM ? '<' : '≥'} ${QUORUM}`;

function votes({ frame }: Moment, labels: Text['labels']): Value {
  const contender = contenderOf(frame);
  if (contender === undefined) return { name: labels.votes, value: '–' };
  const tone = contender.votes < QUORUM ? 'warn' : 'ok';
  return { name: labels.votes, value: againstQuorum(contender.votes), note: nameOf(contender.id), tone };
}

function timeout({ frame, time }: Moment, labels: Text['labels']): Value {
  const waiting = frame.members.flatMap(({ id, timeoutAt }) => (timeoutAt === undefined ? [] : [{ id, timeoutAt }]));
  const [first] = waiting.sort((left, right) => left.timeoutAt - right.timeoutAt);
  if (first === undefined) return { name: labels.firstTimeout, value: '–' };
  return { name: labels.firstTimeout, value: `${Math.max(0, first.timeoutAt - Math.floor(time))} ms`, note: nameOf(first.id) };
}

function copies(written: string, { frame, events }: Moment, labels: Text['labels']): Value {
  const name = `${labels.copies}(${written})`;
  const { copies: count, committed } = fateOf(frame, written);
  const value = againstQuorum(count);
  if (committed) return { name, value, note: labels.committed, tone: 'ok' };
  if (count > 0) return { name, value, note: labels.uncommitted, tone: 'warn' };
  const wasWritten = events.some((event) => event.kind === 'accepts' && event.value === written);
  return wasWritten ? { name, value, note: labels.overwritten, tone: 'bad' } : { name, value: '–', note: labels.notWritten };
}

/** Compares the round of a write with the highest round of any entry at its index. */
function rounds(written: string, { frame, events }: Moment, labels: Text['labels']): Value {
  const write = events.find((event) => event.kind === 'accepts' && event.value === written);
  if (write?.kind !== 'accepts') return { name: 'r′ > r', value: '–' };
  const highest = Math.max(...frame.members.map(({ log }) => log[write.index - 1]?.round ?? 0));
  const note = `${labels.index} ${write.index}`;
  if (highest <= write.round) return { name: 'r′ > r', value: `r = ${write.round}`, note };
  return { name: 'r′ > r', value: `${highest} > ${write.round}`, note, tone: 'bad' };
}
