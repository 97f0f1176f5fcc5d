// `reknit init` writes what each machine of a cluster needs, and replaces no file. DIR stays with the operator:
//
//   machines/NAME/   reknit.yaml, secret, certs/, the units and NAME.env   for /etc/reknit on that machine
//   monitoring/      prometheus.yml, alerts.yml, grafana.json, targets/, certs/
//   clients/root/    a certificate for etcdctl
//   authority/       the key that signs the certificates
//   secret, init.json   what a later run needs to add a machine
import { lstatSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { exposedSecretWarning } from '@reknit/host/agent';
import { formatCount, OperationError, systemReason } from '@reknit/operations/common';
import { hostPort, type InitPlan, type InitSettings, type Machine, machineFolder, planInit } from '@reknit/operations/machines';
import { EXIT } from '../exit-codes.js';
import { jsonDocument } from '../output/json.js';
import { sanitize } from '../output/sanitize.js';
import { createTerminal } from '../output/terminal.js';
import { type Holder, issueMissing, memberHolder } from './certs.js';

export interface InitOptions extends Partial<InitSettings> {
  readonly hosts: readonly Machine[];
  readonly json?: boolean;
}

export async function init(dir: string, { hosts, json = false, ...given }: InitOptions): Promise<number> {
  const plan = planInit(dir, hosts, given);
  // The certificates come first, so that a machine gets no folder if the authority's key is missing.
  const written = plan.settings.insecure ? [] : [...(await issueMissing(dir, holdersOf(dir, hosts)))];
  for (const [path, content] of plan.files) if (writeNew(path, content)) written.push(path);
  const warnings = [
    ...[...plan.files.keys()].filter(isSecret).flatMap((path) => exposedSecretWarning(path) ?? []),
    ...sizeWarnings(hosts),
  ];
  if (json) {
    const machines = hosts.map((machine) => ({
      ...machine,
      folder: machineFolder(dir, machine.name),
      joins: plan.joining.includes(machine),
    }));
    jsonDocument({ format: 1, machines, written, warnings });
    return EXIT.ok;
  }
  const { line } = createTerminal();
  for (const text of adviceFor(dir, plan, written.length)) line(text === '' ? '' : `  ${text}`);
  for (const warning of warnings) console.error(sanitize(`warning: ${warning}`));
  return EXIT.ok;
}

const isSecret = (path: string): boolean => basename(path) === 'secret';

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
  const draft = `${path}.tmp`;
  try {
    if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) return false;
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    rmSync(draft, { force: true });
    writeFileSync(draft, content, { flag: 'wx', mode: isSecret(path) ? 0o600 : 0o644, flush: true });
    renameSync(draft, path);
    return true;
  } catch (error) {
    throw new OperationError(
      `cannot write ${path}: ${systemReason(error)}`,
      'check the path and its permissions, and run this again',
    );
  }
}

function adviceFor(dir: string, { settings, joining }: InitPlan, written: number): readonly string[] {
  if (written === 0) return ['Everything exists already, and nothing was changed. To add a machine, add it to --hosts.'];
  const { configDir, clientPort, insecure } = settings;
  const install = (name: string): readonly string[] => [
    `  cp -rT ${machineFolder(dir, name)} ${configDir}`,
    `  systemctl enable --now ${configDir}/reknit.service`,
  ];
  const steps = joining.flatMap((machine) => [
    'On a machine of the cluster:',
    `  reknit member add ${machine.name} --peer-urls ${insecure ? 'http' : 'https'}://${hostPort(machine, clientPort + 1)}`,
    `Then on ${machine.name}, as root:`,
    ...install(machine.name),
  ]);
  const [first] = joining;
  return [
    `Wrote ${formatCount(written)} files below ${dir}.`,
    '',
    ...(first === undefined ? ['On each machine, as root:', ...install('NAME')] : steps),
    '',
    ...(first === undefined
      ? [
          `Ports for the firewall:  reknit ports -f ${configDir}/reknit.yaml`,
          `The files for Prometheus and Grafana are in ${join(dir, 'monitoring')}.`,
          `Keep ${dir} safe and off the machines: it holds the secret${insecure ? '' : " and the authority's key"}.`,
        ]
      : [
          `Copy ${join(machineFolder(dir, first.name), 'reknit.yaml')} to the other machines, and restart them one at a time.`,
          `If the secret was rotated, take it from a running machine instead of ${dir}.`,
        ]),
  ];
}
