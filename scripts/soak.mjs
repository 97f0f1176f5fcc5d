// Starts the soak that the first argument names, by default that of members.
const SOAKS = {
  members: 'kills, stops and cuts off real members under checked load',
  copies: 'reverts, tears and removes the volumes of databases and members',
  cuts: 'cuts the network between hosts',
  damage: 'damages stored files',
  drill: 'runs one drill after the other',
  elections: 'counts the elections of a busy cluster',
  failover: 'fails PostgreSQL and Redis over',
  healing: 'runs seeds of the simulated agents',
  power: 'cuts the power of PostgreSQL and Redis, and drops what was not synced',
  shards: 'moves shards of real members under faults',
  sim: 'runs seeds of the simulated store',
  stalls: 'stops a member while writes are sent to it',
  truth: 'compares what Reknit reports with what is so',
};

const USAGE = `npm run soak -- [NAME] [--minutes M] [--json FILE] [--help]

${Object.entries(SOAKS)
  .map(([name, job]) => `  ${name.padEnd(10)} ${job}`)
  .join('\n')}
`;

const isNamed = /^\w/.test(process.argv[2] ?? '');
const [name] = isNamed ? process.argv.splice(2, 1) : ['members'];
if (!Object.hasOwn(SOAKS, name)) {
  console.error(`There is no soak called ${name}.\n\n${USAGE}`);
  process.exit(2);
}
if (!isNamed && process.argv.includes('--help')) console.log(USAGE);
await import(`./soak-${name}.mjs`);
