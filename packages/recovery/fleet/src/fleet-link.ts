import type { HostEvidence } from '@reknit/health';

/** The exchange of reports with the agents of other hosts. It takes this host's report from `Engine.hostReport`. */
export interface FleetLink {
  /** Lists all other hosts that should be there, with their last reports. */
  hosts(): readonly HostEvidence[];
  /** Sends this host's report now, because the others must not page for what it is about to page for. */
  announce(): void;
  /** Calls back whenever a report has arrived. */
  onReport?(listener: () => void): void;
}
