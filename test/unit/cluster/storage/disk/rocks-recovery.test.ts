import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RocksDatabase } from '@harperfast/rocksdb-js';
import test, { type ExecutionContext } from 'ava';
import { recover } from '../../../../../cluster/storage/disk/rocks-recovery.js';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import { RecordingLog } from './manual-world.js';

const DEADLINE_MS = 30_000;

function hasLogged(log: RecordingLog, text: string): boolean {
  return log.lines.some(({ message }) => message === text);
}

function watched(t: ExecutionContext) {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-rocks-'));
  const db = RocksDatabase.open(join(dir, 'data'));
  t.teardown(() => {
    db.close();
    rmSync(dir, { recursive: true });
  });
  const log = new RecordingLog();
  const state = { db, log, isLost: false };
  recover(db, dir, log, () => {
    state.isLost = true;
  });
  return state;
}

test('RocksDB resumes after a recoverable background error', async (t) => {
  const { db, log } = watched(t);
  db.setLastError({ message: 'IO error: No space left on device', severity: 2, writesDisabled: true });
  await waitUntil('RocksDB resumes', DEADLINE_MS, () => hasLogged(log, 'the store accepts writes again') || 'not yet');
  t.true(hasLogged(log, 'the store is rejecting writes'));
});

test('after an unrecoverable RocksDB error, a restart is requested once the disk is writable', async (t) => {
  const state = watched(t);
  state.db.setLastError({ message: 'IO error: Too many open files', severity: 3, writesDisabled: true });
  await waitUntil('a restart is requested', DEADLINE_MS, () => state.isLost || 'not yet');
  t.false(hasLogged(state.log, 'the store accepts writes again'));
});
