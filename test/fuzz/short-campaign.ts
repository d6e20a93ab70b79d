import type { ExecutionContext } from 'ava';
import { byMode, SEED } from '../run-mode.js';
import { type AttackedPort, type CampaignOptions, runCampaign } from './campaign.js';
import { reportText } from './report-text.js';

const DURATION_MS = byMode(4_000, 15_000);

/** Runs a fuzz campaign for a few seconds. Logs the seed and the replay command. */
export async function shortCampaign(t: ExecutionContext, port: AttackedPort): Promise<void> {
  const options: CampaignOptions = { seed: SEED, port, durationMs: DURATION_MS };
  const report = await runCampaign(options);
  for (const line of reportText(options, report)) t.log(line);
  t.deepEqual(report.failures, []);
  t.true(report.verifiers.every(({ answered }) => answered > 0));
}
