import { expect, it } from 'vitest';
import { componentNameOf } from '../../owners/src/component-names.js';

it.each([
  ['shop/web', [], 'shop-web'],
  ['shop/web/2', [], 'shop-web2'],
  ['My_App.v-1-2', [], 'my-app-v12'],
  ['2048', [], 'x2048'],
  ['postgresql@15-main', [], 'postgresql'],
  ['postgresql@15-main', ['postgresql@17-main'], 'postgresql-15-main'],
  ['agent', [], 'agent-container'],
  ['nginx', [], 'nginx-container2'],
  [`${'a'.repeat(40)}-b`, [], 'a'.repeat(40)],
])('the service %s beside %j is named %s', (name, others, expected) => {
  expect(componentNameOf({ kind: 'container', name }, [name, ...others], new Set(['nginx', 'nginx-container']))).toBe(expected);
});
