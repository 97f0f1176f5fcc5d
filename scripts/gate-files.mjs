// Prints which test files .ci/run runs for this commit. It needs only git, so it works before `npm ci`.
// Usage: node scripts/gate-files.mjs list|paths|summary [--all]
import { BUDGET } from './testing/budget.mjs';
import { changedUpTo, numberOf, uncommitted } from './testing/checkout.mjs';
import { planGate } from './testing/gate-plan.mjs';
import { findTestFiles } from './testing/test-files.mjs';
import { readWeights, weightOfAll } from './testing/weights.mjs';

const [form, flag] = process.argv.slice(2);
const weights = readWeights();
const { quick, chosen, leftOut } = planGate({
  tests: findTestFiles(),
  weights,
  commitNumber: numberOf('HEAD'),
  changed: [...uncommitted(), ...changedUpTo('HEAD')],
  budget: flag === '--all' ? Number.POSITIVE_INFINITY : BUDGET,
});

const count = (reason) => [...chosen.values()].filter((each) => each === reason).length;
const weight = weightOfAll([...quick, ...chosen.keys()], weights);
const limit = flag === '--all' ? '--all has no budget' : `the budget is ${BUDGET}`;
const summary =
  `${quick.length} quick, ${count('core')} core, ${count('proof')} proving, ${count('changed')} recently changed and ` +
  `${count('drawn')} drawn files weigh ${weight} (the quick ones ${weightOfAll(quick, weights)}; ${limit}); ${leftOut.length} files were not drawn`;

const unweighed = [...quick, ...chosen.keys()].filter((path) => !(path in weights));
if (form === 'list' && unweighed.length > 0)
  console.error(`These files have no weight, and count as 0: ${unweighed.join(', ')}. Run  npm run test:weights`);
if (form === 'list')
  for (const [path, reason] of chosen) console.log(`${reason.padEnd(8)}${String(weights[path] ?? '?').padStart(6)}  ${path}`);
console.log(form === 'paths' ? [...chosen.keys()].join('\n') : summary);
