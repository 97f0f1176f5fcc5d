// Computes how much the engine may do. The strictest of these holds: the component's mode (declared, or set by an
// operator), the operator's mode for everything, and the mode of the fault class.
import { type Message, say } from '@reknit/base/codes';
import type { Mode, ModeMark, Policy } from '@reknit/model';

export interface ModeQuestion {
  readonly at: number;
  readonly declared: Policy['mode'] | undefined;
  /** The operator's mode for this subject, which replaces the declared one. */
  readonly own: ModeMark | undefined;
  readonly global: ModeMark | undefined;
  /** The mode of the fault class. */
  readonly fault: 'passive' | undefined;
}

export interface EffectiveMode {
  readonly mode: Mode;
  /** The origin of the mode, for `why`. */
  readonly source: string;
}

const STRICTNESS = { active: 0, passive: 1, observe: 2, maintenance: 3 } as const;
const strictness = (mode: Mode): number => STRICTNESS[typeof mode === 'object' ? mode.kind : mode];

export function effectiveMode(question: ModeQuestion): EffectiveMode {
  const { mode, source } = strictestMode(question);
  return { mode, source: source.text };
}

export interface SourcedMode {
  readonly mode: Mode;
  readonly source: Message;
}

export function strictestMode({ at, declared = 'active', own, global, fault }: ModeQuestion): SourcedMode {
  const candidates: SourcedMode[] = [
    isInForce(own, at)
      ? { mode: own.mode, source: say('restraint.set-by', { by: own.by }) }
      : { mode: declared, source: say('restraint.as-declared') },
    ...(isInForce(global, at) ? [{ mode: global.mode, source: say('restraint.set-for-all-by', { by: global.by }) }] : []),
    ...(fault === undefined ? [] : [{ mode: fault, source: say('restraint.by-fault-class') }]),
  ];
  return candidates.reduce((strictest, each) => (strictness(each.mode) > strictness(strictest.mode) ? each : strictest));
}

/** A maintenance has an end. */
const isInForce = (mark: ModeMark | undefined, at: number): mark is ModeMark =>
  mark !== undefined && (typeof mark.mode !== 'object' || mark.mode.until > at);
