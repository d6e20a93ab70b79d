/**
 * Detects commands that run on a key or hash field that expired in the cluster while the command was in transit.
 *
 * A Redis replica keeps expired keys until its master deletes them. Cartwheel expires them by its own clock, so a late
 * `INCR` would start from zero. A command that depends on a key that may have a TTL is therefore preceded by a probe in
 * the same transaction.
 */

import type { NodeReply } from '../../client/node-client.js';
import type { ValueForm } from '../../datatypes/rdb/value-form.js';
import { isTimedHash, TIMED_HASH } from '../../types/hash/timed-rdb.js';

/** 16 MiB per filter. With ten million names, 7 % of the other keys are probed needlessly. */
const FILTER_BITS = 2 ** 27;
const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;
/** A key that expires within this time may expire between the probe and its command. */
const MARGIN_MS = 1000;
const NO_TTL = -1;

const SETS_TTL = /expire|setex$/;
const TTL_OPTIONS: readonly string[] = ['ex', 'px', 'exat', 'pxat'];
const CARRIES_TTL: readonly string[] = ['rename', 'renamenx', 'copy'];
/** Commands whose result does not depend on the previous value. */
const OVERWRITES: readonly string[] = ['del', 'unlink', 'mset', 'setex', 'psetex', 'restore', 'restore-asking'];
const CONDITIONAL_SET = /^(?:xx|keepttl|if[a-z]+)$/;
const OPTION_BYTES_MAX = 7;

/** A command and its arguments. */
export type Probe = readonly (Buffer | string)[];

/** A fixed-size set of key names. `has` may return a false positive, but never a false negative. */
class NameFilter {
  /** Whether every name counts as a member. */
  isFull = false;
  #bits: Uint8Array | undefined;

  add(name: Buffer): void {
    const bit = bitOf(name);
    this.#bits ??= new Uint8Array(FILTER_BITS / 8);
    this.#bits[bit >>> 3] |= 1 << (bit & 7);
  }

  has(name: Buffer): boolean {
    if (this.isFull || this.#bits === undefined) return this.isFull;
    const bit = bitOf(name);
    return (this.#bits[bit >>> 3] & (1 << (bit & 7))) !== 0;
  }
}

export class ExpiryGuard {
  /** Keys that may disappear by expiry, in any database. */
  readonly #keys = new NameFilter();
  /** Hashes that may have a field with a TTL. */
  readonly #hashes = new NameFilter();

  /** Records whether a key that is copied in full has a TTL or field TTLs. */
  noteValue(name: Buffer, expiryMs: number, form: ValueForm): void {
    const hasFieldTtls = isTimedHash(form);
    if (hasFieldTtls) this.#hashes.add(name);
    if (hasFieldTtls || expiryMs !== 0) this.#keys.add(name);
  }

  /**
   * Initializes the filters for a resumed copy, which has not seen the snapshot. `keyspaceInfo` is the source's `INFO
   * keyspace`, and shows whether any key or field has a TTL.
   */
  noteUnseen(keyspaceInfo: string): void {
    this.#hashes.isFull ||= /(?:subexpiry|keys_with_volatile_items)=[1-9]/.test(keyspaceInfo);
    this.#keys.isFull ||= this.#hashes.isFull || /\bexpires=[1-9]/.test(keyspaceInfo);
  }

  /**
   * Returns the probes that must precede a command, and records the TTLs that it sets. Call it for every command, in
   * stream order.
   */
  probesFor(name: string, words: readonly Buffer[], keys: readonly Buffer[]): Probe[] {
    const overwrites = name === 'set' ? !optionsOf(words, 3).some(isConditional) : OVERWRITES.includes(name);
    const probes: Probe[] = overwrites ? [] : keys.filter((key) => this.#keys.has(key)).map(keyProbe);
    const fields = name.startsWith('h') && this.#hashes.has(words[1]) ? fieldsRead(name, words) : [];
    if (fields.length > 0) probes.push(['HPEXPIRETIME', words[1], 'FIELDS', `${fields.length}`, ...fields]);
    this.#noteCommand(name, words, keys);
    return probes;
  }

  #noteCommand(name: string, words: readonly Buffer[], keys: readonly Buffer[]): void {
    if (name.startsWith('restore')) {
      this.noteValue(words[1], Number(words[2]), { ...TIMED_HASH, type: words[3][0] });
    } else if (CARRIES_TTL.includes(name)) {
      for (const filter of [this.#keys, this.#hashes]) if (filter.has(words[1])) filter.add(words[2]);
    } else if (SETS_TTL.test(name) || optionsOf(words, 2).some((option) => TTL_OPTIONS.includes(option))) {
      for (const key of keys) this.#keys.add(key);
      if (name.startsWith('h')) this.#hashes.add(words[1]);
    }
  }
}

/** Whether the reply to a probe shows that its key or field is missing or about to expire. */
export function mayHaveExpired(reply: NodeReply, nowMs: number): boolean {
  if (Array.isArray(reply)) return reply.some((each) => mayHaveExpired(each, nowMs));
  return typeof reply !== 'number' || (reply !== NO_TTL && reply <= nowMs + MARGIN_MS);
}

function keyProbe(key: Buffer): Probe {
  return ['PEXPIRETIME', key];
}

function isConditional(option: string): boolean {
  return CONDITIONAL_SET.test(option);
}

/** The fields whose previous value or TTL a hash command depends on. */
function fieldsRead(name: string, words: readonly Buffer[]): readonly Buffer[] {
  if (name.startsWith('hincrby')) return [words[2]];
  if (!/expire|persist|etex$/.test(name)) return [];
  const at = words.findIndex((word, index) => index > 1 && optionOf(word) === 'fields');
  if (at < 0) return [];
  const step = name === 'hsetex' ? 2 : 1;
  if (step === 2 && !optionsOf(words, 2).some((option) => option === 'keepttl' || option === 'fxx')) return [];
  return Array.from({ length: Number(words[at + 1]) }, (_, index) => words[at + 2 + index * step]);
}

function optionsOf(words: readonly Buffer[], from: number): string[] {
  return words.slice(from).map(optionOf);
}

function optionOf(word: Buffer): string {
  return word.length > OPTION_BYTES_MAX ? '' : word.toString('latin1').toLowerCase();
}

/** FNV-1a. */
function bitOf(name: Buffer): number {
  let hash = FNV_OFFSET;
  for (const byte of name) hash = Math.imul(hash ^ byte, FNV_PRIME);
  return (hash >>> 0) % FILTER_BITS;
}
