/** `PFADD`, `PFCOUNT` and `PFMERGE`. */

import type { Address } from '../../../cluster/ring/address.js';
import { WRONG_TYPE } from '../../../cluster/updates/update-kind.js';
import type { ObjectBytes } from '../../../cluster/versioning/codec.js';
import { estimatedCount } from '../../../cluster/versioning/hyperloglog/estimate.js';
import { REGISTERS } from '../../../cluster/versioning/hyperloglog/registers.js';
import { Sketch } from '../../../cluster/versioning/hyperloglog/sketch.js';
import { STRING } from '../../datatypes/key-type.js';
import { checkKeys, keysAt } from '../arguments/key-argument.js';
import type { CommandRow, Handler } from '../command.js';
import { fail } from '../command-error.js';
import { callFunction, type FunctionCall, functionOf } from '../function-call.js';
import { Gather } from '../gather.js';
import { readRow } from '../key-access.js';
import { decodeAs, mergedKey } from '../merged-key.js';
import { onKey } from '../on-key.js';
import { runAtomically } from '../program.js';
import { encoded } from '../reply.js';
import type { Server } from '../server.js';

/** Returns the key's sketch, an error message, or undefined if the key is missing. */
function sketchIn(
  server: Server,
  address: Address,
  object: ObjectBytes | undefined,
  nowMs: number,
): Sketch | string | undefined {
  const key = mergedKey(server, address, object, nowMs);
  const text = key.isLarge ? undefined : decodeAs(key, STRING);
  return text === undefined ? WRONG_TYPE : text.value && Sketch.of(text.value);
}

const count: Handler = (call) => {
  const { server, job, args } = call;
  checkKeys(call, 1);
  const { db, keys } = job;
  const union = new Uint8Array(REGISTERS);
  let singleCount = 0n;
  const gather = new Gather<string>(call, args.length - 1, (errors) => {
    for (const error of errors) if (error !== undefined) fail(error);
    return args.length === 2 ? singleCount : estimatedCount(union);
  });
  gather.send((index) => {
    const address = keys.addressOf(db, args[index + 1]);
    keys.get(address, index, (at, failure, object) => {
      const sketch = sketchIn(server, address, object, job.nowMs());
      server.statistics.countLookup(sketch !== undefined);
      if (sketch instanceof Sketch) {
        if (args.length === 2) singleCount = sketch.count();
        else sketch.mergeInto(union);
      }
      gather.arrived(at, failure, typeof sketch === 'string' ? sketch : undefined);
    });
  });
};

/** Merges all keys into the first one. */
const merge: Handler = (call) => {
  const addresses = keysAt(call, 1);
  runAtomically(call, addresses, function* (keys) {
    const registers = Buffer.alloc(REGISTERS);
    let isDense = false;
    for (const address of addresses) {
      const sketch = sketchIn(call.server, address, yield* readRow(keys, address), keys.nowMs());
      if (typeof sketch === 'string') fail(sketch);
      sketch?.mergeInto(registers);
      isDense ||= sketch?.isDense === true;
      yield;
    }
    const request: FunctionCall = [functionOf(hyperloglogCommands, 'pfmerge'), registers, isDense ? 'dense' : 'sparse'];
    return encoded(yield* callFunction(keys, addresses[0], request));
  });
};

export const hyperloglogCommands: readonly CommandRow[] = [
  onKey(STRING, {
    name: 'pfadd',
    complexity: 'O(M) for M added elements',
    summary: 'Add elements to a HyperLogLog',
    run(text, { args, out }) {
      const sketch = text.value === undefined ? Sketch.empty() : Sketch.of(text.value);
      if (typeof sketch === 'string') return sketch;
      let isChanged = text.value === undefined;
      for (const element of args.slice(2)) isChanged = sketch.add(element) || isChanged;
      if (isChanged) text.set(sketch.serialize());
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
    complexity: 'O(K) for K keys of 16,384 registers each',
    summary: 'Estimate the number of distinct elements in HyperLogLogs, with a standard error of 0.81 %',
    run: count,
  },
  {
    ...onKey(STRING, {
      name: 'pfmerge',
      complexity: 'O(K) for K keys of 16,384 registers each',
      summary: 'Atomically merge HyperLogLogs into one',
      // Runs on the target key, with the registers and encoding computed by `merge` as arguments.
      run(text, { args: [, , registers, form], out }) {
        const sketch = text.value === undefined ? Sketch.empty() : Sketch.of(text.value);
        if (typeof sketch === 'string') return sketch;
        sketch.merge(registers, form.toString() === 'dense');
        text.set(sketch.serialize());
        out.ok();
        return undefined;
      },
    }),
    run: merge,
  },
];
