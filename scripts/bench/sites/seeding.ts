/** Imports keys into one site, and then seeds the other with them. */

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { startRedis } from '../../harness/processes/launcher.js';
import { NODE_PROGRAM, nodeFlags } from '../../harness/processes/node-start.js';
import { infoField, sendCommand } from '../../harness/processes/send-command.js';
import { pause } from '../../harness/processes/wait.js';
import { waitForIdle } from '../../harness/processes/wait-for-idle.js';
import { progress } from '../../harness/script.js';
import { fillKeys } from '../background/fill.js';
import { VALUE } from './set-load.js';
import { type Testbed, waitForKeys } from './testbed.js';
import { seedingVerdict, type Verdict } from './verdicts.js';

const SEEDING_MS = 900_000;

export function measureSeeding(testbed: Testbed): Promise<Verdict> {
  const { keys } = testbed.options;
  return testbed.withSites(async (writer, reader, dir) => {
    const args = [...nodeFlags(), NODE_PROGRAM, 'import', await writeDump(dir, keys), '--port', `${writer.ports[0]}`];
    const importSeconds = await secondsOf(() => promisify(execFile)(process.execPath, args));
    progress(`imported in ${importSeconds.toFixed(1)} s`);
    await waitForKeys(writer, keys);
    // Otherwise the import's last rows would be checkpointed half a minute later, during the seeding.
    await Promise.all(writer.ports.map(checkpoint));
    await waitForIdle(writer.nodes);
    const seedSeconds = await secondsOf(async () => {
      await reader.linkTo(writer, SEEDING_MS);
      await waitForKeys(reader, keys);
    });
    return seedingVerdict(keys, seedSeconds, importSeconds);
  });
}

/** Returns the path of an RDB file that Redis has written. */
async function writeDump(dir: string, keys: number): Promise<string> {
  const redis = await startRedis([], dir);
  await fillKeys([redis.port], { from: 0, to: keys, keyOf: (index) => `key:${index}`, value: VALUE, inFlight: 256 });
  await sendCommand(redis.port, 'SAVE');
  redis.kill();
  return join(dir, 'dump.rdb');
}

async function checkpoint(port: number): Promise<void> {
  await sendCommand(port, 'BGREWRITEAOF');
  while ((await infoField(port, 'persistence', 'aof_rewrite_in_progress')) === '1') await pause(100);
}

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1000;
}
