/** What shared code knows about a collection type. How its values merge is in `cluster/types/`. */

import type { CollectionType } from '../../cluster/versioning/collection.js';
import type { CommandFamily, RedisModule, TypeEvents } from './command-traits.js';
import type { KeyType } from './view/key-type.js';

export interface TypeModule {
  /** The reply to `TYPE`. */
  readonly name: CollectionType;

  readonly family: CommandFamily;
  /** Absent if its commands emit only `new` and `keymiss`. */
  readonly events?: TypeEvents;
  /** Present if Redis has the type in a module, so that Redis's own table lacks its commands. */
  readonly redisModule?: RedisModule;
  /** The type in the console. */
  readonly view: KeyType;
}
