// The same keys under three placements, each as a circle with the load of every member.
import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { nameOf } from '../model/faults.js';
import { frameAt } from '../model/frames.js';
import { KEY_COUNT, loadOf, movedOf, peakOf, RING_MEMBERS, type RingFrame, type RingRun } from '../model/ring.js';
import { Action } from './action.js';
import { Values } from './live-values.js';
import type { Session } from './session.js';
import { useText } from './text.js';

const RADIUS = 104;
/** Neighbouring keys take turns on this many tracks, so that they do not hide each other. */
const TRACKS = 4;
const TRACK_WIDTH = 6;
/** More points than this would hide their arcs. */
const POINTS_DRAWN_MAX = 40;

const percent = (share: number): string => `${Math.round(100 * share)} %`;

export function RingView({ session, rings }: { readonly session: Session; readonly rings: readonly RingRun[] }): JSX.Element {
  const { labels, faults } = useText();
  const { time } = session.address;
  const { members } = frameAt(rings[0]!.frames, time);
  return (
    <>
      <section class="faults" aria-label={labels.members}>
        {RING_MEMBERS.map((id) => {
          const kind = members.includes(id) ? 'leave' : 'join';
          return (
            <Action
              key={id}
              shortcut={`${id}`}
              unavailable={kind === 'leave' && members.length === 1}
              onPress={() => session.inject(kind, id)}
            >
              <i class={`swatch hue-${id} ${kind}`} />
              {faults[kind]([nameOf(id)])}
            </Action>
          );
        })}
      </section>
      <div class="columns">
        {rings.map(({ pointsPerMember, frames }) => (
          <Placement key={pointsPerMember ?? 0} pointsPerMember={pointsPerMember} frame={frameAt(frames, time)} />
        ))}
      </div>
      <p class="legend">{labels.ringLegend}</p>
    </>
  );
}

function Placement({ pointsPerMember, frame }: Pick<RingRun, 'pointsPerMember'> & { readonly frame: RingFrame }): JSX.Element {
  const { labels, placement } = useText();
  const drawing = useMemo(() => <Circle frame={frame} />, [frame]);
  const hasChanged = frame.idealMoved > 0;
  const moved = hasChanged ? percent(movedOf(frame) / KEY_COUNT) : '–';
  return (
    <section class="card lane" aria-label={placement(pointsPerMember)}>
      <header>
        <h2>{placement(pointsPerMember)}</h2>
      </header>
      {drawing}
      <Values
        values={[
          { name: labels.moved, value: moved, note: hasChanged ? `${labels.ideal} ${percent(frame.idealMoved)}` : '' },
          { name: labels.peak, value: peakOf(frame).toFixed(2) },
        ]}
      />
      <h3>{labels.keysOwned}</h3>
      <ul class="loads">
        {frame.members.map((id) => (
          <li key={id} class={`hue-${id}`}>
            {nameOf(id)} <i style={{ width: `${Math.min(78, (150 * loadOf(frame, id)) / KEY_COUNT)}%` }} /> {loadOf(frame, id)}
          </li>
        ))}
      </ul>
    </section>
  );
}

function Circle({ frame: { points, keys, members } }: { readonly frame: RingFrame }): JSX.Element {
  const inTurn = keys.toSorted((left, right) => left.position - right.position);
  return (
    <svg class="circle" viewBox="-150 -150 300 300" aria-hidden="true">
      <circle class="rim" r={RADIUS} />
      {points.map(({ position, owner }, place) => {
        // A point owns the arc that ends at it.
        const start = place === 0 ? points.at(-1)!.position - 1 : points[place - 1]!.position;
        return (
          <circle
            key={position}
            class={`arc hue-${owner}`}
            r={RADIUS}
            pathLength={1}
            stroke-dasharray={`${position - start} 1`}
            transform={`rotate(${360 * start - 90})`}
          />
        );
      })}
      {points.length <= POINTS_DRAWN_MAX &&
        points.map(({ position, owner }) => (
          <circle key={position} class={`point hue-${owner}`} cy={-RADIUS} r={7} transform={`rotate(${360 * position})`} />
        ))}
      {inTurn.map(({ position, owner, moved }, place) => {
        const offset = 13 + TRACK_WIDTH * (place % TRACKS);
        const transform = `rotate(${360 * position}deg) translateY(${moved ? -RADIUS - offset : offset - RADIUS}px)`;
        return <circle key={position} class={`key-dot hue-${owner}`} r={moved ? 2.8 : 2.2} style={{ transform }} />;
      })}
      <text>N = {members.length}</text>
    </svg>
  );
}
