import { defineKind } from 'reknit/driver';
import * as v from 'valibot';

const ask = ({ port, signal }, path, options) => fetch(`http://127.0.0.1:${port}${path}`, { ...options, signal });

export default defineKind({
  fields: { maxGarbage: v.optional(v.pipe(v.number(), v.integer(), v.minValue(0)), 1000) },
  process: () => ({ command: ['node', 'server.mjs'] }),
  async probe(instance) {
    const response = await ask(instance, '/stats');
    if (!response.ok) return { ok: false, detail: `status ${response.status}` };
    const { garbage } = await response.json();
    return { ok: garbage <= instance.settings.maxGarbage, detail: `${garbage} old versions` };
  },
  async verify(instance) {
    const value = String(Date.now());
    await ask(instance, '/canary', { method: 'PUT', body: value });
    return { ok: (await (await ask(instance, '/canary')).text()) === value, detail: 'write and read' };
  },
  actions: {
    compact: async (instance) => ({ ok: (await ask(instance, '/compact', { method: 'POST' })).ok }),
  },
});
