// All Prometheus metrics of a member. The meters exist before the member, which reports to them; everything else is read
// from the member and its server at each scrape.
import type { Millis } from '@reknit/base';
import type { GrpcServer, MethodCounters } from '@reknit/grpc';
import type { MemberMeters, StoreMember } from '@reknit/store';
import { Registry } from 'prom-client';
import { collectorsOf } from './collectors.js';
import { collectEtcdMetrics } from './etcd-metrics.js';
import { collectClientTotals, grpcServerText } from './grpc-metrics.js';
import { createHealthMeter, createMeters, type HealthMeter } from './meters.js';
import { collectReknitMetrics } from './reknit-metrics.js';

export class MemberMetrics {
  readonly registry: Registry = new Registry();
  readonly meters: MemberMeters = createMeters(this.registry, (late) => this.#missesHeartbeat(late));
  readonly onHealthCheck: HealthMeter = createHealthMeter(this.registry);
  #member: StoreMember | undefined;
  #methods: readonly MethodCounters[] = [];

  /** Call this once, before the server listens. */
  collectFrom(member: StoreMember, server: GrpcServer & { methodCounters(): readonly MethodCounters[] }): void {
    const collectors = collectorsOf(this.registry);
    this.#member = member;
    this.#methods = server.methodCounters();
    collectEtcdMetrics(collectors, member);
    collectClientTotals(collectors, this.#methods);
    collectReknitMetrics(collectors, member, server);
  }

  readonly scrape = async (): Promise<{ contentType: string; text: string }> => ({
    contentType: this.registry.contentType,
    text: (await this.registry.metrics()) + grpcServerText(this.#methods),
  });

  readonly requests = (): number => this.#methods.reduce((sum, { started }) => sum + started, 0);

  #missesHeartbeat(late: Millis): boolean {
    const member = this.#member;
    return member !== undefined && late > member.options.heartbeatInterval && member.group('default')?.status.role === 'leader';
  }
}
