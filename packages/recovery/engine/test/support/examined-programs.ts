// Three supervised programs whose examinations find the causes that a test gives them.

import type { Page } from '@reknit/diagnosis';
import type {
  BaseFact,
  ClientEvidence,
  Examination,
  ExaminationRequest,
  Outlook,
  Policy,
  RootCause,
  SubjectNotice,
} from '@reknit/model';
import type { FleetLink } from '../../../fleet/src/fleet-link.js';
import { components } from './components.js';

export const DISK: RootCause = {
  name: 'disk-full',
  summary: 'the disk of /srv is full',
  confidence: 'confirmed',
  location: 'host',
  restartCures: false,
  evidence: [{ source: 'system', text: '0 of 40 GB free' }],
  nextStep: 'free space on /srv',
};
export const LEAK: RootCause = {
  ...DISK,
  name: 'leak',
  summary: 'it leaks descriptors',
  location: 'process',
  restartCures: true,
};
export const SLOW: RootCause = {
  ...DISK,
  name: 'dependency-slow',
  summary: 'n3 is slow',
  location: 'dependency',
  blamed: { kind: 'component', name: 'n3' },
};
export const LOGGED: Seen = { kind: 'error', text: 'once', code: 'fact.once', quote: ['KeyError: rates'], frames: ['a.py:2'] };
export const HOLDER: Seen = { kind: 'waiting', text: 'pid 7 (report) holds a lock' };
export const ALL = ['n1', 'n2', 'n3'];

type Seen = Omit<BaseFact, 'subject' | 'at'>;

interface Options {
  readonly policy?: (subject: string) => Partial<Policy>;
  readonly restartCures?: boolean;
  readonly hidesCrash?: boolean;
  readonly examinationMs?: number;
  /** Whom each program is seen to call, and names in its errors. */
  readonly callees?: Readonly<Record<string, string>>;
  /** Its examinations never end. */
  readonly stuck?: string;
  readonly isPartial?: boolean;
  /** Its channel does not say whether it wants to hear of an end. */
  readonly hasPlainChannel?: boolean;
  readonly fleet?: FleetLink;
  /** Slower rounds make a long outage cheaper to run. */
  readonly probeEveryMs?: number;
}

/** By default there are three programs with one instance each. A restart destroys the evidence of a cause inside the process. */
export async function site({
  policy,
  restartCures = true,
  examinationMs = 300,
  hidesCrash,
  callees,
  stuck,
  isPartial,
  hasPlainChannel,
  fleet,
  probeEveryMs,
}: Options = {}) {
  const causes = new Map<string, RootCause>();
  /** The base facts that each program shows. */
  const seen = new Map<string, readonly Seen[]>();
  /** The programs whose examinations run out of time, and find nothing. */
  const late = new Set<string>();
  /** What the examinations of a program find beside its cause. */
  const more = new Map<string, (request: ExaminationRequest) => Partial<Examination>>();
  const notices: SubjectNotice[] = [];
  /** What the sources see of each program's clients at this time. */
  const clients = new Map<string, (now: number) => readonly ClientEvidence[]>();
  const pages: Page[] = [];
  const outlookOf = (subject: string): Outlook => ({
    signs: {
      state: made.ill.has(subject) ? 'failing' : 'passing',
      clues: [],
      isWaiting: false,
      isPartial,
      ownCause: causes.get(subject) === LEAK ? 'says' : undefined,
    },
    calls: [{ address: callees?.[subject] ?? '', sign: 'named', isKnown: true, connections: 1, usualConnections: 1, ports: [] }],
    words: [],
  });
  const examine = (subject: string, request: ExaminationRequest): Promise<Examination> =>
    new Promise((resolve) => {
      const { clock } = made.world;
      if (subject === stuck) return;
      clock.after(examinationMs, () => {
        const rootCause = late.has(subject) ? undefined : causes.get(subject);
        resolve({
          at: clock.wall(),
          unavailable: [],
          history: [{ at: clock.wall(), descriptors: 7 }],
          ...(late.has(subject) && { isPartial: true }),
          ...(rootCause && { rootCause }),
          ...(seen.size > 0 && { facts: (seen.get(subject) ?? []).map((each) => ({ ...each, subject, at: clock.wall() })) }),
          ...(callees && { outlook: outlookOf(subject) }),
          ...(hidesCrash && { hidesCrash }),
          ...more.get(subject)?.(request),
        });
      });
    });
  const made = await components(
    {
      actions: [],
      checks: ['identity', 'probe', 'soak', 'metrics'],
      examine,
      traffic: (subject) => callees && { listens: [subject], calls: [callees[subject] ?? ''] },
      notices: (subject) => notices.filter((notice) => notice.subject === subject),
      clientEvidence: (subject) => clients.get(subject)?.(made.world.clock.wall()) ?? [],
      policy: (subject) => ({ group: subject, voters: undefined, ...policy?.(subject) }),
    },
    (subject) => {
      if (causes.get(subject) === LEAK) causes.delete(subject);
      return restartCures;
    },
    {
      recordsElsewhere: true,
      health: () => ({ fleet }),
      settings: probeEveryMs === undefined ? {} : { probeEveryMs },
      pages: [{ name: 'test', resolved: hasPlainChannel ? undefined : true, send: async (page) => void pages.push(page) }],
    },
  );
  const { world, ill } = made;
  return {
    ...made,
    causes,
    seen,
    late,
    more,
    outlookOf,
    notices,
    clients,
    pages,
    pass: (seconds: number) => world.clock.advance(seconds * 1000),
    restarted: () => world.starts.slice(ALL.length).map(({ subject }) => subject),
    conditionOf: (name: string) => world.agent?.engine.conditions().find(({ id }) => id === `component/${name}`),
    crash: (code = 1) => world.end(world.living('n1')!.identity.pid, { code }),
    fail(subject: string, cause?: RootCause) {
      ill.add(subject);
      if (cause !== undefined) causes.set(subject, cause);
    },
  };
}

/** The programs are started, but not repaired. */
export async function observedSite(options: Options = {}) {
  let mode: Policy['mode'] = 'active';
  const made = await site({ ...options, policy: () => ({ mode }) });
  mode = 'observe';
  return made;
}
