// Writes what each machine of a cluster needs. It replaces no file, but enters a new machine in reknit.yaml. DIR stays with the operator:
//
//   reknit.yaml      the file that `reknit install` and `apply --fleet` bring to all machines
//   machines/NAME/   reknit.yaml, secret, certs/, channels/, the units and NAME.env   for /etc/reknit on that machine
//   monitoring/      prometheus.yml, alerts.yml, grafana.json, targets/, certs/
//   clients/root/    a certificate for etcdctl
//   authority/       the key that signs the certificates
//   secret, init.json   what a later run needs to add a machine
import { lstatSync, mkdirSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { exposedSecretWarning } from '@reknit/host/agent';
import { replaceNodeFile } from '@reknit/runtime/node';
import { hideFromGit } from '../common/git-ignore.js';
import { OperationError, systemReason } from '../common/operation-error.js';
import { type Holder, issueMissing, memberHolder } from './certificates.js';
import { type InitPlan, machineFolder, planInit, sharedYamlPath } from './plan-init.js';
import type { InitSettings, Machine } from './settings.js';
import type { FleetWatch } from './watch-files.js';

const SECRET_PATTERNS: readonly string[] = [
  '/secret',
  '/secret.*',
  ...['machines', 'removed'].flatMap((folder) => ['secret', '*.env', '*.key'].map((name) => `/${folder}/**/${name}`)),
];

export interface Initialised {
  readonly plan: InitPlan;
  readonly written: readonly string[];
  readonly warnings: readonly string[];
}

export async function initMachines(
  dir: string,
  hosts: readonly Machine[],
  given: Partial<InitSettings> & FleetWatch,
): Promise<Initialised> {
  const plan = planInit(dir, hosts, given);
  // The certificates come first, so that a machine gets no folder if the authority's key is missing.
  const written = plan.settings.insecure ? [] : [...(await issueMissing(dir, holdersOf(dir, hosts)))];
  if (plan.extended !== undefined) {
    const path = sharedYamlPath(dir);
    replaceNodeFile(realpathSync(path), plan.extended, { mode: statSync(path).mode & 0o777 });
    written.push(path);
  }
  for (const [path, content] of plan.files) if (writeNew(path, content)) written.push(path);
  hideFromGit(dir, 'secrets', SECRET_PATTERNS);
  const warnings = [
    ...[...plan.files.keys()].filter(isSecret).flatMap((path) => exposedSecretWarning(path) ?? []),
    ...(plan.isWatch ? [] : sizeWarnings(hosts)),
  ];
  return { plan, written, warnings };
}

const isSecret = (path: string): boolean => basename(path) === 'secret';
const isPrivate = (path: string): boolean => isSecret(path) || path.endsWith('.key');

const holdersOf = (dir: string, machines: readonly Machine[]): readonly Holder[] => [
  ...machines.map(({ name, address }) => memberHolder(join(machineFolder(dir, name), 'certs'), [address])),
  { folder: join(dir, 'clients', 'root'), commonName: 'root', purpose: 'client' },
  { folder: join(dir, 'monitoring', 'certs'), commonName: 'prometheus', purpose: 'client' },
];

function sizeWarnings({ length }: readonly Machine[]): readonly string[] {
  if (length < 3) return ['with fewer than three machines the cluster stops when one of them fails'];
  return length % 2 === 0 ? [`${length} machines survive no more failures than ${length - 1}`] : [];
}

/** A file appears whole or not at all, because a later run would keep a partial one. @returns false if it exists */
function writeNew(path: string, content: string | Uint8Array): boolean {
  try {
    if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) return false;
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    replaceNodeFile(path, content, { mode: isPrivate(path) ? 0o600 : 0o644 });
    return true;
  } catch (error) {
    throw new OperationError(
      `cannot write ${path}: ${systemReason(error)}`,
      'check the path and its permissions, and run this again',
    );
  }
}
