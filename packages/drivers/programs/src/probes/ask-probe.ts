// Runs any declared probe once. It always answers within the timeout, give or take a timer's resolution, and leaves
// behind only a connection that waits for its server's greeting.
import { type Millis, messageOf, unreachable } from '@reknit/base';
import type { ProbeAnswer, ProbeSpec } from '@reknit/diagnosis';
import { type Inherit, inheritingFrom } from '@reknit/launch';
import { addressOf, askGrpc, askHttp, askTcp, SPEAKS_MYSQL, serverAt } from '@reknit/linux';
import { askKind } from '../kinds/ask-kind.js';
import { proberOf } from '../logins/logins.js';
import { askCommand } from './ask-command.js';

export async function askProbe(
  probe: ProbeSpec,
  timeoutMs: Millis,
  inherit: Inherit = inheritingFrom(process.env),
): Promise<ProbeAnswer> {
  try {
    return await ask(probe, timeoutMs, inherit);
  } catch (error) {
    // An invalid address or URL counts as one where nobody listens.
    return { outcome: 'refused', detail: messageOf(error) };
  }
}

function ask(probe: ProbeSpec, timeoutMs: Millis, inherit: Inherit): Promise<ProbeAnswer> {
  if (probe.login !== undefined) return proberOf(probe.login).ask(timeoutMs);
  switch (probe.kind) {
    case 'http':
      return unlessMysql(addressOf(probe)!, timeoutMs, () => askHttp(probe, timeoutMs));
    case 'tcp':
      return askTcp(probe.address, timeoutMs);
    case 'grpc':
      return unlessMysql(probe.address, timeoutMs, () => askGrpc(probe, timeoutMs));
    case 'command':
      return askCommand(probe, timeoutMs, inherit);
    case 'driver':
      return askKind(probe, timeoutMs);
    default:
      return unreachable(probe);
  }
}

/** MySQL counts a request in another protocol as a connection error. So a port that fails is asked once what it speaks. */
async function unlessMysql(address: string, timeoutMs: Millis, request: () => Promise<ProbeAnswer>): Promise<ProbeAnswer> {
  const server = serverAt(address);
  if (server.isMysql) {
    const answer = await askTcp(address, timeoutMs);
    return answer.outcome === 'good' ? SPEAKS_MYSQL : answer;
  }
  const answer = await request();
  if ((answer.outcome === 'bad' || answer.outcome === 'silent') && server.isUnasked) void askTcp(address, timeoutMs);
  return answer;
}
