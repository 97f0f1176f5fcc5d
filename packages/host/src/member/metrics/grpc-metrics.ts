// The metrics of client calls, under the names of grpc-go and etcd. Every combination of labels exists from the start, because
// `rate()` misses the first increase of a series that appears later.
import { type MethodCounters, STATUS_NAMES } from '@reknit/grpc';
import type { Collectors, Sample } from './collectors.js';

const LABELS: readonly string[] = ['grpc_type', 'grpc_service', 'grpc_method'];
const HANDLING = 'grpc_server_handling_seconds';

const labelsOf = ({ type, service, method }: MethodCounters): Sample[0] => ({
  grpc_type: type,
  grpc_service: service,
  grpc_method: method,
});

export function collectGrpcMetrics({ counter }: Collectors, methods: readonly MethodCounters[]): void {
  const perMethod = (name: string, help: string, read: (method: MethodCounters) => number): void =>
    counter(name, help, () => methods.map((method) => [labelsOf(method), read(method)]), LABELS);
  perMethod('grpc_server_started_total', 'Calls started.', (method) => method.started);
  perMethod('grpc_server_msg_received_total', 'Messages received.', (method) => method.messagesReceived);
  perMethod('grpc_server_msg_sent_total', 'Messages sent.', (method) => method.messagesSent);
  const handled = (): Sample[] =>
    methods.flatMap((method) =>
      method.handled.map((count, code): Sample => [{ ...labelsOf(method), grpc_code: STATUS_NAMES[code]! }, count]),
    );
  counter('grpc_server_handled_total', 'Calls ended, by status code.', handled, [...LABELS, 'grpc_code']);

  const sum = (read: (method: MethodCounters) => number): number => methods.reduce((total, method) => total + read(method), 0);
  counter('etcd_network_client_grpc_received_bytes_total', 'Bytes from clients.', () => sum((method) => method.bytesReceived));
  counter('etcd_network_client_grpc_sent_bytes_total', 'Bytes to clients.', () => sum((method) => method.bytesSent));
  const requests = (): Sample[] => [
    [{ type: 'unary', client_api_version: 'unknown' }, sum(({ type, started }) => (type === 'unary' ? started : 0))],
    [{ type: 'stream', client_api_version: 'unknown' }, sum(({ type, started }) => (type === 'unary' ? 0 : started))],
  ];
  counter('etcd_server_client_requests_total', 'Calls started, by type.', requests, ['type', 'client_api_version']);
}

/** Renders the histogram of `--metrics=extensive`, or '' without it. prom-client cannot export buckets that were counted elsewhere. */
export function handlingHistogramText(methods: readonly MethodCounters[]): string {
  const lines: string[] = [];
  for (const method of methods) {
    if (method.handling === undefined) continue;
    const { bounds, counts, sum } = method.handling;
    const labels = Object.entries(labelsOf(method))
      .map(([name, value]) => `${name}="${value}"`)
      .join();
    let total = 0;
    for (const [at, count] of counts.entries()) {
      total += count;
      lines.push(`${HANDLING}_bucket{${labels},le="${bounds[at] ?? '+Inf'}"} ${total}`);
    }
    lines.push(`${HANDLING}_sum{${labels}} ${sum}`, `${HANDLING}_count{${labels}} ${total}`);
  }
  return lines.length === 0
    ? ''
    : `\n# HELP ${HANDLING} How long calls took.\n# TYPE ${HANDLING} histogram\n${lines.join('\n')}\n`;
}
