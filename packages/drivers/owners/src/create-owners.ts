import { DockerOwner } from './docker-owner.js';
import type { LoanFile } from './lent-policies.js';
import type { Owners } from './owner.js';
import type { Environment } from './systemctl.js';
import { SystemdOwner } from './systemd-owner.js';

/** Returns the owners of this machine. `PATH` finds systemd's tools, and `DOCKER_HOST` may name Docker's socket. */
export const createOwners = (env: Environment = process.env, loanFile?: LoanFile): Owners => ({
  unit: new SystemdOwner(env),
  container: new DockerOwner(env, loanFile),
});
