/**
 * Divides a stream of an RDB file into commands of bounded size. Its groups are restored first, on an empty stream, so
 * that each knows which of the added entries it has read. Throws `MalformedData`.
 */

import { chunksOf } from '../../../cluster/bytes/chunks.js';
import { runToCompletion } from '../../../cluster/collections/key-command.js';
import { appendFooter, FOOTER_BYTES } from '../../datatypes/rdb/payload.js';
import type { EncodedKey, ImportSteps, StepTarget, Words } from '../../datatypes/rdb/rdb-codec.js';
import { MalformedData, RdbReader } from '../../datatypes/rdb/rdb-reader.js';
import type { Group } from './group.js';
import { idText } from './id.js';
import { deliveries, type Pending } from './pending-entry.js';
import { nodeEntries } from './rdb-nodes.js';
import { readStream, streamVersion } from './rdb-reader.js';

const STEP_ENTRIES = 500;
const STEP_BYTES = 256 * 1024;
const PENDING_PER_STEP = 500;

export const streamSteps: ImportSteps = {
  bytesMin: 4 * 1024 * 1024,
  lengthCommand: 'XLEN',
  async write(key, target) {
    const steps = new StreamSteps(key);
    await target.begin(steps.emptyPayload);
    for (const entries of steps.batches()) {
      const commands = entries.map((words) => ['XADD', key.name, ...words]);
      await target.add(commands, entries.length);
    }
    await target.call(['XSETID', key.name, ...steps.lastIdWords]);
    for (const { name, pending } of steps.groups()) {
      const place = [key.name, Buffer.from(name, 'latin1')];
      for (const some of chunksOf(pending, PENDING_PER_STEP)) await keepPending(target, place, some);
    }
  },
};

/**
 * A running consumer takes a pending entry that is not written yet for a deleted one, and drops it. `place` is the key
 * and the group.
 */
async function keepPending(target: StepTarget, place: Words, wanted: readonly Pending[]): Promise<void> {
  const range = [wanted[0], wanted[wanted.length - 1]].map(({ id }) => idText(id));
  const found = await target.call(['XPENDING', ...place, ...range, `${2 * wanted.length}`], /^NOGROUP/);
  // A client has destroyed the group.
  if (!Array.isArray(found)) return;
  const present = new Set(found.map((entry) => `${entry[0]}`));
  const claims = wanted
    .filter(({ id }) => !present.has(idText(id)))
    .sort((a, b) => a.deliveredMs - b.deliveredMs)
    .map(({ id, consumer, deliveredMs, count }) => {
      const options = ['RETRYCOUNT', `${deliveries(count)}`, 'FORCE'];
      if (consumer === undefined) return ['XNACK', ...place, 'FAIL', 'IDS', '1', idText(id), ...options];
      const owner = Buffer.from(consumer.name, 'latin1');
      return ['XCLAIM', ...place, owner, '0', idText(id), 'TIME', `${deliveredMs}`, ...options, 'JUSTID'];
    });
  await Promise.all(claims.map((words) => target.call(words)));
}

class StreamSteps {
  /** The payload of the stream without its entries, as if none had ever been added. */
  readonly emptyPayload: Buffer;
  /** The arguments of `XSETID` after the key. */
  readonly lastIdWords: Words;
  readonly #length: number;

  constructor(private readonly key: EncodedKey) {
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
