/** Compares values of a module type by their `DUMP` payloads, for a type that has no command to read them in pages. */

import { createHash } from 'node:crypto';
import { runToCompletion } from '../../../cluster/collections/key-command.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { MODULE, readModuleId } from '../../datatypes/rdb/module-parts.js';
import { stripFooter } from '../../datatypes/rdb/payload.js';
import type { DecodedValue, RdbCodec } from '../../datatypes/rdb/rdb-codec.js';
import { MalformedData, RdbReader, UnsupportedValue } from '../../datatypes/rdb/rdb-reader.js';
import { type Difference, mismatch } from './difference.js';
import { both, type KeyPair, keyChanged, UnreadableKey } from './key-reader.js';

/** `normalize` removes from an element what may differ between equal values. */
export async function compareDumps(
  pair: KeyPair,
  rdb: RdbCodec,
  normalize = (element: Element): Element => element,
): Promise<Difference | undefined> {
  const [source, cluster] = await both(pair, async (reader) => {
    const payload = await reader.request('DUMP');
    if (!Buffer.isBuffer(payload)) throw keyChanged();
    const hash = createHash('sha256');
    for (const element of decoded(payload, rdb).each()) {
      const { name, value } = normalize(element);
      hash.update(`${name.length} ${value.length} ${name}`, 'latin1').update(value);
    }
    return `SHA-256 ${hash.digest('hex').slice(0, 32)}`;
  });
  return source === cluster ? undefined : mismatch('contents', source, cluster);
}

function decoded(payload: Buffer, rdb: RdbCodec): DecodedValue {
  const body = stripFooter(payload);
  if (body === undefined) throw new UnreadableKey('its DUMP payload has a wrong checksum');
  const value = body.bytes.subarray(1);
  try {
    const id = body.bytes[0] === MODULE ? readModuleId(new RdbReader(value)) : undefined;
    if (id === undefined || id.name !== rdb.module?.name) throw keyChanged();
    if (!rdb.module.versions.includes(id.version))
      throw new UnsupportedValue(`encoding ${id.version} is not supported`);
    return runToCompletion(rdb.decode(new RdbReader(value), { type: MODULE, version: body.version }, 0));
  } catch (error) {
    if (!(error instanceof MalformedData || error instanceof UnsupportedValue)) throw error;
    throw new UnreadableKey(`its DUMP payload cannot be read: ${error.message}`);
  }
}
