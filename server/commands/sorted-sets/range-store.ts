import type { Keys } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import { SORTED_SET } from '../../collections/sorted-set.js';
import { refusesKey } from '../arguments/key-argument.js';
import { type CommandRow, type Handler, refuse } from '../command.js';
import { openStep, readable } from '../on-key.js';
import { inOneStep, type Steps, workStep } from '../steps.js';
import { readRange } from './range-arguments.js';
import { membersOf } from './sections.js';
import { storeStep } from './storing.js';

const store: Handler = (call) => {
  const { server, slot, connection, args } = call;
  const wish = readRange(args.slice(1), {}, false);
  if (typeof wish === 'string') return refuse(server, slot, wish);
  const { section } = wish;
  const [, to, from] = args as [Buffer, Buffer, Buffer];
  if (refusesKey(call, to) || refusesKey(call, from)) return;
  const [target, source] = [connection.addressOf(to), connection.addressOf(from)];
  function* stored(within: Keys): Steps<number | string | Failure> {
    const members = yield* openStep(server, within, source, readable(SORTED_SET));
    if ('error' in members) return members.error;
    if ('code' in members) return members;
    return yield* storeStep(within, target, yield* workStep(membersOf(members, section(members))));
  }
  const wanted = [target, source].map((address) => ({ address, reads: true }));
  inOneStep(call, wanted, stored, (result) => {
    if (typeof result === 'string') return result;
    slot.out.integer(result);
    return undefined;
  });
};

/** `ZRANGESTORE`. */
export const rangeStoreCommands: readonly CommandRow[] = [
  {
    name: 'zrangestore',
    complexity: 'O(log(N)+M) where N is the number of members in the source, and M the number of members stored.',
    summary: 'Store the members of a sorted set between two ranks, scores or names in another. It is one step',
    run: store,
  },
];
