/**
 * Acknowledged writes survive corruption anywhere in the RocksDB log, because the journal and value files hold them.
 */
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import test from 'ava';
import { NodeTimers } from '../../../../../cluster/ports/node-timers.js';
import { openDirectoryStore } from '../../../../../cluster/storage/disk/node-directory-store.js';
import { FSYNC } from '../../../../../cluster/storage/replica/replica.js';
import { ManualWorld } from '../disk/manual-world.js';
import { snapshotDir } from '../disk/snapshot-dir.js';
import { objectOf } from '../replica/opened-replica.js';
import { StoredReplica } from '../replica/stored-replica.js';

const PAGE_BYTES = 4096;
const STEP_BYTES = 1500;
const KEYS = 150;
const MEMORY_BYTES = 100_000_000;
const PAUSE_MS = 20;
const SMALL_BYTES = 300;
const LARGE_BYTES = 3_000;

const DAMAGES: Readonly<Record<string, (bytes: Buffer, at: number) => Buffer>> = {
  'a zeroed page': (bytes, at) => bytes.fill(0, at, Math.min(at + PAGE_BYTES, bytes.length)),
  'a flipped bit': (bytes, at) => {
    const offset = Math.min(at + 100, bytes.length - 1);
    bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset);
    return bytes;
  },
  truncation: (bytes, at) => bytes.subarray(0, at),
};

async function open(dir: string, world = new ManualWorld()): Promise<StoredReplica> {
  return StoredReplica.open(await openDirectoryStore(dir, new NodeTimers(), world.log), world, MEMORY_BYTES);
}

const root = mkdtempSync(join(tmpdir(), 'cartwheel-damaged-'));
const dir = join(root, 'killed');
const expected = new Map<string, Buffer>();

/**
 * Builds the directory of a node that was killed twice. Between the kills it checkpoints and removes its first journal
 * file, then writes both large values, which bypass the journal, and journaled ones.
 */
test.before(async () => {
  const [first, second] = [join(root, 'first'), join(root, 'second')];
  const killed = await open(first);
  await putAll(killed, KEYS, (i) => Buffer.alloc(SMALL_BYTES, `first ${i}`));
  snapshotDir(first, second);
  await killed.close();
  const replica = await open(second);
  await replica.replica.flush();
  while (existsSync(join(second, 'journal', '000000000001.journal'))) await delay(PAUSE_MS);
  await putAll(replica, KEYS / 2, (i) => (i % 3 === 0 ? undefined : Buffer.alloc(SMALL_BYTES, `second ${i}`)));
  // Large values bypass the journal only once the key's journal rows are released, so retry until they do.
  while (bytesIn(join(second, 'values')) < (KEYS / 4) * LARGE_BYTES) {
    await replica.replica.flush();
    await delay(PAUSE_MS);
    await putAll(replica, KEYS / 4, (i) => Buffer.alloc(LARGE_BYTES, `long ${i}`));
  }
  await putAll(replica, KEYS / 8, (i) => Buffer.alloc(SMALL_BYTES, `last ${i}`));
  snapshotDir(second, dir);
  await replica.close();
});

async function putAll(
  replica: StoredReplica,
  keys: number,
  valueFor: (i: number) => Buffer | undefined,
): Promise<void> {
  const names = Array.from({ length: Math.floor(keys) }, (_, i) => `key ${i}`);
  await Promise.all(names.map(async (key, i) => expected.set(key, await replica.put(key, valueFor(i), FSYNC))));
}

function bytesIn(path: string): number {
  return readdirSync(path).reduce((sum, name) => sum + statSync(join(path, name)).size, 0);
}

test.after.always(() => rmSync(root, { recursive: true, force: true }));

for (const [what, damage] of Object.entries(DAMAGES)) {
  test.serial(`${what} anywhere in the RocksDB log of a killed node loses no synced write`, async (t) => {
    const [name = ''] = readdirSync(dir).filter((file) => file.endsWith('.log'));
    const log = readFileSync(join(dir, name));
    t.true(log.length > 2 * PAGE_BYTES);
    for (let at = 0; at < log.length; at += STEP_BYTES) {
      const copy = join(root, `${what} ${at}`);
      cpSync(dir, copy, { recursive: true });
      writeFileSync(join(copy, name), damage(Buffer.from(log), at));
      const world = new ManualWorld();
      const replica = await open(copy, world);
      for (const [key, object] of expected) {
        const found = await replica.get(key);
        t.deepEqual(found && objectOf(found), objectOf(object), `${key}, with ${what} at ${at}`);
      }
      await replica.close();
      rmSync(copy, { recursive: true });
    }
  });
}
