/** `SMOVE`: a member goes from one set to another. */
import type { Keys } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import { refusesKey } from '../arguments/key-argument.js';
import type { CommandRow, Handler } from '../command.js';
import { countStep, functionStep } from '../on-key.js';
import { inOneStep, type Steps } from '../steps.js';

const smove: Handler = (call) => {
  const { slot, connection, args } = call;
  if (refusesKey(call, args[1]) || refusesKey(call, args[2])) return;
  const [source, target] = [connection.addressOf(args[1]), connection.addressOf(args[2])];
  inOneStep<boolean | string>(
    call,
    [source, target].map((address) => ({ address, reads: true })),
    (within) => moved(within, source, target, args[3]),
    (result) => {
      if (typeof result === 'string') return result;
      slot.out.integer(result ? 1 : 0);
      return undefined;
    },
  );
};

/** Returns whether the member was there, or the text of an error. */
function* moved(within: Keys, source: Address, target: Address, member: Buffer): Steps<boolean | string | Failure> {
  const from = yield* countStep(within, source, ['scard', source.key]);
  if ('error' in from) return from.error;
  if ('code' in from) return from;
  // Redis looks at the other key only if this one exists.
  if (from.count === 0) return false;
  const to = yield* countStep(within, target, ['scard', target.key]);
  if ('error' in to) return to.error;
  if ('code' in to) return to;
  const found = yield* countStep(within, source, ['sismember', source.key, member]);
  if (!('count' in found)) return 'error' in found ? found.error : found;
  if (found.count === 0) return false;
  if (source.key === target.key) return true;
  const steps = [
    { name: 'srem', address: source },
    { name: 'sadd', address: target },
  ];
  for (const { name, address } of steps) {
    const done = yield* functionStep(within, address, [name, address.key, member]);
    if ('error' in done) return done.error;
    if ('code' in done) return done;
  }
  return true;
}

/** `SMOVE`. */
export const setMoveCommands: readonly CommandRow[] = [
  { name: 'smove', summary: 'Move a member from one set to another. It is one step', run: smove },
];
