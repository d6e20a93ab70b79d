/** `CMS.MERGE`. Like the `…STORE` commands, it replaces its destination, but that keeps its expiry. */
import type { Keys } from '../../../../cluster/executor/keys.js';
import type { Address } from '../../../../cluster/ring/address.js';
import { keyAt } from '../../../commands/arguments/key-argument.js';
import { keyword, parseInt64 } from '../../../commands/arguments/words.js';
import type { CommandRow, Handler } from '../../../commands/command.js';
import { fail } from '../../../commands/command-error.js';
import { callNow, functionOf, valuesIn } from '../../../commands/function-call.js';
import { readCollection } from '../../../commands/key-access.js';
import { copyCollection } from '../../../commands/keys/copy-collection.js';
import { runAtomically, type Steps } from '../../../commands/program.js';
import { OK } from '../../../commands/reply.js';
import type { Server } from '../../../commands/server.js';
import type { KeySpec } from '../../../protocol/catalog/described-command.js';
import { Layout } from '../elements.js';
import { SKETCH, SKETCH_TYPE } from '../sketch.js';
import { type Counts, countsOf, elementsOf, type Term, weightedSum } from '../weighted-sum.js';
import { described, NO_SKETCH } from './described.js';
import { sizeCommands } from './init-info.js';

const INFO = functionOf(sizeCommands, 'cms.info');
const FIRST_SOURCE = 3;

/** Returns the number of sources, or an error. */
function sourceCount(args: readonly Buffer[]): number | string {
  const count = parseInt64(args[2]);
  if (count === undefined) return 'CMS: invalid numkeys';
  if (count <= 0n) return 'CMS: Number of keys must be positive';
  const words = args.slice(FIRST_SOURCE);
  const weightsAt = words.findIndex((word) => keyword(word) === 'WEIGHTS');
  if (weightsAt < 0) return words.length === Number(count) ? words.length : 'CMS: wrong number of keys';
  const isComplete = weightsAt === Number(count) && words.length === 2 * weightsAt + 1;
  return isComplete ? weightsAt : 'CMS: wrong number of keys/weights';
}

function* readCounts(server: Server, tx: Keys, address: Address, layout: Layout): Steps<Counts> {
  const sketch = yield* readCollection(server, tx, address, [SKETCH]);
  const { totalName } = sketch.layout() ?? fail(NO_SKETCH);
  if (totalName !== layout.totalName) fail('CMS: width/depth is not equal');
  return yield* countsOf(sketch, layout);
}

const merge: Handler = (call) => {
  const { server, args } = call;
  const target = keyAt(call, 1);
  const count = sourceCount(args);
  const sources = Array.from({ length: typeof count === 'string' ? 0 : count }, (_, at) =>
    keyAt(call, FIRST_SOURCE + at),
  );
  const weights = args.slice(FIRST_SOURCE + sources.length + 1);
  runAtomically(call, [target, ...sources], function* (tx) {
    // Request everything first, so that one load and one rerun serve all keys.
    const expiryMs = tx.openKey(target, [])?.expiryMs ?? 0;
    for (const source of sources) tx.openKey(source);
    const [, width, , depth] = Array.from(valuesIn(callNow(tx, target, [INFO])), Number);
    if (typeof count === 'string') fail(count);
    const layout = new Layout({ width, depth });
    const read = new Map<string, Counts>();
    const terms: Term[] = [];
    for (const [at, source] of sources.entries()) {
      const weight = weights.length === 0 ? 1n : (parseInt64(weights[at]) ?? fail('CMS: invalid weight value'));
      const counts = read.get(source.name) ?? (yield* readCounts(server, tx, source, layout));
      read.set(source.name, counts);
      terms.push({ ...counts, weight });
      yield;
    }
    const sum = (yield* weightedSum(terms, layout)) ?? fail('CMS: MERGE overflow');
    yield* copyCollection(
      tx,
      target,
      { type: SKETCH_TYPE, expiryMs, each: () => elementsOf(sum, layout) },
      true,
      () => true,
    );
    return OK;
  });
};

const TARGET: KeySpec = { first: 1, last: 1, step: 1, flags: ['RW', 'update'] };
const SOURCES: KeySpec = { first: FIRST_SOURCE, last: -1, step: 1, countAt: 2, flags: ['RO', 'access'] };

const row = described({
  name: 'cms.merge',
  arity: -4,
  access: 'write',
  speed: 'slow',
  syntax: 'destination:key numkeys:integer source:key#1* weight:integer=WEIGHTS?*',
  summary: 'Atomically replace a count-min sketch by a weighted sum of sketches',
  complexity: 'O(K*N) for K sources, where N cells are not zero',
});

export const mergeCommand: CommandRow = {
  ...row,
  flags: [...row.flags, 'movablekeys'],
  keys: { ...TARGET, parts: [TARGET, SOURCES] },
  run: merge,
};
