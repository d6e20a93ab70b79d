/**
 * A write has reached only one other replica, and a client reads it there. Reads through all nodes follow at once, and
 * none may return an older value.
 */
import type { Client } from '../client.js';
import type { Configuration } from '../configuration.js';
import { stallOutput } from '../faults.js';
import type { Stage, Workload } from '../stage.js';

const WRITES = 6;
const POLLS_MAX = 4;
const STALL_US = 20_000;

/**
 * With fewer replicas, the node that coordinates a read and the node that gave it the value are nearly always enough
 * holders, so a read rarely depends on its write-back.
 */
export function withFiveReplicas(configuration: Configuration): Configuration {
  const { nodes, keyspace } = configuration;
  return nodes < 5 ? configuration : { ...configuration, keyspace: { ...keyspace, n: 5, r: 3, w: 3 } };
}

export function readChains(stage: Stage): Workload {
  const { random } = stage;
  /** The stalls of concurrent steps would leave no link open. */
  let isRunning = false;

  const run = async (writer: Client, readers: readonly Client[], key: string): Promise<void> => {
    const startUs = stage.nowUs;
    const read = async (reader: Client): Promise<number> => Number((await reader.call('GET', key)).value ?? 0);
    await writer.call('SET', key, 0);
    for (let value = 1; value <= WRITES; value++) {
      const early = random.pick(readers);
      stallOutput(stage, writer.machine, STALL_US, early.machine);
      const written = writer.call('SET', key, value);
      let first = 0;
      for (let left = POLLS_MAX; left > 0 && first < value; left--) first = await read(early);
      // Any repair that the read has not waited for is now late.
      stallOutput(stage, early.machine, STALL_US);
      const later = await Promise.all(readers.map(read));
      if (Math.min(...later) < first && stage.isHealthySince(startUs))
        stage.report(`read went back: ${key} was ${first} at ${early.machine.host}, and then ${later}`);
      await Promise.all([written, stage.sleep(STALL_US)]);
    }
  };

  const step = async (): Promise<void> => {
    if (isRunning) return;
    isRunning = true;
    const [key] = stage.keys('r', 1);
    const writer = await stage.connect([stage.leaderOf(key)]);
    const readers = await Promise.all(stage.origins.map((machine) => stage.connectUser([machine])));
    await run(writer, readers, key);
    for (const client of [writer, ...readers]) client.close();
    isRunning = false;
  };
  return { step };
}
