import test, { type ExecutionContext } from 'ava';
import { sendCommand } from '../../../scripts/harness/processes/send-command.js';
import { waitUntil } from '../../../scripts/harness/processes/wait.js';
import type { Credentials } from '../../../server/client/connection-options.js';
import { NodeClient } from '../../../server/client/node-client.js';
import { metricsText } from '../../../server/monitoring/metrics/metrics.js';
import { READY_MS, TestCluster } from '../processes.js';
import { readSamples, type Scraped } from './samples.js';

const startedMs = Date.now();
export const cluster = await TestCluster.start({ args: ['--keyspace', 'cart: reconcile=siblings'] });
export const { port } = cluster.node(0);
test.after.always(() => cluster.close());

export async function scrapeText(credentials?: Credentials): Promise<string> {
  const client = await NodeClient.open({ host: '127.0.0.1', port, credentials, tls: undefined });
  try {
    return await metricsText(async (...words) => {
      const reply = await client.call(...words);
      if (reply instanceof Error) throw reply;
      return reply;
    }, startedMs);
  } finally {
    client.close();
  }
}

export async function scrape(credentials?: Credentials): Promise<Scraped> {
  return readSamples(await scrapeText(credentials));
}

export function until(series: string, holds: (value: number) => boolean): Promise<void> {
  return waitUntil(series, READY_MS, async () => {
    const value = (await scrape()).values.get(series);
    return (value !== undefined && holds(value)) || `it is ${value}`;
  });
}

/** Fills the statistics: 30 writes, a hit, a miss, an error, the slow log and a latency spike. */
export async function sendSampleTraffic(t: ExecutionContext): Promise<void> {
  await sendCommand(port, 'CONFIG', 'SET', 'slowlog-log-slower-than', '0', 'latency-monitor-threshold', '1');
  for (let key = 0; key < 30; key++) await sendCommand(port, 'SET', `key:${key}`, 'value', 'EX', '3600');
  await sendCommand(port, 'GET', 'key:1');
  await sendCommand(port, 'GET', 'missing');
  await sendCommand(port, 'EVAL', 'for i = 1, 1000000 do end', '0');
  await t.throwsAsync(sendCommand(port, 'LPUSH', 'key:1', 'element'));
  await sendCommand(port, 'CONFIG', 'SET', 'slowlog-log-slower-than', '-1', 'latency-monitor-threshold', '0');
}
