/**
 * Writes a large collection in steps, so that its node keeps serving other clients. Until it is complete the key has a provisional TTL. So an
 * interrupted import leaves no partial collection for long, and a key that was deleted or evicted between two steps is noticed.
 */
import type { CollectionType } from '../../../cluster/versioning/collection.js';
import type { NodeClient, NodeReply } from '../../client/node-client.js';
import { patiently } from '../../client/patience.js';
import type { FileKey } from '../../datatypes/rdb/file-parser.js';
import { MalformedData, RdbReader } from '../../datatypes/rdb/rdb-reader.js';
import { dumped } from '../../datatypes/rdb/value-payload.js';
import { partsOf, type RdbValue, typeOf } from '../../datatypes/rdb/value-types.js';

type StepType = Exclude<CollectionType, 'stream'>;
/** What goes at once. */
type Step = Pick<RdbValue, 'words' | 'expiriesMs'>;

/** Shorter values go as one. */
const LONG_BYTES = 128 * 1024;
const STEP_WORDS = 2000;
const STEP_BYTES = 256 * 1024;
/** The provisional TTL, and the remainder at which it is renewed. */
const PART_MS = 600_000;
const PART_AGAIN_MS = PART_MS / 2;
/** The milliseconds of every provisional expiry, by which a later import recognises it. */
const PART_MARK_MS = 373;
const CHANGED = 'it was deleted, evicted or changed while it was written';

const ADDING: Readonly<Record<StepType, string>> = {
  list: 'RPUSH',
  set: 'SADD',
  hash: 'HSET',
  zset: 'ZADD',
  array: 'ARMSET',
};

/** Whether a value of a file goes in steps. */
export function isLongCollection(key: FileKey): boolean {
  return key.value.length >= LONG_BYTES && !['string', 'stream'].includes(typeOf(key));
}

/** Whether this can be the provisional expiry of a partial collection. */
export function isPartialExpiry(expiryMs: number): boolean {
  return expiryMs % 1000 === PART_MARK_MS && expiryMs <= partialExpiry();
}

function partialExpiry(): number {
  return Math.floor((Date.now() + PART_MS) / 1000) * 1000 + PART_MARK_MS;
}

export class LongCollection {
  readonly #client: NodeClient;
  readonly #key: FileKey;
  readonly #type: StepType;
  #partUntilMs = 0;
  /** Words that are written. */
  #written = 0;

  constructor(client: NodeClient, key: FileKey) {
    this.#client = client;
    this.#key = key;
    this.#type = typeOf(key) as StepType;
  }

  /** Resolves to the answer of a `RESTORE`. */
  async write(replaces: boolean): Promise<NodeReply> {
    const { name, expiryMs } = this.#key;
    try {
      for (const { words, expiriesMs } of this.#steps()) {
        const reply = this.#written === 0 ? await this.#begin(words, replaces) : await this.#add(words);
        const fault = reply instanceof Error ? reply : await this.#expire(words, expiriesMs);
        if (fault !== undefined) return await this.#refused(fault);
        this.#written += words.length;
      }
    } catch (error) {
      if (!(error instanceof MalformedData)) throw error;
      return this.#refused(new Error(`its value is damaged: ${error.message}`));
    }
    // All of its fields have expired.
    if (this.#written === 0) return replaces ? this.#ask('DEL', name) : null;
    // A step after a deletion creates the key again, without the provisional TTL.
    if (!(await this.#isPart())) return new Error(CHANGED);
    if (this.#type === 'list' && (await this.#ask('LLEN', name)) !== this.#written) {
      return this.#refused(new Error(CHANGED));
    }
    const reply = await this.#ask(...(expiryMs === 0 ? ['PERSIST', name] : ['PEXPIREAT', name, `${expiryMs}`]));
    const isGone = reply === 0 && (await this.#ask('EXISTS', name)) === 0;
    return isGone ? new Error(CHANGED) : reply;
  }

  #begin(words: readonly Buffer[], replaces: boolean): Promise<NodeReply> {
    this.#partUntilMs = partialExpiry();
    const payload = dumped({ type: this.#type, words });
    const restore = ['RESTORE', this.#key.name, `${this.#partUntilMs}`, payload, 'ABSTTL'];
    return patiently(async (mayBeDone) => {
      const isForced = replaces || (mayBeDone && (await this.#isPart()));
      return this.#client.ask(...restore, ...(isForced ? ['REPLACE'] : []));
    });
  }

  async #add(words: readonly Buffer[]): Promise<NodeReply> {
    const { name } = this.#key;
    if (this.#partUntilMs - Date.now() < PART_AGAIN_MS) {
      if (!(await this.#isPart())) return new Error(CHANGED);
      this.#partUntilMs = partialExpiry();
      const reply = await this.#ask('PEXPIREAT', name, `${this.#partUntilMs}`);
      if (reply instanceof Error) return reply;
    }
    const elements = this.#type === 'zset' ? scored(words) : this.#type === 'array' ? indexed(words) : words;
    return patiently(async (mayBeDone) => {
      // Elsewhere an element that is there already is only written again.
      const length = mayBeDone && this.#type === 'list' ? await this.#client.ask('LLEN', name) : undefined;
      if (length instanceof Error || length === this.#written + words.length) return length;
      return this.#client.ask(ADDING[this.#type], name, ...elements);
    });
  }

  /** Returns an error if there was one. */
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
        this.#ask('HPEXPIREAT', this.#key.name, `${expiryMs}`, 'FIELDS', `${names.length}`, ...names),
      ),
    );
    return replies.find((reply) => reply instanceof Error);
  }

  /** What was written so far goes. */
  async #refused(reply: Error): Promise<Error> {
    if (await this.#isPart()) await this.#ask('DEL', this.#key.name);
    return reply;
  }

  #ask(...words: readonly (Buffer | string)[]): Promise<NodeReply> {
    return patiently(() => this.#client.ask(...words));
  }

  /** Whether the key has what this has begun. */
  async #isPart(): Promise<boolean> {
    return this.#partUntilMs !== 0 && (await this.#ask('PEXPIRETIME', this.#key.name)) === this.#partUntilMs;
  }

  *#steps(): Generator<Step, void> {
    let words: Buffer[] = [];
    let expiriesMs: number[] = [];
    let bytes = 0;
    const isPaired = this.#type !== 'list' && this.#type !== 'set';
    const nowMs = Date.now();
    for (const some of partsOf(new RdbReader(this.#key.value), this.#key)) {
      for (const [at, word] of some.words.entries()) {
        const expiryMs = some.expiriesMs?.[Math.floor(at / 2)] ?? 0;
        if (expiryMs !== 0 && expiryMs <= nowMs) continue;
        words.push(word);
        bytes += word.length;
        if (isPaired && words.length % 2 !== 0) continue;
        if (some.expiriesMs !== undefined) expiriesMs.push(expiryMs);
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

/** Indexes as text, each before its value. The cursor has gone with the first step. */
function indexed(words: readonly Buffer[]): (Buffer | string)[] {
  return words.map((word, at) => (at % 2 === 0 ? `${word.readBigUInt64BE()}` : word));
}

/** Scores as text, each before its member. */
function scored(words: readonly Buffer[]): (Buffer | string)[] {
  return words.flatMap((word, at) => {
    if (at % 2 === 0) return [];
    const score = word.readDoubleLE();
    const text = Object.is(score, -0) ? '-0' : `${score}`.replace('Infinity', 'inf');
    return [text, words[at - 1] as Buffer];
  });
}
