// What an upgrade by `reknit install` says of instances that stay with their files, although their declarations would let them move.

import { attempt } from '@reknit/base';
import { describeStay } from '@reknit/host/agent';
import { parseReknitFile } from '@reknit/host/components';
import { componentOf, type KeptFiles, keepsHost } from '@reknit/model';
import type { PlannedHost } from './check-network.js';
import type { RemoteHost } from './remote-host.js';

interface ListedInstance {
  readonly name: string;
  readonly state: string;
  readonly files?: KeptFiles;
}

/** Needs the new agents, because an older one records no files. */
export async function stayingAfterUpgrade(hosts: readonly PlannedHost[], configDir: string): Promise<readonly string[]> {
  if (!hosts.some(({ plan }) => plan.program === 'upgrade')) return [];
  return (await Promise.all(hosts.map(({ host }) => stayingOn(host, configDir)))).flat();
}

async function stayingOn(host: RemoteHost, configDir: string): Promise<readonly string[]> {
  const { output } = await host.reknit(['status', '--local', '--json']);
  const instances: readonly ListedInstance[] = attempt(() => JSON.parse(output).instances) ?? [];
  const read = parseReknitFile(host.machine.facts.yaml ?? '', configDir);
  // A file that names a driver's module may be readable only on its host.
  const hasOtherHosts = (subject: string): boolean =>
    !read.ok || read.file.components.some(({ name, policy }) => name === componentOf(subject) && (policy.hosts?.length ?? 0) > 1);
  return instances.flatMap(({ name, state, files }) =>
    state !== 'elsewhere' && keepsHost(files) && files.kind !== 'declared' && hasOtherHosts(name)
      ? [describeStay(name, host.name, files)]
      : [],
  );
}
