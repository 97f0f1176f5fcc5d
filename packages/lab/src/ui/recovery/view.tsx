// The scene on recovery: its faults, the chain of services, the figures of its outages, and the incident of one service.
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Fault } from '../../model/faults.js';
import { frameAt } from '../../model/frames.js';
import {
  figuresOf,
  isServed,
  outagesUntil,
  PROBING,
  type RecoveryFrame,
  SERVICES,
  type ServiceView,
} from '../../model/recovery/recovery-view.js';
import { Action } from '../action.js';
import { Values } from '../live-values.js';
import type { Session } from '../session.js';
import { useText } from '../text.js';
import { IncidentSteps, PhasePill, seconds } from './incident-steps.js';

const TONES = { serving: 'ok', waiting: 'warn', starting: 'accent', failing: 'bad', frozen: 'bad', crashed: 'bad' } as const;

interface ViewProps {
  readonly session: Session;
  readonly frames: readonly RecoveryFrame[];
}

interface Choice {
  readonly frame: RecoveryFrame;
  readonly picked: number;
  readonly pick: (member: number) => void;
}

export function RecoveryView({ session, frames }: ViewProps): JSX.Element {
  const { labels } = useText().recovery;
  const { time, faults } = session.address;
  const frame = frameAt(frames, time);
  // The page follows the service of the last fault, unless the user has picked another one since.
  const last = faults.findLast(({ at, members }) => at <= time && members.length > 0);
  const [own, setOwn] = useState<{ readonly member: number; readonly after: Fault | undefined }>();
  const picked = own !== undefined && own.after === last ? own.member : (last?.members[0] ?? SERVICES.length);
  const choice: Choice = { frame, picked, pick: (member) => setOwn({ member, after: last }) };
  return (
    <>
      <FaultBar session={session} {...choice} />
      <section class="card lane" aria-label={labels.system}>
        <Chain {...choice} />
        <Outages session={session} frames={frames} />
      </section>
      <IncidentSteps service={frame.services[picked - 1]!} origin={frame.origin} />
    </>
  );
}

const needsApproval = ({ incident }: ServiceView): boolean =>
  incident?.phase.kind === 'awaiting-approval' && incident.approval?.fingerprint !== incident.phase.fingerprint;

function FaultBar({ session, frame, picked, pick }: Choice & Pick<ViewProps, 'session'>): JSX.Element {
  const {
    labels: common,
    recovery: { labels },
  } = useText();
  const { inject, change, address } = session;
  const service = frame.services[picked - 1]!;
  const { state } = service;
  const pause = state === 'frozen' ? 'resume' : 'freeze';
  const isAgentDead = frame.agentPid === undefined;
  const canApprove = !isAgentDead && needsApproval(service);
  return (
    <section class="faults docked" aria-label={common.faults}>
      <fieldset class="segments" aria-label={labels.service}>
        {SERVICES.map((name, place) => (
          <Action key={name} shortcut={`${place + 1}`} pressed={place + 1 === picked} onPress={() => pick(place + 1)}>
            {name}
          </Action>
        ))}
      </fieldset>
      <Action shortcut="C" unavailable={state === 'crashed'} onPress={() => inject('crash', picked)}>
        {common.crash}
      </Action>
      <Action shortcut="F" unavailable={state === 'crashed'} onPress={() => inject(pause, picked)}>
        {common[pause]}
      </Action>
      <Action shortcut="E" unavailable={state !== 'serving' && state !== 'waiting'} onPress={() => inject('fail', picked)}>
        {labels.fail}
      </Action>
      <Action shortcut="X" unavailable={address.faults.length === 0} onPress={() => change({ faults: [] })}>
        {labels.clear}
      </Action>
      <fieldset class="segments apart" aria-label={labels.mode}>
        {(['active', 'passive'] as const).map((mode) => (
          <button
            key={mode}
            type="button"
            aria-pressed={mode === frame.mode}
            aria-disabled={isAgentDead}
            onClick={() => isAgentDead || mode === frame.mode || inject(mode)}
          >
            {labels[mode]}
          </button>
        ))}
      </fieldset>
      <Action
        shortcut="A"
        class={canApprove ? 'primary' : ''}
        unavailable={!canApprove}
        onPress={() => inject('approve', picked)}
      >
        {labels.approve}
      </Action>
      <Action shortcut="K" unavailable={isAgentDead} onPress={() => inject('kill')}>
        {labels.kill}
      </Action>
    </section>
  );
}

function Chain({ frame, picked, pick }: Choice): JSX.Element {
  const { labels, states, probes } = useText().recovery;
  const { agentPid, services } = frame;
  return (
    <div class="chain">
      <div class={isServed(frame) ? 'party ok' : 'party bad'}>
        <b>{labels.clients}</b>
        <strong>{isServed(frame) ? labels.served : labels.notServed}</strong>
      </div>
      {services.map(({ name, state, pid, probe, incident }, place) => (
        <button
          key={name}
          type="button"
          class={`party service ${TONES[state]}`}
          aria-pressed={place + 1 === picked}
          onClick={() => pick(place + 1)}
        >
          <b>
            {name} <small>{pid !== undefined && `pid ${pid}`}</small>
          </b>
          <strong>{states[state]}</strong>
          <small>
            {labels.probe}: {probe === undefined ? '–' : probes[probe.outcome]}
            {probe !== undefined && probe.failures > 0 && ` ${probe.failures}/${PROBING.failures}`}
          </small>
          <PhasePill incident={incident} />
        </button>
      ))}
      <div class={agentPid === undefined ? 'party agent bad' : 'party agent accent'}>
        <b>
          {labels.agent} <small>{agentPid !== undefined && `pid ${agentPid}`}</small>
        </b>
        <strong>{agentPid === undefined ? labels.agentDead : labels.agentRuns}</strong>
      </div>
    </div>
  );
}

function Outages({ session, frames }: ViewProps): JSX.Element {
  const { labels } = useText().recovery;
  const now = Math.floor(session.address.time);
  const outages = outagesUntil(frames, now);
  const figures = figuresOf(outages, now);
  const percent = (ms: number): string => `${(100 * ms) / session.run.duration}%`;
  const span = (tone: string, from: number, to: number): JSX.Element => (
    <i key={`${tone} ${from}`} class={tone} style={{ left: percent(from), width: percent(to - from) }} />
  );
  return (
    <div class="outages">
      <div>
        <div class="uptime">
          {span('ok', 0, now)}
          {outages.flatMap(({ from, to = now, detectedAt = to }) => [
            span('bad', from, detectedAt),
            span('warn', detectedAt, to),
          ])}
        </div>
        <ul class="legend">
          <li>
            <i class="ok" />
            {labels.served}
          </li>
          <li>
            <i class="bad" />
            {labels.undetected}
          </li>
          <li>
            <i class="warn" />
            {labels.inRepair}
          </li>
        </ul>
      </div>
      <Values
        values={[
          ...(['mttd', 'mttr', 'mttf'] as const).map((name) => ({ name: labels[name], value: seconds(figures[name]) })),
          { name: labels.availability, value: `${(100 * figures.availability).toFixed(1)} %` },
        ]}
      />
    </div>
  );
}
