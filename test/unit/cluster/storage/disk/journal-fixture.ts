/** Helpers for stores with journal files in temporary directories. */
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
import { RecordingLog } from './manual-world.js';

const ROWS_PER_STEP = 3;

// A failed test leaves its store open, which would keep the process alive.
registerCompletionHandler(() => process.exit());

export function tempStoreDir(t: ExecutionContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'cartwheel-journal-'));
  t.teardown(() => rmSync(dir, { recursive: true, force: true }));
  return join(dir, 'store');
}

/** Opens the store in the same way as a real node. */
export function open(dir: string): Promise<Store> {
  return openDirectoryStore(dir, new NodeTimers(), new RecordingLog());
}

export const row = (number: number, value = `value ${number}`): StoreWrite => ({
  key: journalRowKey(number),
  value: Buffer.from(value),
});
export const deletion = (number: number): StoreWrite => ({ key: journalRowKey(number), value: undefined });

/** Returns all journal rows. A corrupt row has an empty value. */
export async function journalOf(store: Store): Promise<StoreRow[]> {
  const { from, to } = kindRange(STORAGE_KIND.journal);
  const scan = store.scan(from, to);
  const rows: StoreRow[] = [];
  for (;;) {
    const page = await scan.next(ROWS_PER_STEP);
    rows.push(...page);
    if (page.length < ROWS_PER_STEP) break;
  }
  await scan.close();
  return rows;
}

export async function intactRowsOf(store: Store): Promise<StoreRow[]> {
  return (await journalOf(store)).filter(({ value }) => value.length > 0);
}

export async function numbersOf(store: Store): Promise<number[]> {
  return (await intactRowsOf(store)).map(({ key }) => journalRowNumber(key));
}

/** Returns the journal file names, oldest first. */
export function filesOf(dir: string): string[] {
  return readdirSync(join(dir, 'journal')).sort();
}
