/** CPU time per SET at the writing site, with and without a link. */
import type { RemoteSite } from '../../harness/processes/remote-site.js';
import { cpuMsOf, waitForIdle } from '../growth/wait-for-idle.js';
import { type Load, offerLoad } from './set-load.js';
import { drain, keyCount, progress, type Testbed, waitForKeys } from './testbed.js';
import { type CpuRound, cpuText, cpuVerdict, type Verdict } from './verdicts.js';

export function measureCpu(testbed: Testbed, load: Load): Promise<Verdict> {
  const { rounds, seconds } = testbed.options;
  return testbed.withSites(async (writer, reader, dir) => {
    await reader.linkTo(writer);
    const sites = [writer, await testbed.start(dir, 'unlinked')];
    const finish = async (site: RemoteSite): Promise<void> => {
      if (site === writer) await drain(site);
      await waitForIdle(site.nodes);
    };
    for (const site of sites) {
      await testbed.warmUp(site, load);
      await finish(site);
    }
    const results: CpuRound[][] = [[], []];
    for (let round = 0; round < rounds; round++) {
      // The order alternates too, which cancels a steady drift of the machine's speed.
      for (const at of [round % 2, 1 - (round % 2)]) {
        const site = sites[at];
        const beforeUs = cpuUsOf(site);
        const served = await offerLoad(site.ports, load, seconds);
        await finish(site);
        const result = { ...served, cpuUs: cpuUsOf(site) - beforeUs };
        results[at].push(result);
        progress(`round ${round + 1}, ${site.name}: ${cpuText(result)}`);
      }
    }
    await waitForKeys(reader, await keyCount(writer));
    return cpuVerdict(results[0], results[1]);
  });
}

function cpuUsOf({ nodes }: RemoteSite): number {
  return 1000 * (cpuMsOf(nodes) ?? Number.NaN);
}
