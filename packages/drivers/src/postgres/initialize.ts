// Creates the first copy of a cluster, or adopts an existing one.
import fs from 'node:fs';
import { join } from 'node:path';
import type { Call } from '@reknit/recovery';
import { adoptConfiguration, findConfiguration } from './adoption.js';
import { writeSettings } from './configuration.js';
import { managedDataset, noteManaged, readControl, refuseMountPoint, renewIncarnation } from './data-directory.js';
import { MB } from './layout.js';
import { matchesVerifier, type Passwords, REPLICATION_USER, SUPERUSER, scramVerifier, sqlText } from './names.js';
import { replaceData } from './replace-data.js';
import { runSingleUser } from './single-user.js';
import type { Site } from './site.js';

/** A new cluster takes 40 MB, and needs room for more WAL. */
const NEW_CLUSTER_BYTES: number = 80 * MB;

const ACCESS =
  '# These lines follow those of  hba:  in reknit.yaml.\nlocal all all scram-sha-256\nhost all all all scram-sha-256\n';

export async function initialize(site: Site, call: Call): Promise<void> {
  const { layout } = site;
  refuseMountPoint(layout);
  const dataset = readControl(layout.data)?.dataset;
  if (dataset !== undefined && dataset === managedDataset(layout)) return;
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
    await runSingleUser(tools, layout, { data: staging, statements: roleStatements(site.passwords()) });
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
  const passwords = site.passwords();
  const question = `select 'stored:' || rolpassword from pg_authid where rolname = ${sqlText(SUPERUSER)}`;
  const stored = /"stored:([^"]+)"/.exec(await runSingleUser(tools, layout, { data, statements: [question] }))?.[1];
  if (stored !== undefined && !matchesVerifier(stored, SUPERUSER, passwords[SUPERUSER]))
    throw new Error(`POSTGRES_PASSWORD is not the password of the user postgres in ${data}: correct it in the env file`);
  await runSingleUser(tools, layout, { data, statements: roleStatements(passwords) });
  adoptConfiguration(layout, found);
  noteManaged(layout, dataset);
  renewIncarnation(layout);
}

function roleStatements(passwords: Passwords): readonly string[] {
  const ensure = (user: string): string =>
    `do $$ begin if to_regrole(${sqlText(user)}) is null then create role ${user}; end if; end $$`;
  return [
    ensure(SUPERUSER),
    ensure(REPLICATION_USER),
    `alter role ${SUPERUSER} login superuser replication password ${sqlText(scramVerifier(passwords[SUPERUSER]))}`,
    `alter role ${REPLICATION_USER} login replication password ${sqlText(scramVerifier(passwords[REPLICATION_USER]))}`,
    // Replicas ask which WAL the primary still has, and how large a clone will be.
    `grant pg_monitor to ${REPLICATION_USER}`,
    `grant connect on database postgres to ${REPLICATION_USER}`,
  ];
}
