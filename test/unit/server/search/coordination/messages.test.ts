import test from 'ava';
import { decode, encode } from '../../../../../cluster/bytes/codecs.js';
import { Keyspaces } from '../../../../../cluster/placement/keyspaces/keyspaces.js';
import { QUERY_KIND } from '../../../../../cluster/wire/queries.js';
import { newSearchPaths } from '../../../../../server/search/coordination/counters.js';
import { Declined, Setback } from '../../../../../server/search/coordination/interruption.js';
import type { Step } from '../../../../../server/search/coordination/local-steps.js';
import { MemoryBudget } from '../../../../../server/search/coordination/memory-budget.js';
import { RESPONSE, type ResultOf, type StepName } from '../../../../../server/search/coordination/messages.js';
import { encodeStep, runRemoteStep } from '../../../../../server/search/coordination/remote-step.js';
import { piecesOf } from '../../../../../server/search/coordination/responder.js';
import { Task } from '../../../../../server/search/coordination/task.js';
import { parseDefinition } from '../../../../../server/search/definition/parse-definition.js';
import { WorkScheduler } from '../../../../../server/search/feed/work-scheduler.js';
import { parseRequest } from '../../../../../server/search/query/parse-request.js';
import { Shards } from '../../../../../server/search/registry/shards.js';
import { SearchError } from '../../../../../server/search/search-error.js';
import { SEED } from '../../../../run-mode.js';
import { ROW } from '../../../../simulation/fixtures/small-cluster.js';
import { Prng } from '../../../../simulation/world/prng.js';

const definition = parseDefinition(['i', 'SCHEMA', 't', 'TEXT'].map((word) => Buffer.from(word)));
const shards = new Shards(new Keyspaces([ROW]), definition.prefixes, 8);
const COMMON = {
  index: { definition, id: 'd', db: 0, shards },
  request: parseRequest(definition, [Buffer.from('*')]),
  token: 7,
};
const HEADER = '01000000 69 01000000 64 f22a350c 0700000000000000 01000000 01000000 2a';
const STATISTICS = { documents: 2, length: 3, frequencies: new Map([['a', 1]]) };
const STATISTICS_BYTES = '0200000000000000 0300000000000000 01000000 01000000 61 0100000000000000';
const SELECTION = { evaluated: [5], excluded: ['k'], since: 8, removedUpTo: 6 };
const SELECTION_BYTES = '01000000 05000000 01000000 01000000 6b 0800000000000000 0600000000000000';
const HIT = { key: 'k', version: 1, writtenAt: 2, score: 1, sortValue: undefined, distances: [] };
const HIT_BYTES = '01000000 6b 01000000 0200000000000000 000000000000f03f';

interface Example<N extends StepName> {
  readonly step: Step<N>;
  readonly query: string;
  readonly result: ResultOf<N>;
  readonly piece: string;
}

const EXAMPLES: { readonly [N in StepName]: Example<N> } = {
  open: {
    step: { ...COMMON, name: 'open', body: { held: [1, 2], compared: [2], evaluated: [] } },
    query: `01 ${HEADER} 02000000 01000000 02000000 01000000 02000000 00000000`,
    result: {
      head: {
        token: 7,
        mark: 8,
        removedUpTo: 6,
        writtenUpTo: 10,
        documents: 9,
        digests: [{ count: 1, sum: 2 }],
        statistics: STATISTICS,
      },
      items: ['k'],
    },
    piece: `0700000000000000 0800000000000000 0600000000000000 0a00000000000000 0900000000000000 01000000 01000000 02000000 01 ${STATISTICS_BYTES} 01000000 6b`,
  },
  examine: {
    step: { ...COMMON, name: 'examine', body: { split: [], listed: [{ shard: 1, depth: 2, prefix: 3 }] } },
    query: `02 ${HEADER} 00000000 01000000 01000000 02 03000000`,
    result: { head: { removedUpTo: 6, digests: [] }, items: [{ range: 0, key: 'k', version: 4, isDocument: true }] },
    piece: '0600000000000000 00000000 00000000 01000000 6b 04000000 01',
  },
  measure: {
    step: { ...COMMON, name: 'measure', body: SELECTION },
    query: `03 ${HEADER} ${SELECTION_BYTES}`,
    result: { head: { documents: 2, failures: 1, statistics: undefined, arrived: ['a'] }, items: [] },
    piece: '0200000000000000 0100000000000000 00 01000000 01000000 61',
  },
  evaluate: {
    step: { ...COMMON, name: 'evaluate', body: { ...SELECTION, statistics: STATISTICS, count: 10 } },
    query: `04 ${HEADER} ${SELECTION_BYTES} ${STATISTICS_BYTES} 0a000000`,
    result: {
      head: { total: 3, arrived: [] },
      items: [HIT, { ...HIT, sortValue: 2 }, { ...HIT, sortValue: 's', distances: [0.5] }],
    },
    piece: `0300000000000000 00000000 ${HIT_BYTES} 00 0000 ${HIT_BYTES} 01 0000000000000040 0000
      ${HIT_BYTES} 02 01000000 73 0100 000000000000e03f`,
  },
};
const NAMES = Object.keys(EXAMPLES) as StepName[];

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(/\s/g, ''), 'hex');

/** `respond` answers all queries but cancellations. */
function receive<N extends StepName>(step: Step<N>, respond: () => Buffer, memory = new MemoryBudget()) {
  const task = new Task(Object.create(WorkScheduler.prototype), memory);
  const send = async (kind: number) => (kind === QUERY_KIND.searchCancel ? Buffer.alloc(0) : respond());
  return runRemoteStep(task, send, step, newSearchPaths());
}

test('the steps of a search and their results keep their bytes', async (t) => {
  const check = async <N extends StepName>(name: N): Promise<void> => {
    const { step, query, result, piece } = EXAMPLES[name];
    const whole = hex(`01 0000000000000000 ${piece}`);
    t.deepEqual(encodeStep(step), hex(query));
    t.deepEqual(encode(RESPONSE, piecesOf(name, result, 1, 1_000)()), whole);
    t.deepEqual(await receive(step, () => whole), result);
  };
  for (const name of NAMES) await check(name);
  t.deepEqual(decode(RESPONSE, hex('00 0500000000000000')), { kind: 'pending', job: 5 });
  t.deepEqual(decode(RESPONSE, hex('02 01000000 03000000 01000000 65')), { kind: 'declined', shards: [3], error: 'e' });
  t.deepEqual(decode(RESPONSE, hex('03 01000000 65')), { kind: 'error', error: 'e' });
});

test('a long result travels in pieces of bounded size, and counts against the memory of searches', async (t) => {
  const { step } = EXAMPLES.evaluate;
  const items = Array.from({ length: 300 }, (_, at) => ({
    ...HIT,
    key: `${at}`.padEnd(100),
    sortValue: 's'.repeat(at),
  }));
  const pieces = (): (() => Buffer) => {
    const next = piecesOf('evaluate', { head: { total: 300, arrived: [] }, items }, 1, 1_000);
    return () => {
      const bytes = encode(RESPONSE, next());
      t.true(bytes.length < 1_500);
      return bytes;
    };
  };
  t.deepEqual((await receive(step, pieces())).items, items);
  await t.throwsAsync(receive(step, pieces(), new MemoryBudget(50_000)), { instanceOf: SearchError });
});

test('the oldest search may exceed the shared memory, and the others wait', (t) => {
  const [memory, oldest, younger] = [new MemoryBudget(100), {}, {}];
  memory.reserve(oldest, 10);
  memory.reserve(younger, 80);
  t.throws(() => memory.reserve(younger, 15), { instanceOf: Setback });
  memory.reserve(oldest, 90);
  t.throws(() => memory.reserve(oldest, 1), { instanceOf: SearchError });
  memory.release(oldest);
  memory.reserve(younger, 15);
});

test('results count until their replies are written, also against the oldest search', async (t) => {
  const [memory, oldest] = [new MemoryBudget(100), {}];
  memory.reserve(oldest, 10);
  await memory.keep(150, async () => {
    t.throws(() => memory.reserve({}, 1), { instanceOf: Setback });
    t.throws(() => memory.reserve(oldest, 50), { instanceOf: Setback });
  });
  memory.reserve({}, 90);
});

test('a damaged response counts as the failure of its node', async (t) => {
  const random = new Prng(SEED);
  for (let left = 2_000; left > 0; left--) {
    const { step, piece } = EXAMPLES[random.pick(NAMES)];
    const bytes = hex(`01 0000000000000000 ${piece}`);
    bytes[random.below(bytes.length)] = random.pick([0, 1, 2, 3, 255]);
    const responses = [bytes.subarray(0, random.chance(0.5) ? bytes.length : random.below(bytes.length))];
    await receive<StepName>(step, () => responses.pop() ?? Buffer.alloc(0)).catch((error) =>
      t.true(error instanceof Declined || error instanceof SearchError),
    );
  }
});
