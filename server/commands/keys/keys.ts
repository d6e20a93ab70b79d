/** Commands for keys of any type: deletion, existence, type. */

import type { ModifyDone } from '../../../cluster/executor/keys.js';
import type { Change } from '../../../cluster/updates/change.js';
import { refusesKey, refusesKeys } from '../arguments/key-argument.js';
import type { CommandRow, Handler } from '../command.js';
import { refusesFailure } from '../errors.js';
import { Gather } from '../gather.js';
import { readable, shownAt, shownType } from '../shown-sibling.js';

const DELETE: Change = { kind: 'delete', context: undefined };

const del: Handler = (call) => {
  const { slot, connection, args } = call;
  if (refusesKeys(call, 1)) return;
  const { db, session } = connection;
  let deleted = 0;
  const gather = new Gather<undefined>(call, args.length - 1, () => slot.out.integer(deleted));
  const arrived: ModifyDone<number> = (index, failure, applied) => {
    if (applied) deleted++;
    gather.arrived(index, failure, undefined);
  };
  gather.ask((index) => {
    const address = session.addressOf(db, args[index + 1]);
    session.modify(address, DELETE, index, arrived);
  });
};

const exists: Handler = (call) => {
  const { server, slot, connection, args } = call;
  if (refusesKeys(call, 1)) return;
  const { db, session } = connection;
  let found = 0;
  const gather = new Gather<undefined>(call, args.length - 1, () => {
    server.statistics.keyspaceHits += found;
    server.statistics.keyspaceMisses += args.length - 1 - found;
    slot.out.integer(found);
  });
  gather.ask((index) => {
    const address = session.addressOf(db, args[index + 1]);
    session.get(address, index, (at, failure, object) => {
      if (shownAt(server, address, readable(server, object)) >= 0) found++;
      gather.arrived(at, failure, undefined);
    });
  });
};

const type: Handler = (call) => {
  const { server, slot, connection, args } = call;
  if (refusesKey(call, args[1])) return;
  const address = connection.addressOf(args[1]);
  connection.session.get(address, undefined, (_state, failure, object) => {
    if (refusesFailure(server, slot, failure)) return;
    const found = shownType(server, address, object);
    server.statistics.countLookup(found !== undefined);
    slot.out.simple(found ?? 'none');
    slot.complete();
  });
};

const PER_KEY = 'O(N) where N is the number of keys that will be removed.';

/** Generic commands on whole keys. */
export const keyCommands: readonly CommandRow[] = [
  {
    name: 'del',
    complexity: PER_KEY,
    summary: 'Delete keys, with all siblings that a read of R replicas finds',
    run: del,
  },
  { name: 'unlink', complexity: PER_KEY, summary: 'Delete keys; the same as DEL', run: del },
  {
    name: 'exists',
    complexity: 'O(N) where N is the number of keys to check.',
    summary: 'Count how many of the given keys exist',
    run: exists,
  },
  {
    name: 'touch',
    complexity: 'O(N) where N is the number of keys that will be touched.',
    summary: 'Count how many of the given keys exist. Reads are not recorded',
    run: exists,
  },
  { name: 'type', summary: 'Get the type of the value stored at a key', run: type },
];
