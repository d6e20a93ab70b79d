import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RocksDatabase } from '@harperfast/rocksdb-js';
import test, { type ExecutionContext } from 'ava';
import { recover } from '../../../../../cluster/storage/disk/rocks-recovery.js';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { KeptLog } from './manual-world.js';

const DEADLINE_MS = 30_000;

function hasSaid(log: KeptLog, text: string): boolean {
  return log.lines.some(({ message }) => message === text);
}

function watched(t: ExecutionContext) {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-rocks-'));
  const db = RocksDatabase.open(join(dir, 'data'));
  t.teardown(() => {
    db.close();
    rmSync(dir, { recursive: true });
  });
  const log = new KeptLog();
  const state = { db, log, isLost: false };
  recover(db, dir, log, () => {
    state.isLost = true;
  });
  return state;
}

test('RocksDB goes on after an error in the background, once it can', async (t) => {
  const { db, log } = watched(t);
  db.setLastError({ message: 'IO error: No space left on device', severity: 2, writesDisabled: true });
  await waitUntil('it goes on', DEADLINE_MS, () => hasSaid(log, 'the store takes writes again') || 'not yet');
  t.true(hasSaid(log, 'the store takes no writes'));
});

test('after an error that RocksDB does not get over, a new process is asked for once it could write', async (t) => {
  const state = watched(t);
  state.db.setLastError({ message: 'IO error: Too many open files', severity: 3, writesDisabled: true });
  await waitUntil('it is lost', DEADLINE_MS, () => state.isLost || 'not yet');
  t.false(hasSaid(state.log, 'the store takes writes again'));
});
