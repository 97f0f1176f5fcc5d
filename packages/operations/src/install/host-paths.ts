// Where `reknit install` keeps things on a host.
import { shellWord } from '@reknit/base';
import { operatorName } from '../common/operator-name.js';
import type { FleetFolder } from './fleet-folder.js';

/** `next` is uploaded but not in use, and `older` is what the last upgrade has replaced. */
export const HOMES = { current: '/opt/reknit', next: '/opt/reknit.next', older: '/opt/reknit.older' } as const;
export type Home = keyof typeof HOMES;

/** A command holds the first lock for its whole run. The second one is held by a restart, and the third by a takeover, which outlive a lost connection. */
export const LOCKS = {
  run: '/run/reknit-install.lock',
  restart: '/run/reknit-install-restart.lock',
  takeover: '/run/reknit-takeover.lock',
} as const;

/**
 * The first lines of each script. `record` has a line "DIGEST PATH" for each file as it was installed, which tells it from an edited
 * one. `pending` exists from the moment that the host's program or settings change until it is healthy with them. REKNIT_FLEET_FOLDER
 * tells a command that its reader is on the operator's machine.
 */
export const variablesOf = ({ configDir, data, program, dir }: FleetFolder): string =>
  `etc=${shellWord(configDir)} data=${shellWord(data)} program=${shellWord(program)}
record="$etc/.installed" pending="$etc/.restart-pending"
export REKNIT_DATA="$data" REKNIT_BY=${shellWord(operatorName())} REKNIT_FLEET_FOLDER=${shellWord(dir)}`;
