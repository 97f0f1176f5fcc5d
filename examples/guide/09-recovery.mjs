import { SimulatedService } from 'reknit/concepts';

const seconds = (ms) => (ms === undefined ? 'unknown' : `${(ms / 1000).toFixed(1)} s`);

for (const mode of ['active', 'passive']) {
  const web = new SimulatedService({ mode });
  await web.run(5000);
  web.freeze();
  await web.run(30_000);
  while (web.incident?.plan === undefined) await web.run(100);
  if (web.incident.phase.kind === 'awaiting-approval') await web.approve();
  await web.run(5000);

  const { diagnosis, history, runs, readings, moments, times } = web.incident;
  console.log(`${mode}: ${diagnosis.verdict}`);
  for (const { at, phase } of history) console.log(seconds(at - moments.onset).padStart(8), phase);
  console.log('  steps:', runs.map(({ action }) => action).join(', '));
  console.log('  checks:', readings.map(({ check }) => check).join(', '));
  console.log(`  MTTD ${seconds(times.mttd)}, MTTR ${seconds(times.mttr)}`);
}
