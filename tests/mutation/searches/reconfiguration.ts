import { epochRandomRun } from '../../../packages/store/consensus/test/support/epoch-random-run.js';
import { messageOf, serveSearch } from '../worker.js';

/** This is enough for several changes of voters and protocol. */
const STEPS = 6000;

serveSearch<'reconfiguration'>((_search, seed) => {
  try {
    epochRandomRun(['raft', 'paxos', 'zab'], seed, STEPS);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
});
