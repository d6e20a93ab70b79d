/** Commands for keys of any type: deletion, existence, type. */

import type { Keys, ModifyDone } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import { checkKeys, keyAt } from '../arguments/key-argument.js';
import type { CommandRow, Handler } from '../command.js';
import { respondWith } from '../errors.js';
import { Gather } from '../gather.js';
import { DELETE } from '../key-access.js';
import { simple } from '../reply.js';
import type { Server } from '../server.js';
import { oneIfApplied, updateKey } from '../single-key.js';
import { visibleType } from '../visible-sibling.js';

const del: Handler = (call) => {
  const { job, args } = call;
  if (args.length === 2) return updateKey(call, DELETE, oneIfApplied);
  checkKeys(call, 1);
  const { db, keys } = job;
  let deleted = 0;
  const gather = new Gather<undefined>(call, args.length - 1, () => deleted);
  const arrived: ModifyDone<number> = (index, failure, applied) => {
    if (applied) deleted++;
    gather.arrived(index, failure, undefined);
  };
  gather.send((index) => {
    const address = keys.addressOf(db, args[index + 1]);
    keys.modify(address, DELETE, index, arrived);
  });
};

/**
 * Looks up a key's type, which is undefined if the key is missing. Avoids re-encoding a collection that a transaction
 * has loaded.
 */
function readType(
  server: Server,
  keys: Keys,
  address: Address,
  done: (failure?: Failure, type?: string) => void,
): void {
  const found: typeof done = (failure, type) => {
    if (failure === undefined) server.statistics.countLookup(type !== undefined);
    done(failure, type);
  };
  const live = keys.liveType?.(address);
  if (live !== undefined) found(undefined, live);
  else
    keys.get(address, undefined, (_state, failure, object) =>
      found(failure, visibleType(server, address, object, keys.nowMs())),
    );
}

/** Like `readType`. Outside a transaction, the keys share their requests to other nodes. */
function readTypes(
  server: Server,
  keys: Keys,
  addresses: readonly Address[],
  done: (index: number, failure?: Failure, type?: string) => void,
): void {
  if (keys.missing !== undefined) {
    for (const [index, address] of addresses.entries())
      readType(server, keys, address, (failure, type) => done(index, failure, type));
    return;
  }
  keys.getMany(addresses, (index, failure, object) => {
    const type = visibleType(server, addresses[index], object, keys.nowMs());
    if (failure === undefined) server.statistics.countLookup(type !== undefined);
    done(index, failure, type);
  });
}

const exists: Handler = (call) => {
  const { server, job, args } = call;
  if (args.length === 2) {
    return readType(server, job.keys, keyAt(call, 1), (failure, found) =>
      respondWith(call, failure, () => (found ? 1 : 0)),
    );
  }
  checkKeys(call, 1);
  const { db, keys } = job;
  const gather = new Gather<string>(
    call,
    args.length - 1,
    (types) => types.filter((type) => type !== undefined).length,
  );
  gather.sendRanges((from, end) => {
    const addresses = args.slice(from + 1, end + 1).map((key) => keys.addressOf(db, key));
    readTypes(server, keys, addresses, (index, failure, type) => gather.arrived(from + index, failure, type));
  });
};

const type: Handler = (call) => {
  readType(call.server, call.job.keys, keyAt(call, 1), (failure, found) =>
    respondWith(call, failure, () => simple(found ?? 'none')),
  );
};

const PER_KEY = 'O(K) for K keys, not counting the removal of the rows of large collections';

export const keyCommands: readonly CommandRow[] = [
  {
    name: 'del',
    complexity: PER_KEY,
    summary: 'Delete keys, including all siblings found by a quorum read',
    run: del,
  },
  { name: 'unlink', complexity: PER_KEY, summary: 'Delete keys; the same as DEL', run: del },
  {
    name: 'exists',
    complexity: 'O(K) for K keys',
    summary: 'Count how many of the given keys exist',
    run: exists,
  },
  {
    name: 'touch',
    complexity: 'O(K) for K keys',
    summary: 'Count how many of the given keys exist. Does not reset their idle time',
    run: exists,
  },
  { name: 'type', summary: 'Get the type of the value stored at a key', run: type },
];
