/** Stores with journal files, in folders that go with their test. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ExecutionContext, registerCompletionHandler } from 'ava';
import { NodeTimers } from '../../../../../cluster/ports/node-timers.js';
import type { Store, StoreRow, StoreWrite } from '../../../../../cluster/ports/store.js';
import {
  journalRowKey,
  journalRowNumber,
  kindRange,
  STORAGE_KIND,
} from '../../../../../cluster/storage/disk/layout.js';
import { openDirectoryStore } from '../../../../../cluster/storage/disk/node-directory-store.js';
import { KeptLog } from './manual-world.js';

const ROWS_A_STEP = 3;

// A test that fails leaves its store open, and the process would wait for it.
registerCompletionHandler(() => process.exit());

export function folderOf(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-journal-'));
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  return join(dir, 'store');
}

/** As a node opens it. */
export function open(dir: string): Promise<Store> {
  return openDirectoryStore(dir, new NodeTimers(), new KeptLog());
}

export const row = (number: number, value = `value ${number}`): StoreWrite => ({
  key: journalRowKey(number),
  value: Buffer.from(value),
});
export const deletion = (number: number): StoreWrite => ({ key: journalRowKey(number), value: undefined });

/** All rows; the value of a damaged one is empty. */
export async function journalOf(store: Store): Promise<StoreRow[]> {
  const { from, to } = kindRange(STORAGE_KIND.journal);
  const scan = store.scan(from, to);
  const rows: StoreRow[] = [];
  for (;;) {
    const some = await scan.next(ROWS_A_STEP);
    rows.push(...some);
    if (some.length < ROWS_A_STEP) break;
  }
  await scan.close();
  return rows;
}

/** Those that are not damaged. */
export async function soundRowsOf(store: Store): Promise<StoreRow[]> {
  return (await journalOf(store)).filter(({ value }) => value.length > 0);
}

export async function numbersOf(store: Store): Promise<number[]> {
  return (await soundRowsOf(store)).map(({ key }) => journalRowNumber(key));
}

/** The names of the journal's files, in their order. */
export function filesOf(dir: string): string[] {
  return readdirSync(join(dir, 'journal')).sort();
}
