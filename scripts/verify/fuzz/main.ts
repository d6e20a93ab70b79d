/** Starts a local cluster, attacks it with misbehaving clients, and reports the results. */
import { type CampaignOptions, runCampaign } from '../../../test/fuzz/campaign.js';
import { measureRedisControl } from '../../../test/fuzz/redis-control.js';
import { latencyText, reportText } from '../../../test/fuzz/report-text.js';
import { exitIfHelp } from '../../harness/processes/command-line.js';
import { readFuzzPlan } from './plan.js';

const USAGE = `Usage:
  npm run fuzz                                       one minute each on the client port and the peer port
  npm run fuzz -- --minutes 30 --port peer           a longer run on one port
  npm run fuzz -- --seed 7 --port resp               replays the attacks of a seed
  npm run fuzz -- --seed 7 --port resp --first 812   starts at attack number 812
  npm run fuzz -- --port resp --only costly          only attacks with matching names
  npm run fuzz -- --port resp --redis                also attacks two redis-servers, and reports what regular
                                                     clients see on them and on two unattacked nodes

Exits with 1 if a node crashed, replied incorrectly or exceeded a resource limit.`;
const MB = 1024 * 1024;
/** Interval between progress lines when stderr is not a terminal. */
const LOGGED_PROGRESS_MS = 10_000;

async function run(options: CampaignOptions): Promise<boolean> {
  let writtenMs = performance.now();
  const report = await runCampaign({
    ...options,
    onProgress: ({ attacks, answered, rssBytes }) => {
      const memory = rssBytes.map((bytes) => Math.round(bytes / MB)).join(' and ');
      const line = `${options.port}: ${attacks} attacks, ${answered} replies to regular clients, ${memory} MiB`;
      if (process.stderr.isTTY) process.stderr.write(`\r${line}   `);
      else if (performance.now() - writtenMs >= LOGGED_PROGRESS_MS) {
        writtenMs = performance.now();
        process.stderr.write(`${line}\n`);
      }
    },
  });
  if (process.stderr.isTTY) process.stderr.write('\n');
  for (const line of reportText(options, report)) console.log(line);
  return report.failures.length === 0;
}

await exitIfHelp(USAGE);
try {
  const { campaigns, withRedis } = readFuzzPlan();
  let hasPassed = true;
  for (const options of campaigns) {
    hasPassed = (await run(options)) && hasPassed;
    if (!withRedis || options.port !== 'resp') continue;
    for (const { server, latencies } of await measureRedisControl(options)) console.log(latencyText(server, latencies));
  }
  process.exitCode = hasPassed ? 0 : 1;
} catch (error) {
  if (!(error instanceof RangeError || (error instanceof TypeError && 'code' in error))) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
