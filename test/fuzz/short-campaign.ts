import type { ExecutionContext } from 'ava';
import { byMode, SEED } from '../run-mode.js';
import { type AttackedPort, type CampaignOptions, runCampaign } from './campaign.js';
import { reportText } from './report-text.js';

const DURATION_MS = byMode(4_000, 15_000);

/** A campaign of some seconds. Its seed is printed with the command that replays it. */
export async function shortCampaign(t: ExecutionContext, port: AttackedPort): Promise<void> {
  const options: CampaignOptions = { seed: SEED, port, durationMs: DURATION_MS };
  const report = await runCampaign(options);
  for (const line of reportText(options, report)) t.log(line);
  t.deepEqual(report.faults, []);
  t.true(report.guards.every(({ answered }) => answered > 0));
}
