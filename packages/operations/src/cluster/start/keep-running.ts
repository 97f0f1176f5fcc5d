// A new agent stops the programs that its file lacks. For a database, or for all programs, that takes a confirmed `apply`.
import { graveRemovals } from '@reknit/host/agent';
import { invalidError } from '../../common/operation-error.js';
import { type AgentSettings, configuredComponents } from '../layout/agent-config.js';
import { hasRunningPrograms } from '../layout/left-running.js';

interface Start extends Pick<AgentSettings, 'components'> {
  readonly file?: string | undefined;
  readonly onOtherComponents?: string | undefined;
}

/** A unit must start in any case, so it gets the deployed components. @throws OperationError for a person */
export function withRunningDatabases<Settings extends Start>(
  { dataDir, hasAgent }: { readonly dataDir: string; readonly hasAgent: boolean },
  given: Settings,
  tell: (text: string) => void,
): Settings {
  const { file, components: declared = [], onOtherComponents } = given;
  if (hasAgent || file === undefined) return given;
  const present = configuredComponents(dataDir);
  const names = graveRemovals({ present, declared, of: 'host' });
  if (names.length === 0 || !hasRunningPrograms(dataDir)) return given;
  const [cause, cure] = whyNotStartedFrom(file, names);
  if (onOtherComponents !== 'attach') throw invalidError(cause, cure);
  tell(`warning: ${cause}, so the components stay as they are; change them with  reknit apply -f FILE`);
  return { ...given, components: present };
}

/** Returns the cause and the cure for a command that would start from a file with grave removals, and has no `--confirm`. */
export const whyNotStartedFrom = (file: string, names: readonly string[]): readonly [cause: string, cure: string] => [
  `${file} lacks the deployed ${names.join(', ')}`,
  `start with the file that was deployed; only  reknit apply --confirm ${names.join(',')}  removes that`,
];
