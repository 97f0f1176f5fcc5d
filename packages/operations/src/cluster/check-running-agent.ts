// Compares what a command wants to run with what the directory's running agent was configured with.
import { OperationError } from '../common/operation-error.js';
import { type AgentSettings, hasOtherComponents, hasOtherStorageFlags } from './agent-config.js';

/** A command that declares no components attaches to those that run. */
export function checkRunningAgent(
  dataDir: string,
  { components = [], onOtherComponents, storageFlags }: AgentSettings & { readonly onOtherComponents?: string | undefined },
  tell: (text: string) => void,
): void {
  if (hasOtherStorageFlags(dataDir, storageFlags))
    tell('the running members keep their autoCompaction and quota until  reknit down  and  reknit up -f FILE');
  if (components.length === 0 || !hasOtherComponents(dataDir, components)) return;
  if (onOtherComponents === 'attach')
    return tell('the running agent keeps its components; change them with  reknit apply -f FILE');
  throw new OperationError(
    `${dataDir} is at work, and not with these components`,
    'choose another directory for them with --data, or change what runs there with  reknit apply -f FILE',
    'invalid',
  );
}
