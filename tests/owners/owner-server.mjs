// Runs inside the machine, and lets a test outside call the adapters. It takes one call in each line, and answers in one.
import { createInterface } from 'node:readline';
import { createOwners } from '../../packages/drivers/owners/dist/create-owners.js';
import { createNodeDisk } from '../../packages/runtime/dist/node/index.js';

const loanFile = { disk: createNodeDisk(), path: `/tmp/loans-${process.pid}/lent-policies.json` };
const owner = createOwners(process.env, { loanFile })[process.argv[2]];
const heard = new Map();
let listChanges = 0;

const own = {
  follow(name, after) {
    const record = { states: [], events: [], lines: [] };
    heard.get(name)?.end();
    const end = owner.follow(name, {
      onState: (state) => record.states.push(state),
      onUnknown: () => record.states.push({ phase: 'unknown' }),
      onEvent: (event) => record.events.push(event),
      onOutput: (lines) => record.lines.push(...lines.filter(({ isFromOwner }) => !isFromOwner).map(({ text }) => text)),
      ...(after && { after }),
    });
    heard.set(name, { record, end });
  },
  heard: (name) => heard.get(name).record,
  followList: () => void owner.followList(() => listChanges++),
  listChanges: () => listChanges,
};

async function answer(line) {
  const { id, method, args } = JSON.parse(line);
  try {
    return { id, value: await (own[method] ?? owner[method].bind(owner))(...args) };
  } catch (error) {
    return { id, error: `${error.reason}: ${error.message}` };
  }
}

createInterface(process.stdin)
  .on('line', async (line) => console.log(JSON.stringify(await answer(line))))
  // Nothing else ends this process, so it stays if the adapter has left something open.
  .on('close', () => owner.close());
