// Stops a busy member for 4 s, while a client repeats its writes as etcd's does.
import { resolve } from 'node:path';
import { openStallSoak } from 'reknit';
import { choice, PROTOCOLS, text } from '../runner/options.mjs';

export const options = {
  protocol: choice('the protocol', PROTOCOLS, { fallback: 'raft' }),
  launcher: text('FILE', 'the packages/cli/bin/reknit.mjs of another build'),
};

export const usage = { notes: 'It runs 5 rounds of 40 writes by default, and fails if a write is applied twice.' };

export const plan = ({ protocol, launcher }) => ({
  rounds: 5,
  open: async () => {
    const soak = await openStallSoak({ protocol, launcher: launcher && resolve(launcher) });
    return { round: ({ number }) => soak.round(number), close: () => soak.close() };
  },
});
