/** CPU time per SET at the writing site, with and without a link. */

import type { RemoteSite } from '../../harness/processes/remote-site.js';
import { cpuMsOf } from '../../harness/processes/wait-for-idle.js';
import { progress } from '../../harness/script.js';
import { type Load, offerLoad } from './set-load.js';
import { drain, keyCount, type Testbed, waitForKeys } from './testbed.js';
import { type CpuRound, cpuText, cpuVerdict, type Verdict } from './verdicts.js';

export function measureCpu(testbed: Testbed, load: Load): Promise<Verdict> {
  const { rounds, seconds } = testbed.options;
  return testbed.withSites(async (writer, reader, dir) => {
    await reader.linkTo(writer);
    const sites = [writer, await testbed.start(dir, 'unlinked')];
    await Promise.all(sites.map((site) => testbed.warmUp(site, load)));
    const results: CpuRound[][] = [[], []];
    for (let round = 0; round < rounds; round++) {
      // Both sites run at once, so that changes in the machine's speed, and the receiving site's use of its caches,
      // affect both.
      const beforeUs = sites.map(cpuUsOf);
      const served = await Promise.all(sites.map((site) => offerLoad(site.ports, load, seconds)));
      if (round === rounds - 1) await drain(writer);
      for (const [at, site] of sites.entries()) {
        const result = { ...served[at], cpuUs: cpuUsOf(site) - beforeUs[at] };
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
