// Warns of regular expressions in a reknit.yaml that may take too long to match.

import type { ProcessComponent } from '@reknit/kinds';
import { isLinear } from '@reknit/linux';

export const expressionWarnings = (components: readonly ProcessComponent[]): readonly string[] =>
  components.flatMap((component) =>
    expressionsOf(component)
      .filter((expression) => !isLinear(expression))
      .map(
        (expression) =>
          `${component.name}: the expression ${expression} has look-around, a back-reference or a large count, and may be very slow on some texts. Those are skipped after a timeout`,
      ),
  );

const expressionsOf = ({ detect, verify }: ProcessComponent): readonly string[] => [
  ...detect.flatMap((spec) => (spec.kind === 'log' ? [spec.pattern] : [])),
  ...[
    ...detect.flatMap((spec) => (spec.kind === 'probe' ? [spec.probe] : [])),
    ...verify.probes.map(({ probe }) => probe),
  ].flatMap((probe) => (probe.kind === 'http' && probe.expectBody !== undefined ? [probe.expectBody] : [])),
];
