// The logs of a lane's members, one above the other. The entries of one round share a colour.
import type { JSX } from 'preact';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { nameOf } from '../model/faults.js';
import type { EntryView, LaneFrame, LaneRun } from '../model/lane-view.js';
import { useText } from './text.js';

const COLUMNS_MIN = 6;
const HUES = 6;

interface LogsProps {
  readonly lane: LaneRun;
  readonly frame: LaneFrame;
  readonly title: string;
}

export function Logs({ lane, frame, title }: LogsProps): JSX.Element {
  const { labels, rounds } = useText();
  // Colours follow the order of the leaders, so that the lanes look alike although they number their rounds differently.
  const led = useMemo(() => lane.events.flatMap((event) => (event.kind === 'leads' ? [event.round] : [])), [lane]);
  const length = Math.max(COLUMNS_MIN, ...frame.members.map(({ log }) => log.length));
  const places = Array.from({ length }, (_, place) => place);
  const scroller = useRef<HTMLElement>(null);
  useLayoutEffect(() => scroller.current?.scrollTo({ left: length > COLUMNS_MIN ? scroller.current.scrollWidth : 0 }), [length]);

  const show = ({ value, round, ballot, committed }: EntryView): JSX.Element => {
    const shownRound = ballot === undefined ? round : `${round}→${ballot}`;
    const words = `${value || labels.noop}, ${rounds[lane.protocol.name]} ${shownRound}, ${committed ? labels.committed : labels.uncommitted}`;
    const hue = (Math.max(0, led.indexOf(round)) % HUES) + 1;
    return (
      <span role="img" class={`entry hue-${hue}${committed ? ' committed' : ''}`} aria-label={words} title={words}>
        {value || '∅'}
        <sub>{shownRound}</sub>
      </span>
    );
  };
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: a long log scrolls, also by keyboard
    <section class="log" ref={scroller} tabIndex={0} aria-label={title}>
      <table>
        <thead>
          <tr>
            <td />
            {places.map((place) => (
              <th key={place} scope="col">
                {place + 1}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {frame.members.map(({ id, log }) => (
            <tr key={id}>
              <th scope="row">{nameOf(id)}</th>
              {places.map((place) => (
                <td key={place}>{log[place] && show(log[place])}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}
