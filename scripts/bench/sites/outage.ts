/** A link that silently drops packets: the lag meanwhile, and the catch-up afterwards. */
import { type RemoteSite, waitUntilLive, whileDropping } from '../../harness/processes/remote-site.js';
import { sendCommand } from '../../harness/processes/send-command.js';
import { pause } from '../../harness/processes/wait.js';
import { type Load, underLoad, VALUE } from './set-load.js';
import { CATCH_UP_MS, drain, keyCount, type Testbed, waitForKeys } from './testbed.js';
import { catchUpVerdict, type LagSample, lagVerdict, type Verdict } from './verdicts.js';

/** Long enough for the nodes to close the silent connections. */
const SILENT_SECONDS = 8;
const CAUGHT_UP_LAG_MS = 1000;

/** The link is idle, because an empty queue is what could hide the silence. */
export function measureLag(testbed: Testbed): Promise<Verdict> {
  return testbed.withSites(async (writer, reader) => {
    await reader.linkTo(writer);
    const samples: LagSample[] = [];
    await whileDropping([writer, reader], async () => {
      const startMs = performance.now();
      for (let second = 0; second < SILENT_SECONDS; second++) {
        await pause(1000);
        const silentMs = performance.now() - startMs;
        for (const { lagOutMs, lagInMs } of [...(await writer.links()), ...(await reader.links())])
          samples.push({ silentMs, lagMs: lagInMs }, { silentMs, lagMs: lagOutMs });
      }
    });
    await waitUntilLive([writer, reader], CATCH_UP_MS, CAUGHT_UP_LAG_MS);
    return lagVerdict(samples);
  });
}

export function measureCatchUp(testbed: Testbed, load: Load): Promise<Verdict> {
  const { cutSeconds, seconds } = testbed.options;
  return testbed.withSites(async (writer, reader) => {
    await reader.linkTo(writer);
    await testbed.warmUp(writer, load);
    // These keys check the reported lag: one is written in each second of the cut.
    const probes = Array.from({ length: cutSeconds }, (_, second) => `probe:${second}`);
    const [missed] = await whileDropping([writer, reader], () =>
      underLoad(writer.ports, load, async () => {
        for (const key of probes) await Promise.all([sendCommand(writer.ports[0], 'SET', key, VALUE), pause(1000)]);
        await expectKeys(reader, probes, 0);
      }),
    );
    const startMs = performance.now();
    const catchUp = async (): Promise<number> => {
      await waitUntilLive([writer, reader], CATCH_UP_MS, CAUGHT_UP_LAG_MS);
      await expectKeys(reader, probes, probes.length);
      return (performance.now() - startMs) / 1000;
    };
    // The served share needs at least a round to be meaningful.
    const [served, [tookSeconds]] = await underLoad(writer.ports, load, () =>
      Promise.all([catchUp(), pause(seconds * 1000)]),
    );
    await drain(writer);
    await waitForKeys(reader, await keyCount(writer));
    return catchUpVerdict(cutSeconds, missed.sets, tookSeconds, served);
  });
}

async function expectKeys(site: RemoteSite, keys: readonly string[], expected: number): Promise<void> {
  const count = await sendCommand(site.ports[0], 'EXISTS', ...keys);
  if (count !== expected) throw new Error(`${site.name} has ${count} sampled writes of the cut instead of ${expected}`);
}
