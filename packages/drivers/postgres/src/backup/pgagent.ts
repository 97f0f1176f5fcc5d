// pgAgent is a program outside the server, which no setting holds back. So its jobs are turned off in the data of a restored copy.
import { listDatabases, runScriptIn } from './scratch-client.js';
import type { Scratch } from './scratch-server.js';

/** A job runs only on the host that it names, and no host has a name that begins like this. The rest is the former name. */
const NO_HOST = 'copy:';

const HOLD = `select to_regclass('pgagent.pga_job') is not null as found \\gset
\\if :found
update pgagent.pga_job set jobhostagent = '${NO_HOST}' || jobhostagent where not starts_with(jobhostagent, '${NO_HOST}');
select 1 from pgagent.pga_job where jobenabled limit 1;
\\endif`;

const RELEASE = `update pgagent.pga_job set jobhostagent = substr(jobhostagent, ${NO_HOST.length + 1}) where jobhostagent like '${NO_HOST}%'`;

/** Returns a sentence for each database that has such jobs. @param skipped the databases that take no connection */
export async function holdPgAgentJobs(scratch: Scratch, skipped: readonly string[]): Promise<readonly string[]> {
  const held: string[] = [];
  for (const database of await listDatabases(scratch))
    if (!skipped.includes(database.name) && (await runScriptIn(scratch, database, HOLD)).length > 0)
      held.push(
        `the jobs of pgAgent do not run in this copy: to enable them, run this in the database ${database.name}:  ${RELEASE}`,
      );
  return held;
}
