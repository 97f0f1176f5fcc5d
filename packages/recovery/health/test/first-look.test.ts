// What a watch pages when it gets its first channel, on a machine that has old failures.
import { say } from '@reknit/base/codes';
import type { HumanPage } from '@reknit/model';
import { expect, it } from 'vitest';
import { condense, emptyMemory, remember } from '../../model/src/state/journal/entries.js';
import { conditionOf, type HealthCondition } from '../src/conditions/condition.js';
import type { HostEvidence } from '../src/conditions/evidence.js';
import type { PagerOutput } from '../src/pages/contract.js';
import { BLANK_PAGER_MEMORY, decidePages } from '../src/pages/pager.js';

const service = (name: string, judgement: object): HealthCondition =>
  conditionOf('component', name, { state: 'down', reason: say('component.unfinished'), evidenceAt: 0, ...judgement });
const down = (name: string): HealthCondition => service(name, { reason: { text: `${name} has crashed` }, outage: true });
const degraded = (name: string): HealthCondition => service(name, { state: 'degraded', reason: { text: 'it is slow' } });
const ok = (name: string): HealthCondition => service(name, { state: 'ok' });

class Watch {
  alarms: PagerOutput['alarms'] = [];
  readonly #host: string;
  #journal = emptyMemory();
  #memory = BLANK_PAGER_MEMORY;
  #isFirstLook = true;
  #now = 1000;

  constructor(host = 'a') {
    this.#host = host;
  }

  get report(): HostEvidence {
    return { name: this.#host, ageMs: 0, report: { subjects: [], canPage: true, alarms: this.alarms } };
  }

  /** Reviews once a second, and returns the pages that go to a channel. */
  during(seconds: number, conditions: readonly HealthCondition[], hosts: readonly HostEvidence[] = []): HumanPage[] {
    return Array.from({ length: seconds }, () => this.#review(conditions, hosts)).flat();
  }

  restart(): void {
    const lines = condense(this.#journal);
    [this.#journal, this.#memory] = [emptyMemory(), BLANK_PAGER_MEMORY];
    for (const line of lines) remember(this.#journal, line);
  }

  #review(conditions: readonly HealthCondition[], hosts: readonly HostEvidence[]): HumanPage[] {
    const [now, host, journal] = [(this.#now += 1000), this.#host, this.#journal];
    const output = decidePages(this.#memory, {
      ...{ now, wall: now, stamp: now, conditions, needs: [], host, agentId: host, hosts, channels: [{}] },
      ...{ openPages: journal.unresolvedPages, usedKeys: journal.pageKeys, incidents: journal.incidents },
      ...{ isDelivered: () => true, latenessMs: 0, isStopping: false, isFirstLook: this.#isFirstLook },
      subjects: {
        conditionIdOf: () => undefined,
        componentOf: () => undefined,
        well: () => [],
        hasFinished: () => false,
        resolvedElsewhere: () => undefined,
        isBeingExamined: () => false,
        findingsOf: () => ({}),
      },
    });
    [this.#memory, this.alarms] = [output.memory, output.alarms];
    if (output.endsFirstLook) this.#isFirstLook = false;
    for (const page of output.pages) {
      remember(journal, { kind: 'page', page });
      remember(journal, { kind: 'paged', key: page.key });
    }
    return output.pages.filter(({ isListed }) => !isListed);
  }
}

const OLD = [down('cron'), down('mail'), degraded('shop'), ok('nginx')];

it('lists outages and warnings in one message, and repeats none after a restart', () => {
  const watch = new Watch();
  const pages = watch.during(600, OLD);
  expect(pages).toMatchObject([
    { code: 'page.first-look', audiences: [{ severity: 'critical', components: ['cron', 'mail', 'shop'] }] },
  ]);
  expect(pages[0]!.text.match(/^- \w+ is \w+/gm)).toEqual(['- cron is down', '- mail is down', '- shop is degraded']);
  watch.restart();
  expect(watch.during(600, OLD)).toEqual([]);
});

it('sends the usual page for a single failure, and nothing for none', () => {
  expect(new Watch().during(600, [down('mail'), ok('nginx')])).toMatchObject([{ subject: 'component/mail', outage: true }]);
  expect(new Watch().during(600, [ok('nginx')])).toEqual([]);
});

it('leaves out a failure that passes during the look', () => {
  const watch = new Watch();
  const pages = [
    ...watch.during(16, [ok('a'), ok('b')]),
    ...watch.during(6, [down('a'), down('b')]),
    ...watch.during(60, [ok('a'), ok('b')]),
  ];
  expect(pages).toEqual([]);
});

it('pages a later failure, a listed warning that becomes an outage, and a listed service that fails anew', () => {
  const watch = new Watch();
  watch.during(30, OLD);
  const worse = [down('cron'), ok('mail'), down('shop'), down('nginx')];
  const subjectsOf = (pages: readonly HumanPage[]): string[] =>
    pages.map((each) => `${each.resolved ? 'end of ' : ''}${each.subject}`).sort();
  expect(subjectsOf(watch.during(30, worse))).toEqual(['component/nginx', 'component/shop', 'end of component/mail']);
  expect(subjectsOf(watch.during(30, worse.with(1, down('mail'))))).toEqual(['component/mail']);
});

it('counts what does not fit', () => {
  const many = Array.from({ length: 30 }, (_, at) => down(`job${at}`));
  const [page] = new Watch().during(30, many);
  expect(page!.text.split('\n').slice(-4, -2)).toEqual([expect.stringContaining('- job8 is down'), '- and 21 more']);
});

it('sends one message for two hosts that begin together', () => {
  const [a, b] = [new Watch('a'), new Watch('b')];
  const pages = Array.from({ length: 400 }, () => {
    const [ofA, ofB] = [a.report, b.report];
    return [...a.during(1, OLD, [ofB]), ...b.during(1, OLD, [ofA])];
  });
  expect(pages.flat()).toMatchObject([{ code: 'page.first-look', host: 'a' }]);
});
