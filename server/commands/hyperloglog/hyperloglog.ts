/** `PFADD`, `PFCOUNT` and `PFMERGE`. */

import type { Keys } from '../../../cluster/executor/keys.js';
import type { Failure } from '../../../cluster/failure.js';
import type { Address } from '../../../cluster/ring/address.js';
import { WRONG_TYPE } from '../../../cluster/updates/held.js';
import type { ObjectBytes } from '../../../cluster/version/codec.js';
import { STRING } from '../../collections/key-type.js';
import type { Server } from '../../server.js';
import { refusesKeys } from '../arguments/key-argument.js';
import type { CommandRow, Handler } from '../command.js';
import { Gather } from '../gather.js';
import { functionStep, onKey, opened } from '../on-key.js';
import { getStep, inOneStep, type Steps } from '../steps.js';
import { estimatedCount } from './estimate.js';
import { REGISTERS } from './registers.js';
import { Sketch } from './sketch.js';

/** Undefined: the key is missing. A string is the text of an error. */
function sketchIn(server: Server, address: Address, object: ObjectBytes | undefined): Sketch | string | undefined {
  const text = opened(server, address, object, STRING);
  return text === undefined ? WRONG_TYPE : text.value && Sketch.of(text.value, text.beside);
}

const count: Handler = (call) => {
  const { server, slot, connection, args } = call;
  if (refusesKeys(call, 1)) return;
  const { db, session } = connection;
  const together = new Uint8Array(REGISTERS);
  let alone = 0n;
  const gather = new Gather<string>(
    call,
    args.length - 1,
    () => slot.out.integer(args.length === 2 ? alone : estimatedCount(together)),
    (errors) => errors.find((error) => error !== undefined),
  );
  gather.ask((index) => {
    const address = session.addressOf(db, args[index + 1]);
    session.get(address, index, (at, failure, object) => {
      const sketch = sketchIn(server, address, object);
      server.statistics.countLookup(sketch !== undefined);
      if (sketch instanceof Sketch) {
        if (args.length === 2) alone = sketch.count();
        else sketch.raise(together);
      }
      gather.arrived(at, failure, typeof sketch === 'string' ? sketch : undefined);
    });
  });
};

const merge: Handler = (call) => {
  const { server, slot, connection, args } = call;
  if (refusesKeys(call, 1)) return;
  const addresses = args.slice(1).map((key) => connection.addressOf(key));
  inOneStep<string>(
    call,
    addresses.map((address) => ({ address, reads: true })),
    (within) => merged(server, within, addresses),
    (error) => {
      if (error !== '') return error;
      slot.out.ok();
      return undefined;
    },
  );
};

/** Merges all into the first one. Returns the text of an error, or nothing. */
function* merged(server: Server, within: Keys, addresses: readonly Address[]): Steps<string | Failure> {
  const registers = Buffer.alloc(REGISTERS);
  let isDense = false;
  for (const address of addresses) {
    const { failure, object } = yield* getStep(within, address);
    if (failure !== undefined) return failure;
    const sketch = sketchIn(server, address, object);
    if (typeof sketch === 'string') return sketch;
    sketch?.raise(registers);
    isDense ||= sketch?.isDense === true;
  }
  const [target] = addresses;
  if (target === undefined) return '';
  const done = yield* functionStep(within, target, ['pfmerge', target.key, registers, isDense ? 'dense' : 'sparse']);
  if ('error' in done) return done.error;
  return 'code' in done ? done : '';
}

/** `PFADD`, `PFCOUNT`, `PFMERGE`. */
export const hyperloglogCommands: readonly CommandRow[] = [
  onKey(STRING, {
    name: 'pfadd',
    summary: 'Add elements to a HyperLogLog, which counts different ones without keeping them',
    takesMany: true,
    run(text, { args, out }) {
      const sketch = text.value === undefined ? Sketch.empty() : Sketch.of(text.value, text.beside);
      if (typeof sketch === 'string') return sketch;
      let isChanged = text.value === undefined;
      for (const element of args.slice(2)) isChanged = sketch.add(element) || isChanged;
      if (isChanged) text.set(sketch.changed());
      out.integer(isChanged ? 1 : 0);
      return undefined;
    },
  }),
  {
    name: 'pfcount',
    keys: {
      first: 1,
      last: -1,
      step: 1,
      flags: ['RW', 'access'],
      notes: 'RW because it may change the internal representation of the key, and propagate to replicas',
    },
    complexity:
      'O(1) with a very small average constant time when called with a single key. O(N) with N being the number of keys, and much bigger constant times, when called with multiple keys.',
    summary: 'Estimate how many different elements were added to HyperLogLogs, with an error of 0.81 %',
    run: count,
  },
  {
    ...onKey(STRING, {
      name: 'pfmerge',
      complexity: 'O(N) to merge N HyperLogLogs, but with high constant times.',
      summary: 'Merge HyperLogLogs into one. It is one step',
      // Runs on the target. The arguments are what `merged` has found.
      run(text, { args: [, , registers, form], out }) {
        const sketch = text.value === undefined ? Sketch.empty() : Sketch.of(text.value, text.beside);
        if (typeof sketch === 'string') return sketch;
        sketch.merge(registers, form.toString() === 'dense');
        text.set(sketch.changed());
        out.ok();
        return undefined;
      },
    }),
    run: merge,
  },
];
