import { componentFor } from '@reknit/host/agent';
import { parseReknitFile } from '@reknit/host/components';
import { expect, it } from 'vitest';

it('a component that the agent makes from the template equals the one that a file declares', () => {
  const read = parseReknitFile('watch: true\ncomponents: { web: { unit: nginx }, db: { container: shop/db } }', '/');
  if (!read.ok) throw new Error(read.problems[0]?.text);
  const services = [
    { kind: 'unit', name: 'nginx', component: 'web' },
    { kind: 'container', name: 'shop/db', component: 'db' },
  ] as const;
  expect(services.map((service) => componentFor(read.file.watch!.template, service))).toEqual(read.file.components);
});
