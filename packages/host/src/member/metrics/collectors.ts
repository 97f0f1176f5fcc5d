// Registers metrics whose values are read from the member at each scrape, so that nothing is spent on them between scrapes.
import { Counter, Gauge, type Registry } from 'prom-client';

export type Sample = readonly [labels: Readonly<Record<string, string>>, value: number];

/** Returns the one value of a metric without labels, or the samples of one with labels. */
type Read = () => number | readonly Sample[];

export interface Collectors {
  gauge(name: string, help: string, read: Read, labelNames?: readonly string[]): void;
  /** `read` returns the total since the start. */
  counter(name: string, help: string, read: Read, labelNames?: readonly string[]): void;
}

export function collectorsOf(registry: Registry): Collectors {
  const register =
    (Metric: typeof Gauge | typeof Counter): Collectors['gauge'] =>
    (name, help, read, labelNames = []) => {
      const collect = (): void => {
        const value = read();
        metric.reset();
        for (const [labels, amount] of typeof value === 'number' ? [[{}, value] as const] : value) metric.inc(labels, amount);
      };
      const metric: Gauge | Counter = new Metric({ name, help, labelNames, registers: [registry], collect });
    };
  return { gauge: register(Gauge), counter: register(Counter) };
}

/** etcd writes member ids in hexadecimal without leading zeros. */
export const idLabel = (nodeId: string): string => nodeId.replace(/^0+(?=.)/, '');
