// Play, step, and the time line with a mark for each fault.
import type { JSX } from 'preact';
import { stopAfter, stopBefore } from '../model/run.js';
import { Action } from './action.js';
import { Icon } from './icon.js';
import { type Session, SLOWDOWNS } from './session.js';
import { useText } from './text.js';

export function Transport({ session }: { readonly session: Session }): JSX.Element {
  const { labels } = useText();
  const { run, address, playing, seek } = session;
  const now = Math.floor(address.time);
  return (
    <div class="card transport">
      <Action shortcut="ArrowLeft" label={labels.stepBack} unavailable={now === 0} onPress={() => seek(stopBefore(run, now))}>
        <Icon name="back" />
      </Action>
      <Action shortcut="Space" class="primary play" label={playing ? labels.pause : labels.play} onPress={session.togglePlaying}>
        <Icon name={playing ? 'pause' : 'play'} />
      </Action>
      <Action
        shortcut="ArrowRight"
        label={labels.step}
        unavailable={now === run.duration}
        onPress={() => seek(stopAfter(run, now))}
      >
        <Icon name="forward" />
      </Action>
      <div class="timeline">
        <div class="marks">
          {address.faults.map(({ at, kind }, place) => (
            <i key={place} class={kind} style={{ left: `${(100 * at) / run.duration}%` }} />
          ))}
        </div>
        <input
          type="range"
          aria-label={labels.time}
          aria-valuetext={`${now} ms`}
          min={0}
          max={run.duration}
          value={now}
          onInput={({ currentTarget }) => seek(currentTarget.valueAsNumber)}
        />
      </div>
      <span class="clock">{now} ms</span>
      <select
        aria-label={labels.speed}
        title={labels.speed}
        value={session.slowdown}
        onChange={({ currentTarget }) => session.setSlowdown(Number(currentTarget.value))}
      >
        {SLOWDOWNS.map((slowdown) => (
          <option key={slowdown} value={slowdown}>
            {slowdown === 1 ? '1×' : `1/${slowdown}×`}
          </option>
        ))}
      </select>
    </div>
  );
}
