// Keeps the declaration of `reknit watch` in step with the machine: a service that appears is added, and one that no longer exists
// is removed. It runs in the agent, because a second Node.js process would take half as much memory again.
import { isDeepStrictEqual } from 'node:util';
import { backOffMs, type Millis, messageOf } from '@reknit/base';
import type { ProcessComponent } from '@reknit/kinds';
import { discover, type FoundService, type Owners } from '@reknit/owners';
import type { Runtime, Timer } from '@reknit/runtime';
import type { AgentConfig } from './agent-config.js';
import type { ServiceSources } from './platform.js';

/** A server listens only some time after its start. So a change is followed by looks at growing distances. */
const LOOK_AGAIN = { first: 2000, max: 300_000 };
/** The author of its revisions. The agent of a watch takes no others. */
export const BY_DISCOVERY = 'reknit watch';

/** @param template a unit that declares nothing but its name */
export const componentFor = (
  { unit: _, ...template }: ProcessComponent,
  { kind, name, component }: FoundService,
): ProcessComponent => ({
  ...template,
  name: component,
  [kind]: name,
  policy: { ...template.policy, group: component },
});

export const servicesIn = (components: readonly ProcessComponent[]): readonly FoundService[] =>
  components.map(({ name, unit, container }) => ({
    component: name,
    kind: unit === undefined ? 'container' : 'unit',
    name: unit ?? container!,
  }));

export class Discovery {
  readonly #template: ProcessComponent;
  readonly #runtime: Pick<Runtime, 'clock' | 'log'>;
  readonly #sources: Pick<ServiceSources, 'dispatch' | 'specification'>;
  readonly #owners: Owners;
  readonly #unfollow: readonly (() => void)[];
  #timer: Timer | undefined;
  #dueAt: Millis = Number.POSITIVE_INFINITY;
  #quietLooks = 0;
  #isLooking = false;
  #hasEnded = false;

  constructor(
    { template }: NonNullable<AgentConfig['discovery']>,
    runtime: Pick<Runtime, 'clock' | 'log'>,
    sources: Pick<ServiceSources, 'dispatch' | 'specification' | 'owners'>,
  ) {
    this.#template = template;
    this.#runtime = runtime;
    this.#sources = sources;
    this.#owners = sources.owners();
    this.#unfollow = Object.values(this.#owners).map((owner) =>
      owner.followList(() => {
        this.#quietLooks = 0;
        this.#lookLater();
      }),
    );
    this.#lookLater();
  }

  end(): void {
    this.#hasEnded = true;
    this.#timer?.cancel();
    for (const unfollow of this.#unfollow) unfollow();
  }

  #lookLater(): void {
    const { clock } = this.#runtime;
    const delayMs = backOffMs(LOOK_AGAIN, this.#quietLooks);
    if (this.#hasEnded || this.#isLooking || this.#dueAt <= clock.now() + delayMs) return;
    this.#timer?.cancel();
    this.#dueAt = clock.now() + delayMs;
    this.#timer = clock.after(delayMs, () => void this.#look());
  }

  async #look(): Promise<void> {
    const { dispatch, specification } = this.#sources;
    this.#isLooking = true;
    this.#quietLooks++;
    try {
      const { declaration, revision } = specification.record;
      const known = servicesIn(declaration.components);
      const { services } = await discover(this.#owners, known);
      if (this.#hasEnded || isDeepStrictEqual(services, known)) return;
      const components = services.map((service) => componentFor(this.#template, service));
      await dispatch(
        {
          kind: 'apply',
          declaration: { components, pages: [] },
          by: BY_DISCOVERY,
          scope: 'instances',
          dryRun: false,
          basedOn: revision,
        },
        'socket',
      );
    } catch (error) {
      this.#runtime.log.log('warn', `cannot update the list of services (${messageOf(error)}); trying again`);
    } finally {
      this.#isLooking = false;
      this.#dueAt = Number.POSITIVE_INFINITY;
      this.#lookLater();
    }
  }
}
