import { expect, test } from 'vitest';
import { type Evidence, type Fate, judgeCopies } from './copies/judge.js';

const GONE: Evidence = {
  disks: [{ writes: [1], state: 'sound' }],
  declared: [],
  isApproved: false,
  served: [],
  copies: [],
  pages: [],
};
const copies = [{ name: /db-2/, writes: new Set([1]) }];
const disks = [{ writes: [1], state: 'late' }] as const;
const about = (text: string): Evidence['pages'] => [{ subject: 'db', text }];

test.each<[string, Fate, Partial<Evidence>]>([
  ['that the primary has', 'served', { served: [1] }],
  ['that no file has, despite a page', 'destroyed', { pages: about('db-2') }],
  ['in a copy that a page names', 'kept', { copies, pages: about('db-2') }],
  ['in a copy that no page names', 'unreported', { copies, pages: about('db-3') }],
  ['in a copy during a paged outage', 'kept', { copies, served: undefined, pages: about('no primary') }],
  ['in a copy during a silent outage', 'unreported', { copies, served: undefined }],
  ['of a sound copy, whatever was declared or approved,', 'destroyed', { declared: [1], isApproved: true }],
  ['of a late copy', 'destroyed', { disks }],
  ['of a late copy within the declared loss', 'excused', { disks, declared: [1] }],
  ['of a late copy after an approval', 'excused', { disks, isApproved: true }],
])('a write %s is %s', (_, fate, evidence) => {
  expect(judgeCopies({ ...GONE, ...evidence })[fate]).toEqual([1]);
});
