import { type DockerOptions, DockerOwner } from './docker-owner.js';
import type { Owners } from './owner.js';
import type { Environment } from './systemctl.js';
import { SystemdOwner } from './systemd-owner.js';

/** Returns the owners of this machine. `PATH` finds systemd's tools, and `DOCKER_HOST` may name Docker's socket. */
export const createOwners = (env: Environment = process.env, docker: DockerOptions = {}): Owners => ({
  unit: new SystemdOwner(env),
  container: new DockerOwner(env, docker),
});
