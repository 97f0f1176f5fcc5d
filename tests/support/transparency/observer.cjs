// Prints what its process has inherited, and writes in awkward ways. Then it waits for SIGTERM, or exits with the code in its argument.
const { readFileSync, readlinkSync, writeFileSync } = require('node:fs');

process.on('SIGTERM', () => {
  console.log(`${'y'.repeat(1_000_000)}\ngot TERM`);
  process.exit(0);
});
for (const part of ['environ', 'limits', 'status'])
  writeFileSync(`${process.env.SEEN}.${part}`, readFileSync(`/proc/self/${part}`));
console.log(readlinkSync('/proc/self/fd/0'), process.cwd(), process.stdout.isTTY);
process.stdout.write(Buffer.from('bytes \xff\0\r\n', 'latin1'));
console.error(`${'x'.repeat(1_000_000)}\nFATAL: its last words`);
if (process.argv[2] !== 'wait') process.exit(Number(process.argv[2]));
console.log('waiting');
setInterval(() => undefined, 60_000);
