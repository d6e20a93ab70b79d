/**
 * Divides a stream of an RDB file into commands of bounded size. Its groups are restored first, on an empty stream, so
 * that each knows which of the added entries it has read. Throws `MalformedData`.
 */

import { runToCompletion } from '../../../cluster/collections/key-command.js';
import type { FileKey } from '../../datatypes/rdb/file-parser.js';
import { appendFooter, FOOTER_BYTES } from '../../datatypes/rdb/payload.js';
import { MalformedData, RdbReader } from '../../datatypes/rdb/rdb-reader.js';
import type { Group } from '../../types/stream/group.js';
import { idText } from '../../types/stream/id.js';
import { nodeEntries } from '../../types/stream/rdb-nodes.js';
import { readStream, streamVersion } from '../../types/stream/rdb-reader.js';

type Words = readonly (Buffer | string)[];

const STEP_ENTRIES = 500;
const STEP_BYTES = 256 * 1024;

export class StreamSteps {
  /** The payload of the stream without its entries, as if none had ever been added. */
  readonly emptyPayload: Buffer;
  /** The arguments of `XSETID` after the key. */
  readonly lastIdWords: Words;
  readonly #length: number;

  constructor(private readonly key: FileKey) {
    const reader = new RdbReader(key.value);
    const readId = (): string => `${reader.long()}-${reader.long()}`;
    for (let left = 2 * reader.length(); left > 0; left--) reader.skipString();
    this.#length = reader.length();
    const lastId = readId();
    const hasCounts = streamVersion(key) >= 2;
    const [, deletedId, added] = hasCounts ? [readId(), readId(), reader.long()] : ['', '0-0', this.#length];
    this.lastIdWords = [lastId, 'ENTRIESADDED', `${added}`, 'MAXDELETEDID', deletedId];
    // One byte for each number that was read, and one for the count of nodes.
    const zeros = Buffer.alloc(hasCounts ? 9 : 4);
    this.emptyPayload = appendFooter([Buffer.of(key.type), zeros, key.value.subarray(reader.at)], key.version);
  }

  /** The pending entries of each group. */
  groups(): Pick<Group, 'name' | 'pending'>[] {
    return runToCompletion(
      readStream(new RdbReader(this.emptyPayload.subarray(1, -FOOTER_BYTES)), streamVersion(this.key)),
    ).groups();
  }

  /** Yields batches of entries, each as the arguments of `XADD` after the key. */
  *batches(): Generator<Words[], void> {
    const reader = new RdbReader(this.key.value);
    let [batch, bytes, count]: [Words[], number, number] = [[], 0, 0];
    for (let left = reader.length(); left > 0; left--) {
      const [first, packed] = [reader.string().toString('latin1'), reader.string()];
      for (const { id, words } of nodeEntries(first, packed)) batch.push([idText(id), ...words]);
      bytes += packed.length;
      if (batch.length === 0 || (batch.length < STEP_ENTRIES && bytes < STEP_BYTES && left > 1)) continue;
      count += batch.length;
      yield batch;
      [batch, bytes] = [[], 0];
    }
    if (count !== this.#length) throw new MalformedData('a stream has the wrong length');
  }
}
