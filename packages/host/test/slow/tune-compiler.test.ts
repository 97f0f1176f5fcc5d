import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

/** The program decides how busy it seems and when that is checked, and prints the compiler of a hot function after each check. */
const PROGRAM = `
  let [utilization, check] = [0, () => {}];
  require('node:timers').setInterval = (callback) => ((check = callback), { unref() {} });
  performance.eventLoopUtilization = () => ({ utilization });
  const make = (step) => new Function('sum', 'return (sum * 31 + ' + step + ') % 1000');
  function compilerAt(share, hot) {
    utilization = share;
    check();
    new Array(200_000).fill(0).reduce(hot);
    return %ActiveTierIsTurbofan(hot) ? 'TurboFan' : 'other';
  }
  import('${new URL('../../dist/member/tune-compiler.js', import.meta.url)}').then(({ tuneCompiler }) => {
    tuneCompiler();
    const first = make(1);
    console.log(compilerAt(0.05, first), compilerAt(0.9, first), compilerAt(0.05, make(2)));
  });`;

const run = (env = {}) =>
  promisify(execFile)(process.execPath, ['--allow-natives-syntax', '--no-concurrent-recompilation', '-e', PROGRAM], { env });

const UNTUNED = 'TurboFan TurboFan TurboFan\n';

test('on Node.js 26, only a busy member runs TurboFan, also for code that became hot while it was quiet', async () => {
  const stdout = process.versions.node.startsWith('26.') ? 'other TurboFan other\n' : UNTUNED;
  expect(await run()).toEqual({ stdout, stderr: '' });
});

test('the compilers of a member that saves memory are left alone', async () => {
  expect(await run({ REKNIT_SAVE_MEMORY: '1' })).toEqual({ stdout: UNTUNED, stderr: '' });
});
