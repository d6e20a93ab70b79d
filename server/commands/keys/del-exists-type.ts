/** Commands for keys of any type: deletion, existence, type. */

import type { Keys, ModifyDone } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import type { ObjectBytes } from '../../../cluster/versioning/codec.js';
import { checkKeys, keyAt } from '../arguments/key-argument.js';
import type { Call, CommandRow, Handler } from '../command.js';
import { Gather } from '../gather.js';
import { DELETE } from '../key-access.js';
import { type Reply, respond, simple } from '../reply.js';
import type { Server } from '../server.js';
import { oneIfApplied, readPartOfKey, updateKey } from '../single-key.js';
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

/** The type of a missing key is undefined. Avoids re-encoding a collection that a transaction has loaded. */
function respondWithType(call: Call, reply: (type: string | undefined) => Reply): void {
  const { server, job } = call;
  const counted: typeof reply = (type) => {
    server.statistics.countLookup(type !== undefined);
    return reply(type);
  };
  const live = job.keys.liveType?.(keyAt(call, 1));
  if (live !== undefined) respond(call.slot, counted(live));
  else readPartOfKey(call, (object, address) => counted(visibleType(server, address, object, job.keys.nowMs())));
}

/** Like `respondWithType`. Outside a transaction, the keys share their requests to other nodes. */
function readTypes(
  server: Server,
  keys: Keys,
  addresses: readonly Address[],
  done: (index: number, failure?: Failure, type?: string) => void,
): void {
  const found: typeof done = (index, failure, type) => {
    if (failure === undefined) server.statistics.countLookup(type !== undefined);
    done(index, failure, type);
  };
  const read = (index: number, failure: Failure | undefined, object: ObjectBytes | undefined): void =>
    found(index, failure, visibleType(server, addresses[index], object, keys.nowMs()));
  if (keys.missing === undefined) {
    keys.getMany(addresses, read);
    return;
  }
  for (const [index, address] of addresses.entries()) {
    const live = keys.liveType?.(address);
    if (live !== undefined) found(index, undefined, live);
    else keys.get(address, index, read);
  }
}

const exists: Handler = (call) => {
  const { server, job, args } = call;
  if (args.length === 2) return respondWithType(call, (found) => (found ? 1 : 0));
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

const type: Handler = (call) => respondWithType(call, (found) => simple(found ?? 'none'));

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
