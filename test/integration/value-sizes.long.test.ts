import { randomBytes } from 'node:crypto';
import test from 'ava';
import { Redis } from 'ioredis';
import { byMode } from '../run-mode.js';
import { cluster } from './shared-cluster.js';

const KIB = 1024;
/** Sizes around each threshold at which values take a different code path. */
const LENGTHS = [0, 1, 100, 2, 4, 8, 16, 64, 128, 256, 1024].flatMap((length, index) =>
  index < 3 ? [length] : [length * KIB - 200, length * KIB - 1, length * KIB],
);
const KEYS = 20;
const CLIENTS = 8;
const WRITES_EACH = byMode(30, 120);

test('values of all sizes are read back intact under concurrent writes', async (t) => {
  t.timeout(300_000);
  const clients = Array.from({ length: CLIENTS }, (_, clientIndex) => {
    const port = cluster.ports[clientIndex % cluster.ports.length] ?? 0;
    return new Redis({ port, maxRetriesPerRequest: 0 });
  });
  t.teardown(() => {
    for (const client of clients) client.disconnect();
  });
  // Each client uses its own keys, so their last values are known, and keeps several requests in flight.
  const wrong = clients.map(async (client, clientIndex) => {
    const last = new Map<string, Buffer>();
    const mismatches: string[] = [];
    let inFlight: Promise<void>[] = [];
    for (let write = 0; write < WRITES_EACH; write++) {
      const key = `client ${clientIndex} key ${(write * 7) % KEYS}`;
      const value = randomBytes(LENGTHS[(write * 13 + clientIndex) % LENGTHS.length] ?? 0);
      last.set(key, value);
      const written = client.set(key, value);
      const read = client.getBuffer(key);
      inFlight.push(
        Promise.all([written, read]).then(([, found]) => {
          if (!found?.equals(value)) mismatches.push(`${key}: ${found?.length} bytes for ${value.length}`);
        }),
      );
      if (inFlight.length < 6) continue;
      await Promise.all(inFlight);
      inFlight = [];
    }
    await Promise.all(inFlight);
    for (const reader of clients.slice(0, 3)) {
      for (const [key, value] of last) {
        if (!(await reader.getBuffer(key))?.equals(value)) mismatches.push(`${key} has a wrong final value`);
      }
    }
    return mismatches;
  });
  t.deepEqual((await Promise.all(wrong)).flat(), []);
});
