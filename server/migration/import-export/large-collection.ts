/**
 * Writes a large collection in steps, so that its node keeps serving other clients. Until it is complete the key has a
 * provisional TTL. So an interrupted import leaves no partial collection for long, and a key that was deleted or
 * evicted between two steps is noticed.
 */

import { chunksOf } from '../../../cluster/bytes/chunks.js';
import { JSON_TYPE } from '../../../cluster/types/json.js';
import type { CollectionType } from '../../../cluster/versioning/collection.js';
import type { NodeClient, NodeReply } from '../../client/node-client.js';
import { withRetries } from '../../client/retry.js';
import type { FileKey } from '../../datatypes/rdb/file-parser.js';
import { MalformedData, RdbReader } from '../../datatypes/rdb/rdb-reader.js';
import { dumped } from '../../datatypes/rdb/value-payload.js';
import { partsOf, type RdbValue, typeOf } from '../../datatypes/rdb/value-types.js';
import { idText } from '../../types/stream/id.js';
import type { Pending } from '../../types/stream/pending-entry.js';
import { deliveries } from '../../types/stream/pending-entry.js';
import { StreamSteps } from './stream-steps.js';

type StepType = Exclude<CollectionType, 'stream' | typeof JSON_TYPE>;
/** The elements sent in one command. */
type Step = Pick<RdbValue, 'words' | 'expiriesMs'>;

/** Smaller values are written with a single `RESTORE`. */
const LARGE_BYTES = 128 * 1024;
const LARGE_STREAM_BYTES = 4 * 1024 * 1024;
const STEP_WORDS = 2000;
const STEP_BYTES = 256 * 1024;
/** The TTL of a partly written collection, and the remaining TTL at which it is renewed. */
const PROVISIONAL_TTL_MS = 600_000;
const RENEW_BELOW_MS = PROVISIONAL_TTL_MS / 2;
/** Every provisional expiry ends in this millisecond value, so that a later import can recognise it. */
const MARKER_MS = 373;
const PENDING_PER_STEP = 500;
const CHANGED = 'it was deleted, evicted or changed while it was written';

const ADD_COMMANDS: Readonly<Record<StepType, string>> = {
  list: 'RPUSH',
  set: 'SADD',
  hash: 'HSET',
  zset: 'ZADD',
  array: 'ARMSET',
};

/** Whether a value must be written in steps. */
export function isLargeCollection(key: FileKey): boolean {
  if (key.value.length < LARGE_BYTES || typeOf(key) === 'string' || typeOf(key) === JSON_TYPE) return false;
  return typeOf(key) !== 'stream' || key.value.length >= LARGE_STREAM_BYTES;
}

/** Whether this can be the provisional expiry of a partial collection. */
export function isPartialExpiry(expiryMs: number, nowMs: number): boolean {
  return expiryMs % 1000 === MARKER_MS && expiryMs <= partialExpiry(nowMs);
}

function partialExpiry(nowMs: number): number {
  return Math.floor((nowMs + PROVISIONAL_TTL_MS) / 1000) * 1000 + MARKER_MS;
}

export class LargeCollectionImport {
  readonly #client: NodeClient;
  readonly #key: FileKey;
  readonly #type: StepType | 'stream';
  readonly #nowMs: () => number;
  #provisionalExpiryMs = 0;
  /** Number of words (names and values), or of stream entries, written so far. */
  #written = 0;

  /** `nowMs` gives the cluster's time. */
  constructor(client: NodeClient, key: FileKey, nowMs: () => number) {
    this.#nowMs = nowMs;
    this.#client = client;
    this.#key = key;
    this.#type = typeOf(key) as StepType | 'stream';
  }

  /** Writes the collection. Like `RESTORE`, resolves to an error reply on failure. */
  async write(replaces: boolean): Promise<NodeReply> {
    const { name, expiryMs } = this.#key;
    try {
      const failure = await (this.#type === 'stream'
        ? this.#writeStream(replaces)
        : this.#writeElements(this.#type, replaces));
      if (failure !== undefined) return await this.#abort(failure);
    } catch (error) {
      if (!(error instanceof MalformedData)) throw error;
      return this.#abort(new Error(`its value is damaged: ${error.message}`));
    }
    // Nothing was written because all fields have expired.
    if (this.#provisionalExpiryMs === 0) return replaces ? this.#call('DEL', name) : null;
    // If the key was deleted midway, the next write recreated it without the provisional TTL.
    if (!(await this.#hasProvisionalTtl())) return new Error(CHANGED);
    const lengthCommand = this.#type === 'list' ? 'LLEN' : this.#type === 'stream' ? 'XLEN' : undefined;
    if (lengthCommand !== undefined && (await this.#call(lengthCommand, name)) !== this.#written) {
      return this.#abort(new Error(CHANGED));
    }
    const reply = await this.#call(...(expiryMs === 0 ? ['PERSIST', name] : ['PEXPIREAT', name, `${expiryMs}`]));
    const isGone = reply === 0 && (await this.#call('EXISTS', name)) === 0;
    return isGone ? new Error(CHANGED) : reply;
  }

  async #writeElements(type: StepType, replaces: boolean): Promise<Error | undefined> {
    for (const { words, expiriesMs } of this.#steps()) {
      const reply = await (this.#written === 0
        ? this.#begin(dumped({ type, words }), replaces)
        : this.#add(type, words));
      const failure = reply instanceof Error ? reply : await this.#expire(words, expiriesMs);
      if (failure !== undefined) return failure;
      this.#written += words.length;
    }
    return undefined;
  }

  async #writeStream(replaces: boolean): Promise<Error | undefined> {
    const { name } = this.#key;
    const steps = new StreamSteps(this.#key);
    const begun = await this.#begin(steps.emptyPayload, replaces);
    if (begun instanceof Error) return begun;
    for (const entries of steps.batches()) {
      const reply =
        (await this.#renew()) ?? (await this.#append('XLEN', entries.length, () => this.#addEntries(entries)));
      if (reply instanceof Error) return reply;
      this.#written += entries.length;
    }
    const reply = await this.#call('XSETID', name, ...steps.lastIdWords);
    let failure = reply instanceof Error ? reply : undefined;
    for (const group of steps.groups())
      for (const some of chunksOf(group.pending, PENDING_PER_STEP))
        failure ??= await this.#keepPending(group.name, some);
    return failure;
  }

  /** A running consumer takes a pending entry that is not written yet for a deleted one, and drops it. */
  async #keepPending(groupName: string, wanted: readonly Pending[]): Promise<Error | undefined> {
    const place = [this.#key.name, Buffer.from(groupName, 'latin1')];
    const range = [wanted[0], wanted[wanted.length - 1]].map(({ id }) => idText(id));
    const found = await this.#call('XPENDING', ...place, ...range, `${2 * wanted.length}`);
    // A client has destroyed the group.
    if (found instanceof Error && found.message.startsWith('NOGROUP')) return undefined;
    if (!Array.isArray(found)) return found instanceof Error ? found : new Error(CHANGED);
    const present = new Set(found.map((entry) => `${entry[0]}`));
    const claims = wanted
      .filter(({ id }) => !present.has(idText(id)))
      .sort((a, b) => a.deliveredMs - b.deliveredMs)
      .map(({ id, consumer, deliveredMs, count }) => {
        const options = ['RETRYCOUNT', `${deliveries(count)}`, 'FORCE'];
        if (consumer === undefined) return this.#call('XNACK', ...place, 'FAIL', 'IDS', '1', idText(id), ...options);
        const owner = Buffer.from(consumer.name, 'latin1');
        return this.#call('XCLAIM', ...place, owner, '0', idText(id), 'TIME', `${deliveredMs}`, ...options, 'JUSTID');
      });
    return (await Promise.all(claims)).find((reply) => reply instanceof Error);
  }

  /** Adds all entries or none. The commands are sent in one tick, so those of other keys cannot come between them. */
  async #addEntries(entries: readonly (readonly (Buffer | string)[])[]): Promise<NodeReply> {
    const commands = [['MULTI'], ...entries.map((words) => ['XADD', this.#key.name, ...words]), ['EXEC']];
    const replies = await Promise.all(commands.map((words) => this.#client.call(...words)));
    return replies.flat().find((reply) => reply instanceof Error) ?? null;
  }

  #begin(payload: Buffer, replaces: boolean): Promise<NodeReply> {
    this.#provisionalExpiryMs = partialExpiry(this.#nowMs());
    const restore = ['RESTORE', this.#key.name, `${this.#provisionalExpiryMs}`, payload, 'ABSTTL'];
    return withRetries(async (mayBeDone) => {
      const isForced = replaces || (mayBeDone && (await this.#hasProvisionalTtl()));
      return this.#client.call(...restore, ...(isForced ? ['REPLACE'] : []));
    });
  }

  async #add(type: StepType, words: readonly Buffer[]): Promise<NodeReply> {
    const elements = type === 'zset' ? scored(words) : type === 'array' ? indexed(words) : words;
    const send = (): Promise<NodeReply> => this.#client.call(ADD_COMMANDS[type], this.#key.name, ...elements);
    return (await this.#renew()) ?? (type === 'list' ? this.#append('LLEN', words.length, send) : withRetries(send));
  }

  /** Appending is not idempotent, so the length is checked before a retry. */
  #append(lengthCommand: string, count: number, send: () => Promise<NodeReply>): Promise<NodeReply> {
    return withRetries(async (mayBeDone) => {
      const length = mayBeDone ? await this.#client.call(lengthCommand, this.#key.name) : undefined;
      return length instanceof Error || length === this.#written + count ? length : send();
    });
  }

  /** Extends the provisional TTL in time. */
  async #renew(): Promise<Error | undefined> {
    if (this.#provisionalExpiryMs - this.#nowMs() >= RENEW_BELOW_MS) return undefined;
    if (!(await this.#hasProvisionalTtl())) return new Error(CHANGED);
    this.#provisionalExpiryMs = partialExpiry(this.#nowMs());
    const reply = await this.#call('PEXPIREAT', this.#key.name, `${this.#provisionalExpiryMs}`);
    return reply instanceof Error ? reply : undefined;
  }

  /** Sets the TTLs of hash fields. Returns the first error, if any. */
  async #expire(words: readonly Buffer[], expiriesMs: readonly number[] = []): Promise<Error | undefined> {
    const fields = new Map<number, Buffer[]>();
    for (const [at, expiryMs] of expiriesMs.entries()) {
      if (expiryMs === 0) continue;
      const name = words[2 * at];
      const others = fields.get(expiryMs);
      if (others === undefined) fields.set(expiryMs, [name]);
      else others.push(name);
    }
    const replies = await Promise.all(
      Array.from(fields, ([expiryMs, names]) =>
        this.#call('HPEXPIREAT', this.#key.name, `${expiryMs}`, 'FIELDS', `${names.length}`, ...names),
      ),
    );
    return replies.find((reply) => reply instanceof Error);
  }

  /** Deletes the partial collection and returns the error. */
  async #abort(reply: Error): Promise<Error> {
    if (await this.#hasProvisionalTtl()) await this.#call('DEL', this.#key.name);
    return reply;
  }

  #call(...words: readonly (Buffer | string)[]): Promise<NodeReply> {
    return withRetries(() => this.#client.call(...words));
  }

  /** Whether the key still holds this import's partial collection. */
  async #hasProvisionalTtl(): Promise<boolean> {
    return (
      this.#provisionalExpiryMs !== 0 && (await this.#call('PEXPIRETIME', this.#key.name)) === this.#provisionalExpiryMs
    );
  }

  *#steps(): Generator<Step, void> {
    let words: Buffer[] = [];
    let expiriesMs: number[] = [];
    let bytes = 0;
    const isPaired = this.#type !== 'list' && this.#type !== 'set';
    const nowMs = this.#nowMs();
    for (const batch of partsOf(new RdbReader(this.#key.value), this.#key)) {
      for (const [at, word] of batch.words.entries()) {
        const expiryMs = batch.expiriesMs?.[Math.floor(at / 2)] ?? 0;
        if (expiryMs !== 0 && expiryMs <= nowMs) continue;
        words.push(word);
        bytes += word.length;
        if (isPaired && words.length % 2 !== 0) continue;
        if (batch.expiriesMs !== undefined) expiriesMs.push(expiryMs);
        if (words.length < STEP_WORDS && bytes < STEP_BYTES) continue;
        yield { words, expiriesMs };
        words = [];
        expiriesMs = [];
        bytes = 0;
      }
    }
    if (words.length > 0) yield { words, expiriesMs };
  }
}

/** Builds `ARMSET` arguments: index, value, … The insert cursor was already sent in the first step. */
function indexed(words: readonly Buffer[]): (Buffer | string)[] {
  return words.map((word, at) => (at % 2 === 0 ? `${word.readBigUInt64BE()}` : word));
}

/** Builds `ZADD` arguments: score, member, … */
function scored(words: readonly Buffer[]): (Buffer | string)[] {
  return words.flatMap((word, at) => {
    if (at % 2 === 0) return [];
    const score = word.readDoubleLE();
    const text = Object.is(score, -0) ? '-0' : `${score}`.replace('Infinity', 'inf');
    return [text, words[at - 1] as Buffer];
  });
}
