/** Hashes in the RDB format. Those with field TTLs are described in `timed-rdb.ts`. */

import type { Element } from '../../../cluster/versioning/collection.js';
import { itemCodec, type Layout } from '../../datatypes/rdb/item-codec.js';
import { counted, nameWord, packed, STRING } from '../../datatypes/rdb/item-layouts.js';
import { listpackElements, ziplistElements, zipmapElements } from '../../datatypes/rdb/packed.js';
import type { PayloadWriter } from '../../datatypes/rdb/payload-writer.js';
import { type Loss, RDB_VERSION, type RdbCodec, type RdbEncoder, type Words } from '../../datatypes/rdb/rdb-codec.js';
import type { ValueForm } from '../../datatypes/rdb/value-form.js';
import { isTimedHash, skipTimedHash, TIMED_HASH, timedFields, timedHashHeader, writeTimedField } from './timed-rdb.js';

const PLAIN = 4;
const FIELDS_PER_COMMAND = 500;

const LAYOUTS: ReadonlyMap<number, Layout> = new Map([
  [PLAIN, counted([STRING, STRING])],
  [9, packed(zipmapElements)],
  [13, packed(ziplistElements)],
  [16, packed(listpackElements)],
]);

/** Fields of a hash, by expiry time. */
export type ExpiringFields = ReadonlyMap<number, readonly Buffer[]>;

export const hashRdb: RdbCodec = itemCodec({
  words: 'pairs',
  layoutOf: (form) => (isTimedHash(form) ? timedLayout(form) : LAYOUTS.get(form.type)),
  encoder: (version) => new HashEncoder(version),
  addCommand: (key, fields) => ['HSET', key, ...fields.flatMap((field) => [nameWord(field), field.value])],
  expiryCommands: (key, fields) => expiryCommands(key, expiringFieldsOf(fields)),
});

export function expiringFieldsOf(fields: Iterable<Pick<Element, 'name' | 'expiryMs'>>): ExpiringFields {
  const byTime = new Map<number, Buffer[]>();
  for (const field of fields) {
    if (field.expiryMs === 0) continue;
    const same = byTime.get(field.expiryMs) ?? [];
    same.push(nameWord(field));
    byTime.set(field.expiryMs, same);
  }
  return byTime;
}

/** The commands that set the TTLs of these fields. */
export function expiryCommands(name: Buffer, expiringFields: ExpiringFields): readonly Words[] {
  return [...expiringFields].flatMap(([atMs, fields]) =>
    Array.from({ length: Math.ceil(fields.length / FIELDS_PER_COMMAND) }, (_, part) => {
      const some = fields.slice(part * FIELDS_PER_COMMAND, (part + 1) * FIELDS_PER_COMMAND);
      return ['HPEXPIREAT', name, `${atMs}`, 'FIELDS', `${some.length}`, ...some];
    }),
  );
}

function timedLayout(form: ValueForm): Layout {
  return {
    *batches(reader) {
      for (const fields of timedFields(reader, form)) {
        yield {
          words: fields.flatMap(({ name, value }) => [name, value]),
          expiriesMs: fields.map(({ expiryMs }) => expiryMs),
        };
      }
    },
    skip: (reader) => skipTimedHash(reader, form),
  };
}

class HashEncoder implements RdbEncoder {
  #count = 0;
  #lowestMs = Number.POSITIVE_INFINITY;

  constructor(private readonly version: number) {}

  get #isTimed(): boolean {
    return Number.isFinite(this.#lowestMs) && this.version >= TIMED_HASH.version;
  }

  survey({ expiryMs }: Element): void {
    this.#count++;
    if (expiryMs !== 0) this.#lowestMs = Math.min(this.#lowestMs, expiryMs);
  }

  begin(to: PayloadWriter): readonly Loss[] {
    if (this.#isTimed) {
      for (const part of timedHashHeader(this.#count, this.#lowestMs)) to.raw(part);
      return [];
    }
    to.raw(Buffer.of(PLAIN));
    to.length(this.#count);
    return Number.isFinite(this.#lowestMs) ? ['field-ttls'] : [];
  }

  write(to: PayloadWriter, field: Element): void {
    if (this.#isTimed) {
      writeTimedField(to, field, this.#lowestMs);
      return;
    }
    to.text(field.name);
    to.string(field.value);
  }

  end(): number {
    return this.#isTimed ? TIMED_HASH.version : RDB_VERSION.redis70;
  }
}
