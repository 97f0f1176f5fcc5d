// The heartbeats that n2 has heard, the curve of phi so far, and the terms of its formula.
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { frameAt } from '../model/frames.js';
import { PHI_PAUSE_MS, PHI_THRESHOLD, type PhiRun } from '../model/phi.js';
import { Action } from './action.js';
import { Values } from './live-values.js';
import type { Session } from './session.js';
import { useText } from './text.js';

const WIDTH_MIN = 240;
const HEIGHT = 330;
const PLOT = { left: 36, right: 12, top: 12, bottom: 252 };
const BEATS_Y = 284;
/** Phi grows without bound, and is cut off here. */
const PHI_SHOWN_MAX = 12;
const TIME_LABEL_WIDTH = 90;

/** The probability itself would underflow to 0 at a high phi. */
const probabilityOf = (phi: number): string =>
  phi < 3 ? (10 ** -phi).toFixed(3) : `${(10 ** (Math.ceil(phi) - phi)).toFixed(1)}e−${Math.ceil(phi)}`;

interface PhiProps {
  readonly session: Session;
  readonly run: PhiRun;
}

export function PhiView({ session, run }: PhiProps): JSX.Element {
  const { labels, faults } = useText();
  const { phi, silence, mean, deviation, suspected, frozen } = frameAt(run.frames, session.address.time);
  const pause = frozen ? 'resume' : 'freeze';
  const tone = suspected ? 'bad' : 'ok';
  return (
    <>
      <section class="faults" aria-label={labels.faults}>
        <Action shortcut="F" onPress={() => session.inject(pause, 1)}>
          {faults[pause](['n1'])}
        </Action>
        <Action shortcut="D" onPress={() => session.inject('drop', 1, 2)}>
          {labels.dropHeartbeat}
        </Action>
      </section>
      <section class="card lane">
        <header>
          <h2>{labels.phiChart}</h2>
          <span class={`pill ${tone}`}>{suspected ? labels.suspected : labels.trusted}</span>
        </header>
        <Values
          values={[
            { name: 'phi', value: `${phi.toFixed(2)} ${phi < PHI_THRESHOLD ? '<' : '≥'} ${PHI_THRESHOLD}`, tone },
            { name: 'P(X > t)', value: probabilityOf(phi) },
            { name: `t, ${labels.silence}`, value: `${silence} ms` },
            { name: `µ, ${labels.mean}`, value: `${mean.toFixed(1)} ms` },
            { name: `σ, ${labels.deviation}`, value: `${deviation.toFixed(1)} ms` },
            { name: `a, ${labels.acceptablePause}`, value: `${PHI_PAUSE_MS} ms` },
          ]}
        />
        <Chart session={session} run={run} />
      </section>
    </>
  );
}

/** It is drawn in pixels, so that its text keeps its size on a phone. */
function Chart({ session, run }: PhiProps): JSX.Element {
  const { labels } = useText();
  const box = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(WIDTH_MIN);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(Math.max(WIDTH_MIN, entry!.contentRect.width)));
    observer.observe(box.current!);
    return () => observer.disconnect();
  }, []);
  const { duration } = session.run;
  const now = Math.floor(session.address.time);
  const right = width - PLOT.right;
  const x = (at: number): number => PLOT.left + ((right - PLOT.left) * at) / duration;
  const y = (phi: number): number => PLOT.bottom - ((PLOT.bottom - PLOT.top) * Math.min(phi, PHI_SHOWN_MAX)) / PHI_SHOWN_MAX;
  const curve = run.frames
    .slice(0, now + 1)
    .map(({ at, phi }) => `${x(at).toFixed(1)} ${y(phi).toFixed(1)}`)
    .join('L');
  const events = run.events.filter(({ at }) => at <= now);
  const endOfSuspicion = (since: number): number => events.find(({ at, kind }) => kind === 'trusted' && at >= since)?.at ?? now;
  const labelEvery = 100 * Math.ceil((duration * TIME_LABEL_WIDTH) / width / 100);
  const times = Array.from({ length: Math.ceil(duration / labelEvery) }, (_, step) => step * labelEvery);
  return (
    <div class="chart" ref={box}>
      <svg width={width} height={HEIGHT} role="img" aria-label={labels.phiChart}>
        {events
          .filter(({ kind }) => kind === 'suspected')
          .map(({ at }) => (
            <rect
              key={at}
              class="suspicion"
              x={x(at)}
              y={PLOT.top}
              width={x(endOfSuspicion(at)) - x(at)}
              height={PLOT.bottom - PLOT.top}
            />
          ))}
        {[0, 4, PHI_THRESHOLD, PHI_SHOWN_MAX].map((phi) => (
          <g key={phi}>
            <path class={phi === PHI_THRESHOLD ? 'threshold' : 'grid'} d={`M${PLOT.left} ${y(phi)}H${right}`} />
            <text x={PLOT.left - 8} y={y(phi) + 4} text-anchor="end">
              {phi === PHI_SHOWN_MAX ? `≥${phi}` : phi}
            </text>
          </g>
        ))}
        <text class="limit" x={PLOT.left + 4} y={y(PHI_THRESHOLD) - 7}>
          {labels.threshold}
        </text>
        <path class="area" d={`M${curve}V${PLOT.bottom}H${PLOT.left}z`} />
        <path class="curve" d={`M${curve}`} />
        <path class="now" d={`M${x(now)} ${PLOT.top}V${BEATS_Y + 12}`} />
        <circle class="head" cx={x(now)} cy={y(run.frames[now]!.phi)} r={5} />
        <text x={PLOT.left + 4} y={BEATS_Y - 12}>
          {labels.heartbeats}
        </text>
        <path class="grid" d={`M${PLOT.left} ${BEATS_Y}H${right}`} />
        {events.map(
          ({ at, kind }) =>
            (kind === 'heard' || kind === 'lost') && <circle key={at} class={kind} cx={x(at)} cy={BEATS_Y} r={4} />,
        )}
        {times.map((at) => (
          <text key={at} x={x(at)} y={HEIGHT - 12} text-anchor="middle">
            {at} ms
          </text>
        ))}
      </svg>
    </div>
  );
}
