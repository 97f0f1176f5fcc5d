// Adds what the checks of the machine have found to the verdict on a service.
import { expiryAmong } from '@reknit/health';
import type { MachineReport, RootCause } from '@reknit/model';

interface Verdict {
  readonly component: string;
  readonly state: string;
  readonly reason: string;
  readonly since?: number | undefined;
  readonly rootCause?: RootCause | undefined;
}

/** A service whose certificate has ended fails its clients, even if its own health check passes. */
export function withExpiry<Service extends Verdict>(service: Service, { certificates }: MachineReport): Service {
  const expiry = expiryAmong(certificates.filter(({ component }) => component === service.component));
  if (expiry === undefined || service.state === 'down' || service.rootCause?.confidence === 'confirmed') return service;
  return { ...service, state: 'failing', reason: expiry.reason.text, since: undefined, rootCause: expiry.rootCause };
}
