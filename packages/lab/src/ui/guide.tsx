// The scene's story, one part at a time, beside its formula.
import type { JSX } from 'preact';
import { isGuided, startOf } from '../model/address.js';
import { frameAt } from '../model/frames.js';
import { SCENES } from '../model/scenes.js';
import { Action } from './action.js';
import { narrate } from './recovery/narration.js';
import type { Session } from './session.js';
import { useText } from './text.js';

/** Only the scene on recovery can tell the story of the reader's own run. */
function useOwnStory({ run, address: { faults, time }, playing }: Session): string {
  const { labels, recovery } = useText();
  if (run.model !== 'recovery') return labels.edited;
  const past = faults.filter(({ at }) => at <= time);
  const story = narrate(frameAt(run.frames, time), past, recovery);
  if (story === undefined) return labels.edited;
  const hasJustActed = !playing && past.at(-1)?.at === Math.floor(time);
  return hasJustActed ? `${story} ${recovery.story.pressPlay}` : story;
}

export function Guide({ session }: { readonly session: Session }): JSX.Element {
  const { labels, scenes, guideStep } = useText();
  const { address, seek, change } = session;
  const { scene, time } = address;
  const { steps } = SCENES[scene];
  const current = steps.findLastIndex((at) => at <= time);
  const guided = isGuided(address);
  const ownStory = useOwnStory(session);
  const reset = (): void => {
    const { seed, faults } = startOf(scene);
    change({ seed, faults });
    seek(0);
  };
  return (
    <section class="card guide">
      <div class="story">
        <h1>{scenes[scene].title}</h1>
        <p aria-live="polite">{guided || scene === 'free' ? scenes[scene].steps[current] : ownStory}</p>
        <div class="parts">
          {!guided && (
            <button type="button" onClick={reset}>
              {labels.reset}
            </button>
          )}
          {guided && steps.length > 1 && (
            <>
              <Action shortcut="P" unavailable={current === 0} onPress={() => seek(steps[current - 1]!)}>
                {labels.previous}
              </Action>
              <Action
                shortcut="N"
                class="primary"
                unavailable={current === steps.length - 1}
                onPress={() => seek(steps[current + 1]!)}
              >
                {labels.next}
              </Action>
              <span class="dots">
                {steps.map((at, step) => (
                  <button
                    key={at}
                    type="button"
                    aria-label={guideStep(step + 1)}
                    aria-current={step === current ? 'step' : undefined}
                    onClick={() => seek(at)}
                  >
                    {step + 1}
                  </button>
                ))}
              </span>
            </>
          )}
        </div>
      </div>
      <section class="formula" aria-label={labels.formula}>
        {scenes[scene].formula.map((line) => (
          <code key={line}>{line}</code>
        ))}
        <p>{scenes[scene].symbols}</p>
      </section>
    </section>
  );
}
