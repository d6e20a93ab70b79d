/** What shared code knows about a collection type. How its values merge is in `cluster/types/`. */
import type { CollectionType } from '../../cluster/versioning/collection.js';
import type { KeyType } from '../console/key-types/key-type.js';

export interface TypeModule {
  /** The reply to `TYPE`. */
  readonly name: CollectionType;

  /** The type in the console. */
  readonly view: KeyType;
}
