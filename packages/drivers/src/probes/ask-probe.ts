// Runs any declared probe once. It always answers within the timeout, give or take a timer's resolution, and leaves
// nothing behind.
import { type Millis, messageOf, unreachable } from '@reknit/base';
import type { ProbeAnswer, ProbeSpec } from '@reknit/recovery';
import { askKind } from '../kinds/ask-kind.js';
import { askCommand } from './ask-command.js';
import { askGrpc } from './ask-grpc.js';
import { askHttp } from './ask-http.js';
import { askTcp } from './ask-tcp.js';

export async function askProbe(probe: ProbeSpec, timeoutMs: Millis): Promise<ProbeAnswer> {
  try {
    return await ask(probe, timeoutMs);
  } catch (error) {
    // An invalid address or URL counts as one where nobody listens.
    return { outcome: 'refused', detail: messageOf(error) };
  }
}

function ask(probe: ProbeSpec, timeoutMs: Millis): Promise<ProbeAnswer> {
  switch (probe.kind) {
    case 'http':
      return askHttp(probe, timeoutMs);
    case 'tcp':
      return askTcp(probe.address, timeoutMs);
    case 'grpc':
      return askGrpc(probe, timeoutMs);
    case 'command':
      return askCommand(probe, timeoutMs);
    case 'driver':
      return askKind(probe, timeoutMs);
    default:
      return unreachable(probe);
  }
}
