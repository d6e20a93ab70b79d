/** What shared code knows about a collection type. How its values merge is in `cluster/types/`. */

import type { RollbackLog } from '../../cluster/collections/rollback-log.js';
import type { CollectionType, Element } from '../../cluster/versioning/collection.js';
import type { CollectionSample, SizeOption } from '../datatypes/collection-memory.js';
import type { RdbCodec } from '../datatypes/rdb/rdb-codec.js';
import type { CommandFamily, RedisModule, TypeEvents } from './command-traits.js';
import type { Difference } from './comparison/difference.js';
import type { EachElement, KeyDifference } from './comparison/elements-difference.js';
import type { KeyPair } from './comparison/key-reader.js';
import type { Searchable } from './searchable.js';
import type { KeyType } from './view/key-type.js';

export interface TypeModule {
  /** The reply to `TYPE`. */
  readonly name: CollectionType;
  /** Its values in `DUMP` payloads and RDB files. */
  readonly rdb: RdbCodec;
  /** For `cartwheel verify`: returns the first difference between two servers. */
  readonly compare: (pair: KeyPair, ttlToleranceMs: number) => Promise<Difference | undefined>;
  /** For an import that finds the key: compares two decoded values. By default, elements are matched by name. */
  readonly difference?: (wanted: EachElement, found: EachElement, nowMs: number) => KeyDifference | undefined;
  /** Returns the elements that a copy of the value is made from. By default, all of them. */
  readonly copied?: (elements: Iterable<Element>) => Iterable<Element>;
  /** Gives new names and dots to the elements that replace a key. By default, they keep their names. */
  readonly renamed?: (elements: readonly Element[], log: RollbackLog) => readonly Element[];
  /** The reply to `OBJECT ENCODING`. By default, `raw`. */
  readonly encoding?: (sample: CollectionSample, option: SizeOption) => string;
  /** The reply to `MEMORY USAGE`, without the key. By default, the stored size. */
  readonly memory?: (sample: CollectionSample, encoding: string) => number;
  /** Whether an element counts towards the length that clients see. By default, each does. */
  readonly isItem?: (element: Element) => boolean;
  /** Set if the report of queues lists its keys. */
  readonly isQueue?: true;
  /** Set if search can index its values. */
  readonly searchable?: Searchable;

  readonly family: CommandFamily;
  /** Absent if its commands emit only `new` and `keymiss`. */
  readonly events?: TypeEvents;
  /** Present if Redis has the type in a module, so that Redis's own table lacks its commands. */
  readonly redisModule?: RedisModule;
  /** The type in the console. */
  readonly view: KeyType;
}
