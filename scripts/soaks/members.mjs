// Kills, stops and cuts off real members under checked load.
import { openSoak } from 'reknit';
import { choice, flag, listOf, PROTOCOLS } from '../runner/options.mjs';

const FAULTS = ['kill', 'stall', 'cut', 'stop', 'kill-all'];

export const options = {
  faults: listOf(choice('the faults, in turn', FAULTS), { fallback: FAULTS }),
  protocol: choice('the protocol', PROTOCOLS, { fallback: 'raft' }),
  leader: flag('hit only leaders'),
};

export const usage = {
  notes: `stop is a SIGSTOP that lasts, and stall one that ends. It runs 30 rounds by default.
It fails unless every fault has healed, and no write is lost, stale or applied twice.`,
  examples: ['--faults kill --protocol paxos', '--minutes 60 --json soak.json'],
};

export const plan = ({ faults, protocol, leader }) => ({
  rounds: 30,
  open: async () => {
    const soak = await openSoak({ protocol, victim: leader ? 'leader' : 'any' });
    return {
      round: ({ number }) => soak.round(faults[(number - 1) % faults.length]),
      conclude: () => soak.conclude(),
      close: () => soak.close(),
    };
  },
});
