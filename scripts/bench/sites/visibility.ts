/** The time from a write's reply until a read at the other site returns it. Polling makes this an upper bound. */
import type { TextClient } from '../../../server/client/node-client.js';
import { ROUND_TRIP_MS } from '../../harness/processes/remote-site.js';
import { expectReply, openClient, throwIfError } from '../../harness/processes/send-command.js';
import { pause } from '../../harness/processes/wait.js';
import { type Load, underLoad, VALUE } from './set-load.js';
import { drain, type Testbed } from './testbed.js';
import { type Verdict, visibilityVerdict } from './verdicts.js';

const PROBES_PER_SECOND = 50;
/** The pause between reads as a share of the time waited, so that late writes do not multiply the load. */
const POLL_SHARE = 0.05;
const POLL_MS_MIN = 5;
const GIVE_UP_MS = 30_000;

export function measureVisibility(testbed: Testbed, load: Load): Promise<Verdict> {
  const seconds = testbed.options.rounds * testbed.options.seconds;
  return testbed.withSites(async (writer, reader) => {
    await reader.linkTo(writer);
    await testbed.warmUp(writer, load);
    await drain(writer);
    const [writers, readers] = await Promise.all(
      [writer, reader].map(({ ports }) => Promise.all(ports.map(openClient))),
    );
    // Probes start at random times and do not wait for each other, so a stall is sampled in proportion to its length.
    const probe = async (_: unknown, at: number): Promise<number> => {
      await pause(Math.random() * seconds * 1000);
      return delayMs(writers[at % writers.length], readers[at % readers.length], `probe:${at}`);
    };
    try {
      const probeAll = (): Promise<number[]> => Promise.all(Array.from({ length: seconds * PROBES_PER_SECOND }, probe));
      const [served, delaysMs] = await underLoad(writer.ports, load, probeAll);
      return visibilityVerdict(delaysMs, served);
    } finally {
      for (const client of [...writers, ...readers]) client.close();
    }
  });
}

async function delayMs(writer: TextClient, reader: TextClient, key: string): Promise<number> {
  expectReply(await writer.call('SET', key, VALUE), 'OK');
  const repliedMs = performance.now();
  await pause(ROUND_TRIP_MS / 2);
  for (;;) {
    const value = throwIfError(await reader.call('GET', key));
    const elapsedMs = performance.now() - repliedMs;
    if (value === VALUE) return elapsedMs;
    if (elapsedMs > GIVE_UP_MS) throw new Error(`a write is still invisible after ${GIVE_UP_MS} ms`);
    await pause(Math.max(POLL_MS_MIN, POLL_SHARE * elapsedMs));
  }
}
