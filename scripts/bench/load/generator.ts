/**
 * The load generator process: `node generator.js TRAFFIC`, where TRAFFIC is JSON. Reports progress and results on
 * stdout. The measurement lasts at least until stdin ends.
 */
import { writeFileSync } from 'node:fs';
import { finished } from 'node:stream/promises';
import { UnreachableError } from '../../harness/load/connections.js';
import { Generation } from './generation.js';
import type { Report, Traffic } from './traffic.js';

function emit(report: Report): void {
  process.stdout.write(`${JSON.stringify(report)}\n`);
}

const traffic = JSON.parse(process.argv[2] ?? '{}') as Traffic;
const generation = new Generation(traffic);
let startMs = 0;
try {
  const tally = await generation.run(() => {
    startMs = Date.now();
    emit({ event: 'measuring' });
    return finished(process.stdin.resume());
  });
  if (traffic.logPath !== undefined) writeFileSync(traffic.logPath, generation.log(startMs));
  emit({ event: 'done', tally });
} catch (error) {
  if (!(error instanceof UnreachableError)) throw error;
  console.error(error.message);
  // Exit explicitly, because open connections would keep the process alive.
  process.exit(1);
}
