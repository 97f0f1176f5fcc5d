// Creates the first copy of a cluster, or adopts an existing one.
import { join } from 'node:path';
import { HOME_FILE, hasHomeFile, homeOf, isCopied } from '@reknit/databases';
import { WHITE_SPACE_HINT } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import type { Call } from '@reknit/model';
import { adoptConfiguration, findConfiguration } from './adoption.js';
import { writingLedger } from './archive/ledger.js';
import { separateCopy } from './backup/archive-command.js';
import { writeSettings } from './configuration.js';
import {
  incarnationOf,
  majorOf,
  managedDataset,
  noteManaged,
  readControl,
  refuseMountPoint,
  renewIncarnation,
  runningPostmaster,
} from './data-directory.js';
import { holdJobs } from './held-jobs.js';
import { MB } from './layout.js';
import { REPLICATION_USER, SUPERUSER, sqlText, type User } from './names.js';
import { replaceData } from './replace-data.js';
import { AGENT_ROLE, ensureRole, replicationGrants } from './roles.js';
import { runSingleUser } from './single-user.js';
import type { Site } from './site.js';
import { matchesVerifier, newVerifier } from './verifier.js';

/** A new cluster takes 40 MB, and needs room for more WAL. */
const NEW_CLUSTER_BYTES: number = 80 * MB;

const ACCESS =
  '# These lines follow those of  hba:  in reknit.yaml.\nlocal all all scram-sha-256\nhost all all all scram-sha-256\n';

export async function initialize(site: Site, call: Call): Promise<void> {
  const { layout } = site;
  refuseMountPoint(layout);
  const dataset = readControl(layout.data)?.dataset;
  if (dataset !== undefined && isCopied(layout.data)) holdJobs(layout, layout.data, homeOf(layout.data));
  // The only copy may run already, although it was copied without Reknit's directory beside it.
  if (dataset !== undefined && runningPostmaster(layout) !== undefined && incarnationOf(layout) !== undefined)
    noteManaged(layout, dataset);
  if (dataset !== undefined && dataset === managedDataset(layout)) return separateCopy(layout);
  await site.claim();
  await (dataset === undefined ? create(site, call) : adopt(site, dataset, call));
}

async function create(site: Site, call: Call): Promise<void> {
  const { layout, instance } = site;
  const tools = site.tools(call, 'any');
  // The agent's own locale may differ from host to host, so only the component's counts.
  const locale = Object.entries(instance.launch().env).filter(([name]) => /^(LANG|LC_[A-Z]+|TZ)$/.test(name));
  const options = ['--username', SUPERUSER, '--encoding=UTF8', '--data-checksums', '--auth=reject'];
  await replaceData(layout, { bytes: NEW_CLUSTER_BYTES, purpose: 'a new cluster' }, async (staging) => {
    call.onProgress('creating the cluster');
    await tools.run('initdb', ['-D', staging, ...options], { env: { LANG: 'C.UTF-8', ...Object.fromEntries(locale) } });
    layout.write(join(staging, 'pg_hba.conf'), ACCESS);
    writeSettings(site, { data: staging });
    const statements = [...(await superuserStatements(site)), ...(await roleStatements(site, staging))];
    await runSingleUser(tools, layout, { data: staging, statements });
  });
}

async function adopt(site: Site, dataset: string, call: Call): Promise<void> {
  const { layout } = site;
  const { data } = layout;
  const tools = site.tools(call);
  if (fs.existsSync(layout.inData('standby.signal'))) throw new Error(`${data} holds a standby: adopt the data of the primary`);
  const found = findConfiguration(layout);
  call.onProgress('adopting the cluster');
  writeSettings(site, { data, base: found.settings });
  const question = `select 'stored:' || rolpassword from pg_authid where rolname = ${sqlText(SUPERUSER)}`;
  const stored = /"stored:([^"]+)"/.exec(await runSingleUser(tools, layout, { data, statements: [question] }))?.[1];
  if (stored !== undefined && !(await matchesVerifier(stored, SUPERUSER, site.password(SUPERUSER))))
    throw new Error(
      `POSTGRES_PASSWORD is not the password of the user postgres in ${data} ${WHITE_SPACE_HINT}: correct it in the env file`,
    );
  // The superuser gets no password, which would open it to whoever the rules ask for one.
  const statements = await roleStatements(site, data);
  await runSingleUser(tools, layout, { data, statements });
  adoptConfiguration(layout, found);
  // They replace another database, as after pg_upgrade. That one keeps its history, and they begin their own like a copy.
  if (site.instance.settings.backup !== undefined && managedDataset(layout) !== '' && !hasHomeFile(data))
    layout.write(layout.inData(HOME_FILE), 'a successor\n');
  separateCopy(layout);
  noteManaged(layout, dataset);
  renewIncarnation(layout);
}

const verifierOf = async (site: Site, user: User): Promise<string> => sqlText(await newVerifier(user, site.password(user)));

const superuserStatements = async (site: Site): Promise<readonly string[]> => [
  ensureRole(SUPERUSER),
  `alter role ${SUPERUSER} login superuser replication password ${await verifierOf(site, SUPERUSER)}`,
];

export const roleStatements = async (site: Site, data: string): Promise<readonly string[]> => [
  ensureRole(REPLICATION_USER),
  `alter role ${REPLICATION_USER} login replication password ${await verifierOf(site, REPLICATION_USER)}`,
  // A restored backup says what its archive lacked long ago.
  writingLedger(null),
  ...replicationGrants(majorOf(data)),
  ...AGENT_ROLE,
];
