// The pager alone, with a real journal's memory and conditions that the test makes up.
import { say } from '@reknit/base/codes';
import { enter, type HumanPage } from '@reknit/model';
import { describe, expect, it } from 'vitest';
import { DISK } from '../../engine/test/support/examined-programs.js';
import { detectedIncident } from '../../engine/test/support/incidents.js';
import { condense, emptyMemory, type JournalEntry, remember } from '../../model/src/state/journal/entries.js';
import { conditionOf, type HealthCondition } from '../src/conditions/condition.js';
import type { Need, PagerInput } from '../src/pages/contract.js';
import { BLANK_PAGER_MEMORY, decidePages } from '../src/pages/pager.js';

const db = (judgement: object): HealthCondition =>
  conditionOf('component', 'db', { state: 'degraded', reason: say('database.unverified'), evidenceAt: 0, ...judgement });
const OK = db({ state: 'ok' });
const DEGRADED = db({});
const DOWN = db({ state: 'down', reason: say('database.no-primary'), outage: true });
const NO_WRITES = db({ reason: say('database.no-writes'), refusesWrites: true });

const ESCALATED = enter(detectedIncident('n1-x', 0), { kind: 'escalated', at: 0, reason: 'it crashes' });
const NEED: Need = { kind: 'escalated', incident: ESCALATED, reason: { text: 'it crashes', code: 'incident.crash-loop' } };
const BOOT = { process: { pid: 1, startTime: 1 }, bootId: 'boot', incarnation: '' };
const REPAIRED = { at: 1, by: 'operator', boot: BOOT } as const;
const RESOLVED = enter(enter(ESCALATED, { kind: 'verifying', ...REPAIRED }), { kind: 'resolved', ...REPAIRED });

function agentWith(entries: readonly JournalEntry[] = [], hostsAt: (now: number) => PagerInput['hosts'] = () => []) {
  let [journal, memory, now] = [emptyMemory(), BLANK_PAGER_MEMORY, 1000];
  const note = (...lines: readonly JournalEntry[]): void => {
    for (const line of lines) remember(journal, line);
  };
  const inputOf = (condition: HealthCondition, needs: readonly Need[]): PagerInput => ({
    ...{
      now,
      wall: now,
      stamp: now,
      conditions: [condition],
      needs,
      host: 'a',
      agentId: 'a',
      hosts: hostsAt(now),
      channels: [{}],
    },
    ...{ openPages: journal.unresolvedPages, usedKeys: journal.pageKeys, incidents: journal.incidents },
    ...{ isDelivered: () => true, latenessMs: 0, isStopping: false },
    subjects: {
      conditionIdOf: () => 'component/db',
      componentOf: () => 'db',
      well: () => [],
      hasFinished: () => false,
      resolvedElsewhere: () => undefined,
      isBeingExamined: () => false,
      findingsOf: ({ rootCause }) => ({ rootCause }),
    },
  });
  note(...entries);
  return {
    note,
    inputOf,
    /** Reviews once a second, and returns the pages of that time. */
    during(seconds: number, condition: HealthCondition, ...needs: readonly Need[]): HumanPage[] {
      const sent: HumanPage[] = [];
      for (const end = now + seconds * 1000; now < end; now += 1000) {
        const output = decidePages(memory, inputOf(condition, needs));
        memory = output.memory;
        for (const page of output.pages) note({ kind: 'page', page }, { kind: 'paged', key: page.key });
        sent.push(...output.pages);
      }
      return sent;
    },
    restart(): void {
      const lines = condense(journal);
      [journal, memory] = [emptyMemory(), BLANK_PAGER_MEMORY];
      note(...lines);
    },
  };
}

const escalatedAgent = (...entries: readonly JournalEntry[]) =>
  agentWith([{ kind: 'incident', incident: ESCALATED }, ...entries]);

it('changes neither its memory nor its input', () => {
  const input = escalatedAgent().inputOf(DOWN, [NEED]);
  const state = () => structuredClone([BLANK_PAGER_MEMORY, input.openPages, input.usedKeys, input.incidents]);
  const before = state();
  const output = decidePages(BLANK_PAGER_MEMORY, input);
  expect(output.pages).toHaveLength(1);
  expect([state(), decidePages(BLANK_PAGER_MEMORY, input)]).toEqual([before, output]);
});

describe('the outage of a database that comes back and takes no writes', () => {
  it('is resolved only once it takes writes', () => {
    const { during } = agentWith();
    expect(during(15, DOWN)).toMatchObject([{ outage: true }]);
    expect(during(540, NO_WRITES).filter(({ resolved }) => resolved)).toEqual([]);
    expect(during(10, DEGRADED)).toMatchObject([{ resolved: true, outage: true }]);
  });

  it('is corrected once, and outlasts the incident of the instance that was paged', () => {
    const { during, note } = escalatedAgent();
    expect(during(5, DOWN, NEED)).toMatchObject([{ incident: 'n1-x', outage: true }]);
    note({ kind: 'incident', incident: RESOLVED });
    expect(during(540, NO_WRITES)).toMatchObject([{ incident: 'n1-x', isCorrection: true, code: 'database.no-writes' }]);
    expect(during(1, OK)).toMatchObject([{ incident: 'n1-x', resolved: true }]);
  });
});

describe('the crash loop of a unit without a probe', () => {
  const [UNPROBED, SERVING] = (['component.unprobed', 'component.serving'] as const).map((code) =>
    db({ state: 'ok', reason: say(code) }),
  );
  function afterOneSlowStart() {
    const agent = escalatedAgent();
    expect(agent.during(5, DOWN, NEED)).toMatchObject([{ outage: true }]);
    agent.note({
      kind: 'incident',
      incident: { ...RESOLVED, diagnosis: { verdict: 'crash-loop' } as never, approval: {} as never },
    });
    return agent;
  }

  it('is over only once a process has run for 30 s', () => {
    const { during } = afterOneSlowStart();
    expect([...during(20, UNPROBED!), ...during(15, DOWN), ...during(29, UNPROBED!)]).toEqual([]);
    expect(during(5, UNPROBED!)).toMatchObject([{ resolved: true }]);
  });

  it('is not over while the process after its next crash is being verified, and at once when clients are served', () => {
    const { during, note } = afterOneSlowStart();
    const next = enter({ ...ESCALATED, id: 'n1-y' }, { kind: 'verifying', ...REPAIRED });
    note({ kind: 'incident', incident: next });
    expect(during(20, DEGRADED)).toEqual([]);
    note({ kind: 'incident', incident: enter(next, { kind: 'resolved', ...REPAIRED }) });
    expect(during(1, SERVING!)).toMatchObject([{ resolved: true }]);
  });
});

it('corrects the page of a killed job once if its later runs fail by themselves', () => {
  const rootCause = { ...DISK, name: 'signalled', confidence: 'likely' } as const;
  const incident = { ...ESCALATED, rootCause };
  const { during, note } = agentWith([{ kind: 'incident', incident }]);
  const failed = db({ state: 'down', isBackground: true });
  expect(during(60, { ...failed, rootCause }, { ...NEED, incident })).toMatchObject([{ rootCause: { name: 'signalled' } }]);
  note({ kind: 'incident', incident: ESCALATED });
  expect(during(600, failed, NEED)).toMatchObject([{ incident: 'n1-x', isCorrection: true }]);
});

describe('an incident that needs a person', () => {
  const APPROVAL: Need = {
    kind: 'approval',
    incident: ESCALATED,
    fingerprint: 'f1',
    reason: say('page.approval', { subject: 'n1' }),
  };

  it('has the alert code of its first page in all pages and in its end', () => {
    const { during, note } = escalatedAgent();
    const pages = [...during(1, DOWN, NEED), ...during(1, DOWN, APPROVAL)];
    note({ kind: 'incident', incident: RESOLVED });
    pages.push(...during(1, OK));
    expect(pages.map(({ alertCode }) => alertCode)).toEqual(Array(3).fill('incident.crash-loop'));
  });

  it('continues its page when the same plan has expired and is offered again', () => {
    const { during, note } = escalatedAgent();
    const again = { ...ESCALATED, id: 'n1-y' };
    const pages = during(4, DOWN, APPROVAL);
    note({ kind: 'incident', incident: enter(ESCALATED, { kind: 'expired', at: 1, reason: 'it is not promoted' }) });
    pages.push(...during(18, DOWN));
    note({ kind: 'incident', incident: again });
    pages.push(...during(60, DOWN, { ...APPROVAL, incident: again, next: 'reknit approve n1-y' }), ...during(10, OK));
    expect(pages).toMatchObject([
      { incident: 'n1-x', outage: true },
      { incident: 'n1-x', outage: true, isCorrection: true, next: 'reknit approve n1-y' },
      { incident: 'n1-x', resolved: true },
    ]);
  });

  it('is not paged again by the next agent, although another page has followed', () => {
    const { during, restart } = escalatedAgent();
    expect([...during(1, DOWN, NEED), ...during(1, DOWN, APPROVAL)]).toHaveLength(2);
    restart();
    expect(during(60, DOWN, NEED)).toEqual([]);
  });

  it('is not paged again by the next agent after its outage has ended', () => {
    const { during, restart } = escalatedAgent();
    expect([...during(1, DOWN, NEED), ...during(10, DEGRADED, NEED)]).toMatchObject([{ outage: true }, { resolved: true }]);
    restart();
    expect(during(60, DEGRADED, NEED)).toEqual([]);
  });

  it('is not paged if its need ends while another page covers it', () => {
    const { during } = escalatedAgent();
    expect(during(15, DOWN)).toHaveLength(1);
    expect([...during(60, DOWN, NEED), ...during(60, DEGRADED)]).toMatchObject([{ subject: 'component/db', resolved: true }]);
  });
});

it('follows a page that reported no outage with its cause only while the program serves', () => {
  const cause = { kind: 'root', evidence: 'it is worse', problem: 'condition' } as const;
  const incident = { ...ESCALATED, subject: 'component/db', cause };
  const page = { key: 'n1-x/condition', at: 0, incident: incident.id, subject: incident.subject, text: 'it is worse' };
  const keysAt = (condition: HealthCondition): readonly string[] =>
    agentWith([
      { kind: 'incident', incident },
      { kind: 'page', page: { ...page, conditions: ['component/db'] } },
    ])
      .during(5, { ...condition, rootCause: DISK })
      .map(({ key }) => key);
  expect([keysAt(DOWN), keysAt(DEGRADED)]).toEqual([[], ['n1-x/confirmed-cause']]);
});

describe('the page of a host that is cut off', () => {
  const alarm = { incident: 'of-b', subject: 'component/db', conditions: ['component/db'], isOutage: true, stage: 'sent' };
  const cutOffAt = (second: number) =>
    agentWith([], (now) => [
      { name: 'b', ageMs: Math.max(0, now - second * 1000), report: { subjects: [], alarms: [alarm], canPage: true } },
    ]);

  it('covers a relapse while that host must still have it open', () => {
    const { during } = cutOffAt(21);
    expect([...during(20, DOWN), ...during(2, OK), ...during(60, DOWN)]).toEqual([]);
  });

  it('does not cover a relapse if that host may have resolved it after its last report', () => {
    const { during } = cutOffAt(24);
    expect([...during(20, DOWN), ...during(6, OK), ...during(20, DOWN)]).toMatchObject([{ host: 'a', outage: true }]);
    expect(during(10, OK).map(({ incident }) => incident)).toContain('of-b');
  });
});

describe('the journal of version 0.7.0', () => {
  const PAGE = { key: 'n1-x/0', at: 0, incident: 'n1-x', subject: 'n1', text: 'it crashes', host: 'a' };

  it.each(['n1-x/0', 'n1-x/confirmed-cause'])('has its open page %s ended, and not repeated', (key) => {
    const page = { ...PAGE, key, alertCode: 'incident.crash-loop', conditions: ['component/db'], outage: true } as const;
    const { during, note } = escalatedAgent({ kind: 'page', page }, { kind: 'paged', key });
    expect(during(60, DOWN, NEED)).toEqual([]);
    note({ kind: 'incident', incident: RESOLVED });
    expect(during(60, OK)).toMatchObject([{ key: 'n1-x/resolved', alertCode: page.alertCode, outage: true }]);
  });

  // That version condenses a held page into these three lines.
  const held: JournalEntry = { kind: 'page', page: { ...PAGE, held: true } };
  const HELD: readonly JournalEntry[] = [held, { kind: 'paged', key: PAGE.key }, held];

  it('has its held page sent once if the failure lasts', () => {
    expect(escalatedAgent(...HELD).during(60, DOWN, NEED)).toMatchObject([{ key: PAGE.key, outage: true }]);
  });

  it('has no end announced for a held page', () => {
    expect(escalatedAgent(...HELD, { kind: 'incident', incident: RESOLVED }).during(60, OK)).toEqual([]);
  });
});
