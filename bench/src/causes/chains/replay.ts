// Traces a failure again from recorded facts, without any server.
import { say } from '@reknit/base/codes';
import { joinFacts } from '@reknit/diagnosis';
import {
  baseFactsOf,
  type CauseFacts,
  factsOfOthers,
  findRootCause,
  outlookOf,
  type Place,
  type Testimony,
  testimonyOf,
  traceFailure,
} from '@reknit/diagnosis/causes';
import type { Recorded as Account } from '@reknit/health';
import type { BaseFact, LastProgram, RootCause } from '@reknit/model';

export interface Recorded {
  readonly host: string;
  readonly component: string;
  readonly facts: CauseFacts;
}

interface Replayed extends Account {
  /** It is absent if the symptom's own program would get the trial restart. */
  readonly last: LastProgram | undefined;
}

/**
 * @param recording one examination of each instance, that of the symptom first
 * @param late the instances whose hosts do not answer in time
 */
export async function replayAccount(recording: readonly Recorded[], late: readonly string[] = []): Promise<Replayed> {
  const places = recording.map(
    ({ host, component, facts }): Place => ({
      subject: facts.subject,
      component,
      host,
      listens: facts.traffic?.listens ?? [],
      calls:
        facts.about === 'changes'
          ? recording.flatMap((each) =>
              each.facts.traffic?.listens.some((at) => facts.traffic?.declared.includes(at)) ? each.component : [],
            )
          : facts.dependencies.flatMap(({ name, relation }) => (relation === 'declared' ? name : [])),
      isServing: facts.probe?.outcome === 'good' || facts.about === 'changes',
      job: facts.isJob ? 'sound' : undefined,
    }),
  );
  const testify = (place: Place): Testimony => {
    const { facts } = recording[places.indexOf(place)]!;
    if (late.includes(place.subject))
      return {
        signs: { state: place.isServing || place.job ? 'passing' : 'failing', clues: [], isWaiting: false, isPartial: true },
        leads: [],
        absence: say('term.no-answer', { host: place.host }),
      };
    return testimonyOf({ rootCause: findRootCause(facts), outlook: outlookOf(facts), facts: baseFactsOf(facts) }, place, places)!;
  };
  const origin = { ...testify(places[0]!), place: places[0]! };
  const heard: BaseFact[] = [];
  const ask = async (place: Place): Promise<Testimony> => {
    const testimony = testify(place);
    if (place.component !== origin.place.component) heard.push(...(testimony.facts ?? []));
    return testimony;
  };
  const agoMs = origin.signs.troubleMs ?? 0;
  const { cause: rootCause = origin.cause, last } = await traceFailure(origin, agoMs, { places, ask });
  const others = factsOfOthers(heard, rootCause?.chain?.at(-1)?.subject, recording[0]!.facts.at - agoMs);
  return { rootCause, facts: joinFacts(origin.facts, others), last };
}

export const replay = async (recording: readonly Recorded[], late: readonly string[] = []): Promise<RootCause | undefined> =>
  (await replayAccount(recording, late)).rootCause;

/** Returns each examination of the component together with the nearest ones of the other instances. */
export function momentsIn(all: readonly Recorded[], component: string): readonly (readonly Recorded[])[] {
  return all
    .filter((each) => each.component === component && (each.facts.caller ?? each.facts.about) === undefined)
    .map((origin) => {
      const distanceOf = ({ facts }: Recorded): number => Math.abs(facts.at - origin.facts.at);
      const others = all
        .filter(({ facts }) => facts.subject !== origin.facts.subject)
        .sort((a, b) => distanceOf(b) - distanceOf(a));
      return [origin, ...new Map(others.map((each) => [each.facts.subject, each])).values()];
    });
}
