// What the growing machine sees of its fleet, through its own agent.

import type { SubjectStatus } from '@reknit/health';
import { componentsIn, isUnderWay } from '@reknit/host/agent';
import type { ReknitFile } from '@reknit/host/components';
import { isStartedByAgent, type ProcessComponent } from '@reknit/kinds';
import { componentOf } from '@reknit/model';
import { VERIFICATION_DEFAULTS } from '@reknit/repair';
import { Steadiness } from '@reknit/rollout';
import { agentAt } from '../cluster/agent/site.js';
import { hostsFor } from '../cluster/deploy/changed-hosts.js';
import { deploymentIn } from '../cluster/deployment/deployment.js';
import { unreachableError } from '../common/operation-error.js';
import { uptimeMs } from '../common/sleep.js';
import type { FleetView } from './next-step.js';

export class FleetWatch {
  /** The longest soak of the components. */
  readonly soakMs: number;
  readonly #dataDir: string;
  readonly #names: readonly string[];
  readonly #steadiness: Steadiness;

  constructor(dataDir: string, { components }: ReknitFile) {
    this.soakMs = Math.max(...components.map(({ policy }) => policy.soakMs ?? VERIFICATION_DEFAULTS.soakMs));
    this.#dataDir = dataDir;
    // What others start runs on with either side.
    this.#names = components.filter(isStartedByAgent).map(({ name }) => name);
    this.#steadiness = new Steadiness(this.soakMs);
  }

  /** Whether a rollout of all hosts has declared a component. */
  get hasCommonComponents(): boolean {
    const shares = deploymentIn(this.#dataDir).config.fleetRecord?.declaration.shares ?? [];
    return shares.some(({ components }) => components.length > 0);
  }

  /** It needs the controller, and so a majority. @throws OperationError */
  async lookAtAllHosts(): Promise<FleetView> {
    const { shares, subjects, behind } = await hostsFor(deploymentIn(this.#dataDir), { fleet: true }).ask({ kind: 'read' });
    return {
      ...this.#judge(componentsIn(shares), subjects),
      isChanging: isUnderWay(deploymentIn(this.#dataDir).config.rollout),
      hasMajority: true,
      absentHosts: behind.map(({ host }) => host),
    };
  }

  /** @throws OperationError or AgentError */
  async lookAtOwnHost(): Promise<FleetView> {
    using agent = await agentAt(this.#dataDir);
    if (agent === undefined)
      throw unreachableError('its agent on this host does not run', 'if that lasts, start it with  reknit install');
    // The declaration is read first, so that the processes are those of this one or of a later one.
    const { components = [], rollout } = deploymentIn(this.#dataDir).config;
    const [{ subjects }, { conditions = [] }] = [await agent.status(), await agent.why()];
    return {
      ...this.#judge(components, subjects),
      isChanging: isUnderWay(rollout),
      hasMajority: conditions.some(({ kind, outage }) => kind === 'store' && outage !== true),
      absentHosts: conditions.filter(({ kind, state }) => kind === 'host' && state !== 'ok').map(({ name }) => name),
    };
  }

  #judge(
    components: readonly ProcessComponent[],
    subjects: readonly SubjectStatus[],
  ): Pick<FleetView, 'hasComponents' | 'hasProcesses' | 'unsteady'> {
    return {
      hasComponents: components.length > 0,
      hasProcesses: subjects.some(({ subject, process }) => process !== undefined && this.#names.includes(componentOf(subject))),
      unsteady: this.#steadiness.look(components.filter(isStartedByAgent), subjects, uptimeMs()),
    };
  }
}
