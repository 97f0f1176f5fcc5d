// Host c has missed a release behind a link, so its digests equal those of the others.
import { expect, test } from 'vitest';
import type { HealthEvidence, HostEvidence } from '../../health/src/conditions/evidence.js';
import { markOf, revisionConditions } from '../../health/src/conditions/revisions.js';
import { FleetView } from '../src/moves/fleet-view.js';
import { chooseTarget } from '../src/moves/plan.js';
import type { MoveRequest } from '../src/placement/move-record.js';
import type { Place } from '../src/placement/place.js';
import { planMoves } from '../src/placement/plan-moves.js';
import { isUnfit } from '../src/placement/unfit-hosts.js';

function hostWith(name: string, release: string, problem?: string): HostEvidence {
  const components = [{ name: 'web', hosts: [], mark: markOf({ instances: 1, policy: { digest: 'same' }, release }) }];
  const declaration = { revision: 2, isChanging: false, components, problem };
  const subjects = [{ subject: 'web-1', component: 'web', activity: 'serving' }] as const;
  return { name, ageMs: 0, report: { declaration, subjects, canPage: false, alarms: [] } };
}

const hosts = [hostWith('a', '/srv/v2'), hostWith('b', '/srv/v2'), hostWith('c', '/srv/v1', 'v2 is not there')];

class OpenFleet extends FleetView {
  override availabilityOf = () => 'open' as const;
}

test.each([
  ['drain', ['a', 'c'], { text: 'host c is behind, because v2 is not there', isPassing: false }],
  ['drain', ['c', 'a'], 'a'],
  ['stop', ['a', 'c', 'b'], 'b'],
  ['stop', ['a', 'c'], 'c'],
])('a %s of the first of %j chooses %j', (cause, allowed, expected) => {
  const place = { subject: 'web-1', hosts: allowed, where: { kind: 'at', host: allowed[0] } } as Place;
  const fleet = new OpenFleet({ records: new Map(), places: () => [place], hosts: () => hosts, policyOf: () => undefined });
  expect(chooseTarget(place, { id: 'move', cause } as MoveRequest, fleet, new Map())).toEqual(expected);
});

test.each([
  [['a', 'c', 'b'], 'b'],
  [['a', 'c'], 'c'],
])('after the loss of the first of %j the controller chooses %s', (allowed, expected) => {
  const place = { subject: 'web-1', hosts: allowed, moves: 'by itself', where: { kind: 'at', host: 'a', since: 0 } } as Place;
  const open = new Set(allowed.slice(1));
  const moves = planMoves({
    places: [place],
    held: open,
    open,
    epoch: 1,
    ageMs: () => 0,
    isUnfit: (each, to) => isUnfit(each, to, [], hosts),
  });
  expect(moves.map(({ to }) => to)).toEqual([expected]);
});

test('the status names the release of each host', () => {
  const [condition] = revisionConditions({ hosts, now: 0 } as HealthEvidence);
  expect(condition?.reason).toContain('release v2 on b, revision 2 with release v1 on c');
});
