// The table of root causes: how many were named, and which were not.
import type { DiagnosisResult } from './results.js';
import { table } from './table.js';

export const renderDiagnosis = ({ samples }: DiagnosisResult): string =>
  table(
    [
      'faults',
      'named',
      'decoys seen through',
      'falsely confirmed',
      'misleading',
      'less than the log',
      'restarts in front',
      'faults and decoys missed',
    ],
    samples.map(({ place, faults, decoys, falselyConfirmed, misleading, tellingLess, restartsInFront, missed }) => [
      place,
      faults.join(' of '),
      decoys.join(' of '),
      `${falselyConfirmed}`,
      `${misleading ?? 'not counted'}`,
      `${tellingLess ?? 'not counted'}`,
      `${restartsInFront ?? 'not counted'}`,
      missed.join(', '),
    ]),
  );
