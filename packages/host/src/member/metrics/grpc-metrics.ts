// The metrics of client calls, under the names of grpc-go and etcd. Every combination of labels exists from the start, because
// `rate()` misses the first increase of a series that appears later. That makes about a thousand series. They are written as text
// here, because prom-client would hold up the event loop for them.
import { type MethodCounters, STATUS_NAMES } from '@reknit/grpc';
import type { Collectors, Sample } from './collectors.js';

/** Returns the lines of one method, without the metric's name in front. */
type Lines = (method: MethodCounters, labels: string) => readonly string[];

/** Returns the `grpc_server_*` metrics in Prometheus' text format. The histogram exists only with `--metrics=extensive`. */
export function grpcServerText(methods: readonly MethodCounters[]): string {
  const labels = methods.map(
    ({ type, service, method }) => `grpc_type="${type}",grpc_service="${service}",grpc_method="${method}"`,
  );
  const family = (name: string, type: 'counter' | 'histogram', help: string, linesOf: Lines): string => {
    const lines = methods.flatMap((method, at) => linesOf(method, labels[at]!));
    return lines.length === 0 ? '' : `\n# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${name}${lines.join(`\n${name}`)}\n`;
  };
  const counter = (name: string, help: string, field: 'started' | 'messagesReceived' | 'messagesSent'): string =>
    family(name, 'counter', help, (method, ofMethod) => [`{${ofMethod}} ${method[field]}`]);
  return (
    counter('grpc_server_started_total', 'Calls started.', 'started') +
    counter('grpc_server_msg_received_total', 'Messages received.', 'messagesReceived') +
    counter('grpc_server_msg_sent_total', 'Messages sent.', 'messagesSent') +
    family('grpc_server_handled_total', 'counter', 'Calls ended, by status code.', handledLines) +
    family('grpc_server_handling_seconds', 'histogram', 'How long calls took.', handlingLines)
  );
}

const handledLines: Lines = ({ handled }, labels) =>
  handled.map((count, code) => `{${labels},grpc_code="${STATUS_NAMES[code]}"} ${count}`);

const handlingLines: Lines = ({ handling }, labels) => {
  if (handling === undefined) return [];
  let total = 0;
  const buckets = handling.counts.map((count, at) => {
    total += count;
    return `_bucket{${labels},le="${handling.bounds[at] ?? '+Inf'}"} ${total}`;
  });
  return [...buckets, `_sum{${labels}} ${handling.sum}`, `_count{${labels}} ${total}`];
};

export function collectClientTotals({ counter }: Collectors, methods: readonly MethodCounters[]): void {
  const sum = (read: (method: MethodCounters) => number): number => methods.reduce((total, method) => total + read(method), 0);
  counter('etcd_network_client_grpc_received_bytes_total', 'Bytes from clients.', () => sum((method) => method.bytesReceived));
  counter('etcd_network_client_grpc_sent_bytes_total', 'Bytes to clients.', () => sum((method) => method.bytesSent));
  const requests = (): Sample[] => [
    [{ type: 'unary', client_api_version: 'unknown' }, sum(({ type, started }) => (type === 'unary' ? started : 0))],
    [{ type: 'stream', client_api_version: 'unknown' }, sum(({ type, started }) => (type === 'unary' ? 0 : started))],
  ];
  counter('etcd_server_client_requests_total', 'Calls started, by type.', requests, ['type', 'client_api_version']);
}
