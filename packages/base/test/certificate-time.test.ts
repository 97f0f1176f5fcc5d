import { expect, test } from 'vitest';
import { certificateTime } from '../src/certificate-time.js';

test('the time of a certificate is read as Date reads it, in every month of leap years and others', () => {
  for (const year of [1950, 1970, 2000, 2027, 2028, 2100, 9999])
    for (const month of 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' '))
      for (const text of [`${month}  1 00:00:00 ${year} GMT`, `${month} 28 23:59:58 ${year} GMT`])
        expect(certificateTime(text), text).toBe(Date.parse(text));
  expect(certificateTime('Bad time value')).toBeNaN();
});
