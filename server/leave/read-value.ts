/** Reads a key of the cluster, and turns it into commands for a Redis. */
import type { AskedNode } from '../dump-files/export-keys.js';
import type { NodeReply } from '../dump-files/node-client.js';
import { patiently } from '../dump-files/patience.js';
import { restored } from '../rdb/value-payload.js';
import { WRITTEN_TYPES } from '../rdb/value-types.js';
import { accepted } from './faults.js';

export type Words = readonly (Buffer | string)[];
type Ask = (...words: Words) => Promise<NodeReply>;

const WRONG_TYPE = /^WRONGTYPE /;
const GONE = -2;
/** The expiry time of a field that disappeared between two reads of its hash. */
const EXPIRED = 0;
const FIELDS_PER_COMMAND = 500;

export interface SentValue {
  /** A string as it is, or the `DUMP` payload of a collection. */
  readonly value: Buffer;
  readonly isString: boolean;
  /** Absolute, ms; 0: never. */
  readonly expiryMs: number;
  /** Concurrent strings that Redis can't keep. `visible`: a plain `GET` returns them, because of `reconcile=siblings`. */
  readonly siblings: 'none' | 'hidden' | 'visible';
  /** Fields of a hash, by expiry time. */
  readonly expiringFields: ReadonlyMap<number, readonly Buffer[]>;
}

const NO_FIELDS: SentValue['expiringFields'] = new Map();

/**
 * Resolves to undefined if there is no such key. Rejects with `Refused` if it can't be read. The reads are not atomic, but a write
 * between them is notified, so the key is read again.
 */
export async function readKey(client: AskedNode, name: Buffer): Promise<SentValue | undefined> {
  const ask: Ask = (...words) => patiently(() => client.ask(...words));
  const [seen, expires] = await Promise.all([ask('GET', name, 'CONTEXT'), ask('PEXPIRETIME', name)]);
  const expiryMs = Number(accepted(expires));
  if (expiryMs === GONE) return undefined;
  const common = { expiryMs: Math.max(0, expiryMs), siblings: 'none', expiringFields: NO_FIELDS } as const;
  if (!isWrongType(seen)) {
    const [, [value, ...others]] = accepted(seen) as [Buffer, Buffer[]];
    if (value === undefined) return undefined;
    if (others.length === 0) return { ...common, value, isString: true };
    const plain = await ask('GET', name);
    const isVisible = !isWrongType(plain) && Array.isArray(accepted(plain));
    return { ...common, value, isString: true, siblings: isVisible ? 'visible' : 'hidden' };
  }
  const value = accepted(await ask('DUMP', name));
  if (!Buffer.isBuffer(value)) return undefined;
  const expiringFields = value[0] === WRITTEN_TYPES.hash ? await readFieldExpiries(ask, name, value) : NO_FIELDS;
  return { ...common, value, isString: false, expiringFields };
}

function isWrongType(reply: NodeReply): boolean {
  return reply instanceof Error && WRONG_TYPE.test(reply.message);
}

async function readFieldExpiries(ask: Ask, name: Buffer, payload: Buffer): Promise<SentValue['expiringFields']> {
  const hash = restored(payload, payload.length);
  if (typeof hash === 'string') throw new Error(`the cluster has dumped a damaged hash (${hash})`);
  const byTime = new Map<number, Buffer[]>();
  for (const fields of batches(hash.words.filter((_, at) => at % 2 === 0))) {
    const reply = await ask('HPEXPIRETIME', name, 'FIELDS', `${fields.length}`, ...fields);
    if (isWrongType(reply)) return NO_FIELDS;
    const times = accepted(reply) as readonly NodeReply[];
    for (const [at, field] of fields.entries()) {
      const time = Number(times[at]);
      if (time < 0 && time !== GONE) continue;
      const expiryMs = time === GONE ? EXPIRED : time;
      const same = byTime.get(expiryMs) ?? [];
      same.push(field);
      byTime.set(expiryMs, same);
    }
  }
  return byTime;
}

/** Undefined: no field has a TTL. */
export function firstFieldExpiryMs({ expiringFields }: SentValue): number | undefined {
  let firstMs: number | undefined;
  for (const atMs of expiringFields.keys()) if (atMs !== EXPIRED) firstMs = Math.min(atMs, firstMs ?? atMs);
  return firstMs;
}

/** The commands that give a Redis this value. `withFieldTtls`: whether it knows `HPEXPIREAT`. */
export function writingCommands(name: Buffer, sent: SentValue, withFieldTtls: boolean): readonly Words[] {
  const { value, isString, expiryMs, expiringFields } = sent;
  const write = isString
    ? ['SET', name, value, ...(expiryMs === 0 ? [] : ['PXAT', `${expiryMs}`])]
    : ['RESTORE', name, `${expiryMs}`, value, 'REPLACE', 'ABSTTL'];
  const deletions = batches(expiringFields.get(EXPIRED) ?? []).map((fields) => ['HDEL', name, ...fields]);
  const timed = withFieldTtls ? [...expiringFields].filter(([atMs]) => atMs !== EXPIRED) : [];
  return [write, ...deletions, ...expiryCommands(name, new Map(timed))];
}

/** The commands that set the TTLs of these fields. */
export function expiryCommands(name: Buffer, expiringFields: SentValue['expiringFields']): readonly Words[] {
  return [...expiringFields].flatMap(([atMs, fields]) =>
    batches(fields).map((some) => ['HPEXPIREAT', name, `${atMs}`, 'FIELDS', `${some.length}`, ...some]),
  );
}

function batches(fields: readonly Buffer[]): readonly (readonly Buffer[])[] {
  return Array.from({ length: Math.ceil(fields.length / FIELDS_PER_COMMAND) }, (_, at) =>
    fields.slice(at * FIELDS_PER_COMMAND, (at + 1) * FIELDS_PER_COMMAND),
  );
}
