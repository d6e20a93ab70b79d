/**
 * Two nodes in turn change one field each of a hash that is replicated as patches. A stalled link lets the second patch
 * overtake the first at one replica. Every node must return both changes.
 */
import { type Client, type Command, stringsOf } from '../client.js';
import type { Stage, Workload } from '../stage.js';

const ROUNDS = 10;
const STALL_US = 30_000;
/** All versions of a hash have the same length, so a patch would fit any of them. */
const VALUE_LENGTH = { short: 64, long: 800 };

export function patchedHashes(stage: Stage): Workload {
  const { random, configuration } = stage;
  const length = configuration.thresholds.patchSavesBytesMin === undefined ? VALUE_LENGTH.long : VALUE_LENGTH.short;
  // A patch repeats the bytes around a change, so the version lies far from both ends.
  const textOf = (version: number): string => `${version}`.padStart(length / 2, '.').padEnd(length, '.');

  const { cluster } = stage.cluster.small;
  /** The stalls of concurrent steps would leave no link open. */
  let isRunning = false;

  const run = async (first: Client): Promise<void> => {
    const startUs = stage.nowUs;
    const [key] = stage.keys('p', 1);
    const write = (field: string, version: number): Command => ['HSET', key, field, textOf(version)];
    await first.pipeline([write('a', 0), write('b', 0)]);
    for (let version = 1; version <= ROUNDS; version++) {
      const [leader, ...others] = cluster.primariesOf(key, configuration.keyspace.n);
      const lagging = others.length > 0 ? random.pick(others) : leader;
      const third = stage.origins.filter((origin) => origin !== leader && origin !== lagging);
      const sender = await stage.connect(third.length > 0 ? third : stage.origins);
      const [from, to] = [sender.machine.host, lagging.host];
      if (from !== to && cluster.network.stalledForUs(from, to) === 0) cluster.network.stall(from, to, STALL_US);
      // A transaction with two leaders commits from its origin.
      await sender.multi([write('a', version), ['INCR', stage.unique('p')]]);
      sender.close();
      await stage.callAt(leader, write('b', version));
      const replies = await Promise.all(stage.origins.map((machine) => stage.callAt(machine, ['HVALS', key])));
      for (const { machine, value } of replies) {
        const versions = stringsOf(value).map((text) => text.replaceAll('.', ''));
        if (`${versions}` !== `${version},${version}` && stage.isHealthySince(startUs))
          stage.report(`wrong fields: ${machine.host} has the versions ${versions} in ${key}, instead of ${version}`);
      }
    }
  };

  const step = async (client: Client): Promise<void> => {
    if (isRunning) return;
    isRunning = true;
    await run(client);
    isRunning = false;
  };
  return { step };
}
