import type { Keys } from '../../cluster/executor/keys.js';
import { decodeObject } from '../../cluster/versioning/codec.js';
import { foldSiblings } from '../../cluster/versioning/folded.js';
import { DB } from './row-name.js';

/** The siblings of a key, as text. */
export function read(keys: Keys, key: string): Promise<readonly string[]> {
  return new Promise((resolve) => {
    keys.get(keys.addressOf(DB, Buffer.from(key)), undefined, (_state, _failure, object) => {
      const siblings = object === undefined ? [] : foldSiblings(decodeObject(object).siblings, 0);
      resolve(siblings.map(({ value }) => value.toString()));
    });
  });
}
