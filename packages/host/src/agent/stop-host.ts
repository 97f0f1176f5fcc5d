// Stops everything on this host. What the other hosts can take is handed over first.
import type { Engine } from '@reknit/engine';
import type { MoveStep } from '@reknit/fleet';
import type { StopOutcome } from '@reknit/model';
import type { StopRequest } from './stop-mark.js';

interface HostStop {
  readonly outcomes: Record<string, StopOutcome>;
  readonly moves: readonly MoveStep[];
}

export async function stopHost(engine: Engine, { by, handsOver = true }: Omit<StopRequest, 'process'>): Promise<HostStop> {
  const handover = engine.moves?.handover;
  await engine.handOverPrimaries(by);
  if (handsOver) await handover?.beforeStop(by);
  else handover?.close();
  const outcomes = await engine.stopAll(by);
  await handover?.afterStop();
  return { outcomes: Object.fromEntries(outcomes), moves: handover?.outcomes() ?? [] };
}
