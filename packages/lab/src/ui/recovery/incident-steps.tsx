// The engine's record of one incident, as its four steps side by side.
import { means, say } from '@reknit/base/codes';
import type { Hypothesis, Incident, PhaseKind } from '@reknit/model';
import type { JSX } from 'preact';
import { leadingHypotheses, type ServiceView } from '../../model/recovery/recovery-view.js';
import { useText } from '../text.js';

interface StepProps extends Pick<ServiceView, 'heldBy'> {
  readonly incident: Incident;
  readonly origin: number;
}

interface Step {
  readonly name: 'detect' | 'diagnose' | 'recover' | 'verify';
  readonly phases: readonly PhaseKind[];
  readonly Content: (props: StepProps) => JSX.Element;
}

const STEPS: readonly Step[] = [
  { name: 'detect', phases: ['suspected', 'detected'], Content: Detection },
  { name: 'diagnose', phases: ['diagnosed'], Content: Evidence },
  { name: 'recover', phases: ['planned', 'awaiting-approval', 'recovering', 'escalated'], Content: Plan },
  { name: 'verify', phases: ['verifying'], Content: Verification },
];
const TONES: Partial<Record<PhaseKind, string>> = {
  suspected: 'warn',
  'awaiting-approval': 'warn',
  escalated: 'bad',
  resolved: 'ok',
  expired: 'plain',
};
const MARKS = { succeeded: '✓', failed: '✗', interrupted: '✗', running: '…' };

export const seconds = (ms: number | undefined): string => (ms === undefined ? '–' : `${(ms / 1000).toFixed(2)} s`);

export function PhasePill({ incident }: Pick<ServiceView, 'incident'>): JSX.Element {
  const { labels, phases } = useText().recovery;
  if (incident === undefined) return <span class="pill plain">{labels.noIncident}</span>;
  if (incident.phase.kind === 'recovering' && incident.runs.at(-1)?.action === 'wait')
    return <span class="pill plain">{labels.leftRunning}</span>;
  return <span class={`pill ${TONES[incident.phase.kind] ?? 'accent'}`}>{phases[incident.phase.kind]}</span>;
}

export function IncidentSteps({ service, origin }: { readonly service: ServiceView; readonly origin: number }): JSX.Element {
  const { labels, incidentOf } = useText().recovery;
  const { incident, heldBy } = service;
  return (
    <section class="card lane incident">
      <header>
        <h2>{incidentOf(service.name)}</h2>
        <PhasePill incident={incident} />
      </header>
      <ol class="steps">
        {STEPS.map(({ name, phases, Content }, place) => (
          <li key={name} class={name} aria-current={incident && phases.includes(incident.phase.kind) ? 'step' : undefined}>
            <h3>
              {place + 1} · {labels[name]}
            </h3>
            {incident?.history.some(({ phase }) => phases.includes(phase)) ? (
              <Content incident={incident} heldBy={heldBy} origin={origin} />
            ) : (
              <p class="none">{labels.notYet}</p>
            )}
          </li>
        ))}
      </ol>
    </section>
  );
}

function Row({ text, mark }: { readonly text: string; readonly mark: string }): JSX.Element {
  return (
    <p class="row">
      <span>{text}</span> <b>{mark}</b>
    </p>
  );
}

function Detection({ incident: { moments, history }, origin }: StepProps): JSX.Element {
  const { labels, signs, phases } = useText().recovery;
  const suspicion = moments.onsetSource === 'signal' ? signs.probe : signs.silence;
  return (
    <>
      <p>{history[0]?.phase === 'suspected' ? suspicion : signs.exit}</p>
      <Row text={labels.onset} mark={seconds(moments.onset - origin)} />
      {history
        .filter(({ phase }) => phase === 'suspected' || phase === 'detected')
        .map(({ phase, at }) => (
          <Row key={phase} text={phases[phase]} mark={seconds(at - origin)} />
        ))}
    </>
  );
}

function Evidence({ incident: { diagnosis } }: StepProps): JSX.Element {
  const { labels, said, finding } = useText().recovery;
  const outcomeOf = ({ fault, ruledOut, score }: Hypothesis): string =>
    ruledOut ? labels.ruledOut : `${fault === diagnosis?.verdict ? `${labels.verdict}, ` : ''}Σ ${score}`;
  return (
    <>
      {diagnosis?.verdict === 'not-enough-evidence' && <p>{labels.noVerdict}</p>}
      {diagnosis &&
        leadingHypotheses(diagnosis).map((each) => (
          <div key={each.fault} class={each.fault === diagnosis.verdict ? 'hypothesis accent' : 'hypothesis'}>
            <Row text={`${each.fault}: ${said(say(`fault.${each.fault}`))}`} mark={outcomeOf(each)} />
            {[...each.for, ...each.against].map((found) => (
              <Row
                key={found.id}
                text={finding(found)}
                mark={found.weight === 'rules-out' ? '✗' : `${found.weight > 0 ? '+' : ''}${found.weight}`}
              />
            ))}
          </div>
        ))}
    </>
  );
}

function Plan({ incident: { plan, runs, approval, phase }, heldBy, origin }: StepProps): JSX.Element {
  const { labels, said } = useText().recovery;
  const markOf = (place: number): string => {
    const run = runs.findLast(({ step, attempt }) => step === place && attempt > (plan?.since ?? 0));
    return run === undefined ? '' : MARKS[run.outcome ?? 'running'];
  };
  // The engine's own sentence names a command, where this page has a button.
  const reasons = heldBy.map((reason) => (means(reason, 'restraint.approval') ? say('restraint.passive') : reason));
  return (
    <>
      {plan?.steps.map((step, place) => {
        const isFallBack = place > 0 && step.rung !== plan.steps[place - 1]!.rung;
        return (
          step.skipped === undefined && (
            <Row key={place} text={`${isFallBack ? `${labels.otherwise} ` : ''}${said(step)}`} mark={markOf(place)} />
          )
        );
      })}
      {approval && <Row text={labels.approved} mark={seconds(approval.at - origin)} />}
      {plan && (
        <p class="none">
          {labels.mayLose} · {said({ text: plan.expectedLoss, ...plan.coded?.expectedLoss })}
        </p>
      )}
      {phase.kind === 'escalated' && <p class="held bad">{said({ text: phase.reason, ...phase })}</p>}
      {reasons.map((reason) => (
        <p key={reason.text} class="held warn">
          {said(reason)}
        </p>
      ))}
    </>
  );
}

function Verification({ incident: { readings, phase, history }, origin }: StepProps): JSX.Element {
  const { labels, checks, phases } = useText().recovery;
  const since = history.findLast((entry) => entry.phase === 'verifying')?.at ?? 0;
  return (
    <>
      {Object.entries(checks).map(([name, text]) => (
        <Row
          key={name}
          text={text}
          mark={readings.findLast(({ check, at }) => check === name && at >= since)?.ok ? MARKS.succeeded : MARKS.running}
        />
      ))}
      {phase.kind === 'resolved' && <Row text={phases.resolved} mark={seconds(phase.at - origin)} />}
      {phase.kind === 'resolved' && phase.by === 'itself' && <p class="none">{labels.byItself}</p>}
    </>
  );
}
