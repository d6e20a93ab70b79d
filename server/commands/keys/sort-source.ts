/** Reads the input elements of `SORT`. */

import type { DataType } from '../../../cluster/collections/data-type.js';
import type { Work } from '../../../cluster/collections/key-command.js';
import type { Keys, LargeRead } from '../../../cluster/executor/keys.js';
import type { Address } from '../../../cluster/ring/address.js';
import { WRONG_TYPE } from '../../../cluster/updates/update-kind.js';
import type { CollectionType } from '../../../cluster/versioning/collection.js';
import { mapped } from '../../datatypes/work.js';
import { indexCommands } from '../../types/list/commands/lrange-lset-lrem.js';
import { LIST, type List } from '../../types/list/list.js';
import { memberCommands } from '../../types/set/commands/sadd-srem-smembers.js';
import { type MemberSet, SET } from '../../types/set/member-set.js';
import { sortedSetCommands } from '../../types/sorted-set/commands/sorted-sets.js';
import { SORTED_SET, type SortedSet } from '../../types/sorted-set/sorted-set.js';
import { fail } from '../command-error.js';
import { callFunction, type FunctionCall, functionOf, valuesIn } from '../function-call.js';
import { readRow } from '../key-access.js';
import { decodeAs, mergedKey } from '../merged-key.js';
import type { Steps } from '../program.js';
import type { Server } from '../server.js';

const READ: LargeRead = { isContinuation: true, isShared: true };

export interface Unsorted {
  readonly isSet: boolean;
  /** Binary strings, in the collection's natural order. */
  readonly elements: readonly string[];
}

interface Sortable {
  readonly type: DataType;
  elements(collection: unknown): Work<readonly string[]>;
  /** The command that fetches the elements of a large collection. */
  readonly call: FunctionCall;
}

const SORTABLE: Partial<Record<CollectionType | 'string', Sortable>> = {
  list: {
    type: LIST,
    elements: (list: List) => mapped(list.from(0), ({ value }) => value.toString('latin1')),
    call: [functionOf(indexCommands, 'lrange'), '0', '-1'],
  },
  set: {
    type: SET,
    elements: (set: MemberSet) => mapped(set.names(), (name) => name),
    call: [functionOf(memberCommands, 'smembers')],
  },
  zset: {
    type: SORTED_SET,
    elements: (set: SortedSet) => mapped(set.from(0), ({ name }) => name),
    call: [functionOf(sortedSetCommands, 'zrange'), '0', '-1'],
  },
};

/** Outside a transaction, a large collection is read at its leader. */
export function* readUnsorted(server: Server, keys: Keys, address: Address): Steps<Unsorted> {
  const live = keys.openKey(address)?.live;
  const object = live === undefined ? yield* readRow(keys, address) : undefined;
  const key = mergedKey(server, address, object && Buffer.from(object), keys.nowMs());
  const name = live?.type.name ?? key.type;
  const isSet = name === 'set';
  if (name === undefined) return { isSet, elements: [] };
  const { type, elements, call } = SORTABLE[name] ?? fail(WRONG_TYPE);
  if (key.isLarge) {
    const reply = yield* callFunction(keys, address, call, 2, READ);
    return { isSet, elements: yield* mapped(valuesIn(reply), (value) => value) };
  }
  const collection = live?.value ?? decodeAs(key, type);
  return { isSet, elements: yield* elements(collection) };
}
