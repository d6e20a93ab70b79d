import { RocksDatabase, Store as RocksKeys } from '@harperfast/rocksdb-js';
import { copyOf } from '../../bytes/short-bytes.js';

const MIB = 1024 * 1024;
/** Level of RocksDB's own `LOG` file: warnings. */
const LOG_LEVEL = 2;
const OPTIONS = {
  encoding: 'binary',
  keyEncoding: 'binary',
  writeBufferSize: 8 * MIB,
  // One memtable takes writes while the other is flushed.
  maxWriteBufferNumber: 2,
  // RocksDB retains flushed memtables to detect transaction conflicts. That is unnecessary with one transaction at a
  // time.
  maxWriteBufferSizeToMaintain: 1,
  // Value files take only records, and only in directories with checksums. Blob files keep other large rows, such as
  // hints, from being rewritten by every compaction.
  minBlobSize: 2048,
  infoLogLevel: LOG_LEVEL,
  maxLogFileSize: MIB,
} as const;

/** Passes keys to RocksDB unchanged. By default the binding copies them into a buffer that is too small for some. */
class PlainKeys extends RocksKeys {
  override encodeKey(key: Parameters<RocksKeys['encodeKey']>[0]): ReturnType<RocksKeys['encodeKey']> {
    return key as ReturnType<RocksKeys['encodeKey']>;
  }

  /**
   * Makes scans copy rows out of the binding's shared buffer. A native allocation for each key and value would dominate
   * the scan time.
   */
  override getRange(...args: Parameters<RocksKeys['getRange']>): ReturnType<RocksKeys['getRange']> {
    this.decoderCopies = true;
    try {
      return super.getRange(...args);
    } finally {
      this.decoderCopies = false;
    }
  }

  override readKey: RocksKeys['readKey'] = (source, start, end = source.length) => copyOf(source, start, end);

  /** A value without `end` was too large for the shared buffer and needs no copy. */
  override decodeValue(value: Buffer & { readonly end?: number }): Buffer {
    return value.end === undefined ? value : copyOf(value, 0, value.end);
  }
}

/** Opens a handle for this thread. All handles of one path share a database, which closes with the last of them. */
export function openHandle(path: string, tablesMax: number): RocksDatabase {
  return RocksDatabase.open(new PlainKeys(path, { ...OPTIONS, maxOpenFiles: tablesMax }));
}
