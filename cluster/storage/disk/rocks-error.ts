import { StoreError } from '../../ports/store.js';

/** Classifies a failure of RocksDB by its status text, which is all that the scan thread passes on. */
export function rocksError(reason: string): StoreError {
  return new StoreError(reason, { isCorruption: /\bCorruption: /.test(reason) });
}
