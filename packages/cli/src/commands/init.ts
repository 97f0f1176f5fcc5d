// `reknit init`: says what was written for the machines of a cluster, and what to do with it.
import { join } from 'node:path';
import { shellWord } from '@reknit/base';
import { formatCount } from '@reknit/operations/common';
import { initMachines } from '@reknit/operations/init';
import { type InitPlan, type InitSettings, type Machine, machineFolder, sharedYamlPath } from '@reknit/operations/machines';
import { type ChannelFlags, parseChannels } from '@reknit/operations/watch';
import { EXIT } from '../exit-codes.js';
import { jsonDocument } from '../output/json.js';
import { sanitize } from '../output/sanitize.js';
import { createTerminal } from '../output/terminal.js';

export interface InitOptions extends Partial<InitSettings>, ChannelFlags {
  readonly watch?: boolean;
  readonly hosts: readonly Machine[];
  readonly json?: boolean;
}

export async function init(dir: string, { hosts, json = false, page, heartbeat, ...given }: InitOptions): Promise<number> {
  const pages = parseChannels({ page, heartbeat }, process.env);
  const { plan, written, warnings } = await initMachines(dir, hosts, { ...given, pages });
  if (json) {
    const machines = hosts.map((machine) => ({
      ...machine,
      folder: machineFolder(dir, machine.name),
      joins: plan.joining.includes(machine),
    }));
    jsonDocument<'init'>({ format: 1, machines, written, warnings });
    return EXIT.ok;
  }
  const { line } = createTerminal();
  for (const text of adviceFor(dir, plan, written.length)) line(text === '' ? '' : `  ${text}`);
  for (const warning of warnings) console.error(sanitize(`warning: ${warning}`));
  return EXIT.ok;
}

function adviceFor(dir: string, { settings, joining, isWatch }: InitPlan, written: number): readonly string[] {
  if (written === 0) return ['Everything exists already, and nothing was changed. To add a machine, add it to --hosts.'];
  const file = sharedYamlPath(dir);
  const install = `reknit install${dir === 'fleet' ? '' : ` ${shellWord(dir)}`}`;
  const wrote = [`Wrote ${formatCount(written)} files below ${dir}.`, ''];
  if (joining.length > 0)
    return [
      ...wrote,
      `Add ${joining.map(({ name }) => name).join(', ')} to the cluster over ssh:  ${install}`,
      `If the secret was rotated, first copy it from a running machine over each secret in ${dir}.`,
    ];
  return [
    ...wrote,
    `Ports for the firewall:  reknit ports -f ${shellWord(file)}`,
    `Install and start all machines over ssh:  ${install}`,
    ...(settings.remoteCommands
      ? []
      : [
          `To ${isWatch ? 'change the watch' : 'deploy'} with  reknit apply --fleet , first set  fleet.remoteCommands: true  in ${file}.`,
        ]),
    '',
    `The files for Prometheus and Grafana are in ${join(dir, 'monitoring')}.`,
    `Keep ${dir} safe and off the machines: it holds the secret${settings.insecure ? '' : " and the authority's key"}.`,
  ];
}
