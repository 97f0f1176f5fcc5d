import { expect, test } from 'vitest';
import { zoneAfter } from '../src/backup/labels.js';

test.each([
  [0, ['backup.info', 'latest', '20300131-115959F'], 'LOCAL+0:00'],
  [-210, [], 'LOCAL+3:30'],
  [480, ['20300131-115959F'], 'LOCAL-8:00'],
  [0, ['20300130-100000F', '20300130-100000F_20300131-190030D'], 'LOCAL-7:01'],
  [-480, ['20300131-110000F'], 'LOCAL+1:00'],
  [0, ['20400131-110000F'], 'LOCAL-24:00'],
])('at noon in UTC, a host %i minutes to the east follows %j in the zone %s', (east, labels, zone) => {
  const now = Object.assign(new Date('2030-01-31T12:00:00Z'), { getTimezoneOffset: () => -east });
  expect(zoneAfter(labels, now)).toBe(zone);
});
