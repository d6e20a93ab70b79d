/** Reads a key of the cluster as a Redis is to have it. */
import type { AskedNode } from '../dump-files/export-keys.js';
import type { NodeReply } from '../dump-files/node-client.js';
import { patiently } from '../dump-files/patience.js';
import { restored } from '../rdb/value-payload.js';
import { accepted } from './faults.js';

const WRONG_TYPE = /^WRONGTYPE /;
const GONE = -2;
/** A command has room for so many without being one for many keys. */
const FIELDS_AT_ONCE = 500;

export interface SentValue {
  /** A string as it is, or what `DUMP` gives for a collection. */
  readonly value: Buffer;
  readonly isString: boolean;
  /** Absolute, ms; 0: never. */
  readonly expiryMs: number;
  /** Whether other strings were written concurrently, which Redis can't keep. */
  readonly hasSiblings: boolean;
  /** Fields of a hash, by the time when they expire. */
  readonly expiringFields: ReadonlyMap<number, readonly Buffer[]>;
}

const NONE: SentValue['expiringFields'] = new Map();

/** Undefined: there is no such key. `readsFields`: whether it matters when fields of hashes expire. */
export async function readKey(client: AskedNode, name: Buffer, readsFields: boolean): Promise<SentValue | undefined> {
  const ask = async (...words: readonly (Buffer | string)[]): Promise<NodeReply> =>
    patiently(() => client.ask(...words));
  const [seen, expires] = await Promise.all([ask('GET', name, 'CONTEXT'), ask('PEXPIRETIME', name)]);
  const expiryMs = Number(accepted(expires));
  if (expiryMs === GONE) return undefined;
  const common = { expiryMs: Math.max(0, expiryMs), hasSiblings: false, expiringFields: NONE };
  if (!(seen instanceof Error && WRONG_TYPE.test(seen.message))) {
    const [, [value, ...others]] = accepted(seen) as [Buffer, Buffer[]];
    return value && { ...common, value, isString: true, hasSiblings: others.length > 0 };
  }
  const value = accepted(await ask('DUMP', name));
  if (!Buffer.isBuffer(value)) return undefined;
  if (!readsFields) return { ...common, value, isString: false };
  const expiringFields = await expiringFieldsOf(value, (fields) =>
    ask('HPEXPIRETIME', name, 'FIELDS', `${fields.length}`, ...fields),
  );
  return { ...common, value, isString: false, expiringFields };
}

async function expiringFieldsOf(
  payload: Buffer,
  ask: (fields: readonly Buffer[]) => Promise<NodeReply>,
): Promise<SentValue['expiringFields']> {
  const hash = restored(payload, payload.length);
  if (typeof hash === 'string' || hash.type !== 'hash') return NONE;
  const fields = hash.words.filter((_, at) => at % 2 === 0);
  const byTime = new Map<number, Buffer[]>();
  for (let at = 0; at < fields.length; at += FIELDS_AT_ONCE) {
    const some = fields.slice(at, at + FIELDS_AT_ONCE);
    const times = await ask(some);
    // The key may have gone, or have become something else: it is read anew then.
    if (!Array.isArray(times)) return NONE;
    for (const [index, field] of some.entries()) {
      const expiryMs = Number(times[index]);
      if (expiryMs <= 0) continue;
      const same = byTime.get(expiryMs) ?? [];
      same.push(field);
      byTime.set(expiryMs, same);
    }
  }
  return byTime;
}

/** What a Redis is told to have that value. */
export function writingCommands(name: Buffer, sent: SentValue): readonly (readonly (Buffer | string)[])[] {
  const { value, isString, expiryMs, expiringFields } = sent;
  const write = isString
    ? ['SET', name, value, ...(expiryMs === 0 ? [] : ['PXAT', `${expiryMs}`])]
    : ['RESTORE', name, `${expiryMs}`, value, 'REPLACE', 'ABSTTL'];
  return [write, ...expiryCommands(name, expiringFields)];
}

/** What a Redis is told to have fields expire. */
export function expiryCommands(
  name: Buffer,
  expiringFields: SentValue['expiringFields'],
): readonly (readonly (Buffer | string)[])[] {
  return [...expiringFields].flatMap(([atMs, fields]) =>
    Array.from({ length: Math.ceil(fields.length / FIELDS_AT_ONCE) }, (_, part) => {
      const some = fields.slice(part * FIELDS_AT_ONCE, (part + 1) * FIELDS_AT_ONCE);
      return ['HPEXPIREAT', name, `${atMs}`, 'FIELDS', `${some.length}`, ...some];
    }),
  );
}
