/** The elements that `SORT` sorts. */

import type { Work } from '../../../cluster/collections/key-command.js';
import type { Keys, LongRead } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import { WRONG_TYPE } from '../../../cluster/updates/held.js';
import type { CollectionType } from '../../../cluster/version/collection.js';
import { newestKind } from '../../../cluster/version/encoded.js';
import { LARGE } from '../../../cluster/version/kinds.js';
import { LIST, type List } from '../../collections/list.js';
import { type MemberSet, SET } from '../../collections/member-set.js';
import { SORTED_SET, type SortedSet } from '../../collections/sorted-set.js';
import { ITEMS_A_STEP, mapped } from '../../collections/work.js';
import type { Server } from '../../server.js';
import { type ErrorText, opened, runFunction } from '../on-key.js';
import { shownType } from '../shown-sibling.js';
import { type Steps, workStep } from '../steps.js';

const READ: LongRead = { isNext: true, isShared: true };
const [CARRIAGE_RETURN, ZERO] = [13, 48];

export interface Unsorted {
  readonly isSet: boolean;
  /** Binary strings, in the order of the type. */
  readonly elements: readonly string[];
}

interface Sortable {
  readonly open: typeof LIST.open | typeof SET.open | typeof SORTED_SET.open;
  /** Of an open one. */
  elements(collection: unknown): Work<readonly string[]>;
  /** The command that answers them, without its key. */
  readonly asking: readonly [name: string, ...rest: string[]];
}

const SORTABLE: Partial<Record<CollectionType | 'string', Sortable>> = {
  list: {
    open: LIST.open,
    elements: (list) => mapped((list as List).from(0), (value) => value.toString('latin1')),
    asking: ['lrange', '0', '-1'],
  },
  set: { open: SET.open, elements: (set) => mapped((set as MemberSet).names(), (name) => name), asking: ['smembers'] },
  zset: {
    open: SORTED_SET.open,
    elements: (set) => mapped((set as SortedSet).from(0), ({ name }) => name),
    asking: ['zrange', '0', '-1'],
  },
};

type Found = { readonly isSet: boolean; readonly reading: Work<readonly string[]> } | Failure | ErrorText;

/** A large collection is read where it is open, in steps. */
export function* readUnsorted(server: Server, keys: Keys, address: Address): Steps<Unsorted | Failure | ErrorText> {
  const found = (yield (answer) => find(server, keys, address, answer)) as Found;
  return 'reading' in found ? { isSet: found.isSet, elements: yield* workStep(found.reading) } : found;
}

function find(server: Server, keys: Keys, address: Address, answer: (found: Found) => void): void {
  const live = keys.openKey(address)?.live;
  if (live?.type.name !== undefined) {
    const reading = SORTABLE[live.type.name]?.elements(live.value);
    answer(reading === undefined ? { error: WRONG_TYPE } : { isSet: live.type.name === 'set', reading });
    return;
  }
  keys.get(address, undefined, (_state, failure, object) => {
    if (failure !== undefined) return answer(failure);
    const type = shownType(server, address, object);
    const sortable = SORTABLE[type ?? 'list'];
    if (sortable === undefined) return answer({ error: WRONG_TYPE });
    const isSet = type === 'set';
    if (type === undefined || object === undefined || newestKind(object) !== LARGE) {
      const collection = opened<unknown>(server, address, object && Buffer.from(object), sortable);
      return answer({ isSet, reading: sortable.elements(collection) });
    }
    const [name, ...rest] = sortable.asking;
    runFunction(keys, address, [name, address.key, ...rest], 2, READ, (reply) =>
      answer(Buffer.isBuffer(reply) ? { isSet, reading: textsIn(reply) } : reply),
    );
  });
}

/** The items of an array of strings in RESP2. */
function* textsIn(reply: Buffer): Work<readonly string[]> {
  const texts: string[] = [];
  for (let at = reply.indexOf(CARRIAGE_RETURN) + 2; at < reply.length; ) {
    let length = 0;
    while (reply[++at] !== CARRIAGE_RETURN) length = 10 * length + reply[at] - ZERO;
    texts.push(reply.toString('latin1', at + 2, at + 2 + length));
    at += length + 4;
    if (texts.length % ITEMS_A_STEP === 0) yield;
  }
  return texts;
}
