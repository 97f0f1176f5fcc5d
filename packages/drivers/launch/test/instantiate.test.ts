// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a declaration

import { fillIn } from '@reknit/config';
import { expect, test } from 'vitest';

test('what is no variable stays as it stands, also where every object has it', () => {
  expect(fillIn('${port} ${constructor} ${toString} $${port}', { port: '1' })).toBe('1 ${constructor} ${toString} ${port}');
});
