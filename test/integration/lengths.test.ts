import { randomBytes } from 'node:crypto';
import test from 'ava';
import { Redis } from 'ioredis';
import { byMode } from '../run-mode.js';
import { cluster } from './shared-cluster.js';

const KIB = 1024;
/** Around each length from which on values are handled in another way. */
const LENGTHS = [0, 1, 100, 2, 4, 8, 16, 64, 128, 256, 1024].flatMap((length, index) =>
  index < 3 ? [length] : [length * KIB - 200, length * KIB - 1, length * KIB],
);
const KEYS = 20;
const CLIENTS = 8;
const WRITES_EACH = byMode(30, 120);

test('values of all lengths come back as they were, whatever is written beside them', async (t) => {
  t.timeout(300_000);
  const clients = Array.from({ length: CLIENTS }, (_, who) => {
    const port = cluster.ports[who % cluster.ports.length] ?? 0;
    return new Redis({ port, maxRetriesPerRequest: 0 });
  });
  t.teardown(() => {
    for (const client of clients) client.disconnect();
  });
  // Each client has keys of its own, so that the last value of each is known; it has several requests under way.
  const wrong = clients.map(async (client, who) => {
    const last = new Map<string, Buffer>();
    const faults: string[] = [];
    let underWay: Promise<void>[] = [];
    for (let write = 0; write < WRITES_EACH; write++) {
      const key = `client ${who} key ${(write * 7) % KEYS}`;
      const value = randomBytes(LENGTHS[(write * 13 + who) % LENGTHS.length] ?? 0);
      last.set(key, value);
      const written = client.set(key, value);
      const read = client.getBuffer(key);
      underWay.push(
        Promise.all([written, read]).then(([, found]) => {
          if (!found?.equals(value)) faults.push(`${key}: ${found?.length} bytes for ${value.length}`);
        }),
      );
      if (underWay.length < 6) continue;
      await Promise.all(underWay);
      underWay = [];
    }
    await Promise.all(underWay);
    for (const reader of clients.slice(0, 3)) {
      for (const [key, value] of last) {
        if (!(await reader.getBuffer(key))?.equals(value)) faults.push(`${key} is another at the end`);
      }
    }
    return faults;
  });
  t.deepEqual((await Promise.all(wrong)).flat(), []);
});
