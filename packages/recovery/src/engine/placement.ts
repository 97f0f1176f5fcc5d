// The engine's ties to where instances run: the hosts of each subject as its policy declares them, the guards that are told to begin
// and to end, and the controller's orders.
import { sleep } from '@reknit/runtime';
import type { Candidacy } from '../controller/candidacy.js';
import type { Incident } from '../incidents/incident.js';
import { incidentKey } from '../incidents/incident-id.js';
import { decodeIncident } from '../incidents/merge.js';
import { EVERYTHING } from '../journal/entries.js';
import { Dispatcher } from '../placement/dispatcher.js';
import type { HostRestraint } from '../placement/host-restraint.js';
import type { Leash } from '../placement/leash.js';
import type { Movable } from '../placement/place.js';
import { Places } from '../placement/places.js';
import { whyNot } from '../recover/why-not.js';
import type { Desk } from './desk.js';
import type { Guard } from './guard.js';
import { agentView } from './host-view.js';

export interface PlacementOptions {
  readonly desk: Desk;
  readonly candidacy: Candidacy;
  readonly host: string;
  readonly leash: Leash | undefined;
  readonly guardOf: (subject: string) => Guard;
}

export class Placement {
  readonly dispatcher: Dispatcher;
  readonly places: Places;
  readonly #options: PlacementOptions;

  constructor(options: PlacementOptions) {
    this.#options = options;
    const { desk, candidacy, host, leash, guardOf } = options;
    const { runtime, store, agentId, observer, settings, driver } = desk;
    const common = { clock: runtime.clock, store, observer, callTimeoutMs: settings.probeTimeoutMs, stamp: () => desk.stamp() };
    this.places = new Places(
      {
        ...common,
        host,
        agentId,
        movables: movablesOf(desk),
        journal: desk.journal,
        ownRestraints: () => ownRestraints(desk, host),
      },
      {
        onHere: (subject, incident) => void this.#arrive(subject, incident),
        onAway: (subject, reason, how) => guardOf(subject).leave(reason, how),
        onHold: (subjects, until) => leash?.hold(subjects, until),
        roomFor: async (subject) => await driver.roomFor?.(subject),
        tell: (subject, text) => desk.decide(subject, text),
      },
    );
    desk.places = this.places;
    this.dispatcher = new Dispatcher({
      ...common,
      candidacy,
      answers: async (subject, endpoint) =>
        (await driver.identifyAt(subject, endpoint, settings.probeTimeoutMs).catch(() => undefined)) !== undefined,
      objectionTo: (subject) =>
        whyNot('relocate', { subject, asker: 'controller', view: { ...agentView(desk), restraints: [] } })[0]?.text,
      policyOf: (subject) => (driver.subjects.includes(subject) ? desk.policy(subject) : undefined),
      onWritten: (incident, text) => desk.tellForeign(incident, text),
      tell: (subject, text) => desk.decide(subject, text),
    });
  }

  begin(): void {
    this.places.begin();
  }

  whyUnshared(): string | undefined {
    const { failure } = this.places.publisher;
    if (failure === undefined) return undefined;
    return `the store has not taken this host's pauses and modes (${failure}): they hold here, and bind the controller once it has`;
  }

  /** What is left in order is taken by nobody, so nothing has to end it; nor where nothing lives. Never rejects. */
  async end(living: readonly string[]): Promise<void> {
    this.dispatcher.term.end();
    const isLeft = await this.places.end(living);
    if (isLeft || living.length === 0) this.#options.leash?.release();
  }

  /** With the incident that it was moved for, unless this agent has it already. */
  async #arrive(subject: string, id: string | undefined): Promise<void> {
    const { desk, guardOf } = this.#options;
    const isHere = (): boolean => desk.places.objectionTo(subject) === undefined;
    const isKnown = id === undefined || desk.journal.memory.incidents.has(id);
    const incident = isKnown ? undefined : await this.#readIncident(id, isHere);
    if (isHere()) guardOf(subject).arrive(incident);
  }

  /** Without it nobody would finish it: it is asked for as long as the subject is to run here. */
  async #readIncident(id: string, isHere: () => boolean): Promise<Incident | undefined> {
    const { store, settings, runtime } = this.#options.desk;
    const call = { timeoutMs: settings.probeTimeoutMs };
    while (isHere()) {
      const found = await store.get('_system', incidentKey(id), call).catch(() => 'no answer' as const);
      if (found !== 'no answer') return found === undefined ? undefined : decodeIncident(found.value);
      await sleep(runtime.clock, ASK_AGAIN_MS);
    }
    return undefined;
  }
}

const ASK_AGAIN_MS = 250;

function movablesOf(desk: Desk): readonly Movable[] {
  return desk.driver.subjects.flatMap((subject): readonly Movable[] => {
    const { hosts = [], whenCutOff = 'stop', mode, moveAfterMs } = desk.policy(subject);
    // Who may run on one only has nowhere to move to, and nobody begins it beside that one.
    if (hosts.length < 2) return [];
    return [
      {
        subject,
        hosts,
        whenCutOff,
        digest: desk.policy(subject).digest,
        moves: mode === 'active' ? 'by itself' : 'when asked',
        ...(moveAfterMs === undefined ? {} : { moveAfterMs }),
        ...(desk.isMember(subject) ? { endpoint: desk.driver.endpoint(subject) } : {}),
      },
    ];
  });
}

function ownRestraints(desk: Desk, host: string): readonly HostRestraint[] {
  const { restraints, killSwitch } = agentView(desk);
  const stops = desk.driver.subjects.flatMap((scope) => {
    const { mark } = desk.recall(scope);
    // A stop of everything is told by the host's record.
    const isShared = mark !== undefined && !mark.endsWithAgent && desk.isPlannedDown(scope);
    return isShared ? [{ host, scope, until: mark.until, plannedStop: { by: mark.by } }] : [];
  });
  return [
    ...restraints.map(({ scope, until, ...restraint }) => ({ host, scope, until, restraint })),
    ...(killSwitch === undefined || killSwitch.state === 'absent' ? [] : [{ host, scope: EVERYTHING, killSwitch }]),
    ...stops,
  ];
}
