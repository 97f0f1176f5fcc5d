import type { Mutant } from '../mutant.js';

const common = { part: 'Multi-Paxos', search: { kind: 'walks', protocol: 'paxos' } } as const;
const SIMPLE = 'https://lamport.azurewebsites.net/pubs/paxos-simple.pdf';

export const PAXOS_MUTANTS: readonly Mutant[] = [
  {
    ...common,
    name: 'promise-before-sync',
    why: 'An acceptor promises before the promise is on disk, and breaks it after a crash.',
    reference: { text: 'Lamport 2001, section 2.5', url: SIMPLE },
    edits: [
      {
        file: 'packages/store/consensus/src/paxos/elections.ts',
        find: "state.outbox.sendOnceStored(from, { kind: 'promise'",
        replace: "state.outbox.send(from, { kind: 'promise'",
      },
    ],
  },
  {
    ...common,
    name: 'accepted-before-sync',
    why: 'An acceptor acknowledges a value before it is on disk.',
    reference: { text: 'Lamport 2001, section 2.5', url: SIMPLE },
    edits: [
      {
        file: 'packages/store/consensus/src/paxos/following.ts',
        find: 'promises.durable.history === history && (log.allStored',
        replace: 'true || (log.allStored',
      },
    ],
  },
  {
    ...common,
    name: 'lowest-ballot-adopted',
    why: 'A new leader does not adopt the value with the highest ballot from phase 1.',
    reference: { text: 'Lamport 2001, section 2.2', url: SIMPLE },
    edits: [
      {
        file: 'packages/store/consensus/src/paxos/slots.ts',
        find: 'than === undefined || ballotOf(slot) > ballotOf(than)',
        replace: 'than === undefined || ballotOf(slot) < ballotOf(than)',
      },
    ],
  },
  {
    ...common,
    name: 'promised-for-accepted-ballot',
    why: 'A promise reports its values with the promised ballot instead of the ballot at which they were accepted.',
    reference: {
      text: 'Sutra 2020, On the correctness of Egalitarian Paxos',
      url: 'https://arxiv.org/abs/1906.10917',
    },
    edits: [
      {
        file: 'packages/store/consensus/src/paxos/elections.ts',
        find: 'baseRound, more, entries });',
        replace: 'baseRound, more, entries: entries.map((entry) => ({ ...entry, ballot: round })) });',
      },
    ],
  },
  {
    ...common,
    name: 'no-op-over-accepted',
    why: 'A new leader replaces a value that only it reported with a no-op, although the value may be decided.',
    reference: { text: 'Lamport 2001, section 3', url: SIMPLE },
    edits: [
      {
        file: 'packages/store/consensus/src/paxos/leadership.ts',
        find: 'slots.forEach(take);',
        replace: '',
      },
    ],
  },
  {
    ...common,
    name: 'accepts-counted-across-ballots',
    why: 'An acceptance at an earlier ballot counts for the current ballot.',
    reference: { text: 'Lamport 2001, section 2.2', url: SIMPLE },
    edits: [
      {
        file: 'packages/store/consensus/src/paxos/following.ts',
        find: '  state.held = state.commit;\n  state.beyond = NONE;\n',
        replace: '',
      },
    ],
  },
  {
    ...common,
    name: 'first-page-suffices',
    why: 'Phase 1 reads only the first page of each promise and fills the remaining slots with no-ops.',
    reference: {
      text: 'Chandra et al. 2007, Paxos Made Live',
      url: 'https://research.google/pubs/paxos-made-live-an-engineering-perspective/',
    },
    edits: [
      {
        file: 'packages/store/consensus/src/paxos/phase-one.ts',
        find: 'hearing.complete = !message.more;',
        replace: 'hearing.complete = true;',
      },
    ],
  },
  {
    ...common,
    name: 'read-before-recovered',
    why: 'A new leader serves reads before the open slots that it found are decided again.',
    reference: {
      text: 'CASSANDRA-12126: CAS reads inconsistencies',
      url: 'https://issues.apache.org/jira/browse/CASSANDRA-12126',
    },
    edits: [
      {
        file: 'packages/store/consensus/src/paxos/commit.ts',
        find: 'leader.pastIsClosed && state.commit >= leader.recovered;',
        replace: 'true;',
      },
    ],
  },
  {
    ...common,
    name: 'failed-value-returns',
    why: 'A value that one acceptor took hours ago is proposed again and overwrites later writes.',
    reference: {
      text: 'CASSANDRA-12126: CAS reads inconsistencies',
      url: 'https://issues.apache.org/jira/browse/CASSANDRA-12126',
    },
    edits: [
      {
        file: 'packages/store/consensus/src/paxos/leadership.ts',
        find: 'slot.ballot! >= least && ',
        replace: '',
      },
    ],
  },
];
