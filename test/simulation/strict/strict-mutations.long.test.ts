/**
 * Mutation tests for strict keys. Each breaks one rule on all nodes, and a scenario or a random simulation must detect
 * it. The file runs in its own process.
 */
import test, { type ExecutionContext } from 'ava';
import { isLiveRecord } from '../../../cluster/storage/cache/record.js';
import { DirectoryIds } from '../../../cluster/strict/directory-ids.js';
import { StrictDisk } from '../../../cluster/strict/disk.js';
import { Epochs } from '../../../cluster/strict/epochs.js';
import { QuickReads } from '../../../cluster/strict/quick-reads.js';
import { Strict } from '../../../cluster/strict/strict.js';
import { Voting } from '../../../cluster/strict/voting.js';
import { stubMethod } from '../fixtures/stub-method.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { type StrictFault, simulateStrict } from './strict.js';
import { STRICT_SCENARIOS } from './strict-scenarios.js';

/** Generous, because any timing change alters which seeds expose a mutation. */
const SEEDS_MAX = 600;
const WRONG = /^(lost|twice|undone|no order|not linearizable|never written|refused, but there|came back)/;

interface Mutation {
  readonly breaks: (t: ExecutionContext) => void;
  /** The name of a scenario, or the faults to inject in random runs. */
  readonly foundBy: keyof typeof STRICT_SCENARIOS | readonly StrictFault[];
  /** The search starts here: a seed that is known to show the fault. */
  readonly firstSeed?: number;
}

const MUTATIONS: Readonly<Record<string, Mutation>> = {
  'voters answer before they have synced': {
    breaks: (t) =>
      stubMethod(t, StrictDisk.prototype, 'sync', function hasty(this: StrictDisk) {
        void this.syncLater();
        return Promise.resolve(true);
      }),
    foundBy: 'a strict write survives a power loss when the next majority includes a voter that missed it',
  },
  'voters accept prepared writes from an old epoch': {
    breaks: (t) => stubMethod(t, Voting.prototype, 'takes', () => true),
    foundBy: 'no strict update is lost when a leader stalls mid-transaction and is replaced',
  },
  'a new leader trusts its local replica': {
    breaks: (t) => stubMethod(t, Epochs.prototype, 'isWrittenInEpoch', () => true),
    foundBy: 'a new leader recovers a strict write that it missed',
  },
  'a read ignores a prepared write': {
    breaks: (t) => stubMethod(t, Voting.prototype, 'mayLack', () => false),
    foundBy: 'an acknowledged strict transaction survives if its coordinator dies before any replica applies it',
  },
  'a read counts voters of any epoch': {
    breaks: (t) => stubMethod(t, QuickReads.prototype, 'counts', () => true),
    foundBy: ['kill', 'cut'],
    firstSeed: 261,
  },
  'a new voter counts before it has copied the data': {
    breaks(t) {
      const { change } = Epochs.prototype;
      stubMethod(t, Epochs.prototype, 'change', function atOnce(this: Epochs, place, voters) {
        change.call(this, place, voters.slice(-1));
      });
    },
    foundBy: 'a new voter does not count until it has copied the data',
  },
  'a node restored from an old data directory votes': {
    breaks(t) {
      const { observe } = DirectoryIds.prototype;
      stubMethod(t, DirectoryIds.prototype, 'observe', function trusting(this: DirectoryIds, id, said) {
        observe.call(this, id, said);
        return true;
      });
    },
    foundBy: 'a voter restored from an old disk does not count towards a majority',
  },
  'a leader grants locks on keys with an unresolved prepared write': {
    breaks: (t) => stubMethod(t, Epochs.prototype, 'isInDoubt', () => false),
    foundBy: ['kill', 'blackout'],
    firstSeed: 7,
  },
  'a leader keeps its epoch after losing a transaction coordinator': {
    breaks: (t) => stubMethod(t, Epochs.prototype, 'end', () => undefined),
    foundBy: ['kill', 'split'],
    firstSeed: 6,
  },
  'a flush needs no majority': {
    breaks: (t) => stubMethod(t, Strict.prototype, 'atVoters', (change) => change()),
    foundBy: 'an isolated leader of strict keys refuses a flush and never serves flushed values',
  },
  'an expired key is not deleted': {
    breaks: (t) =>
      stubMethod(t, Strict.prototype, 'begin', function unwritten(this: Strict, id, unlock) {
        const transaction = BEGIN.call(this, id, unlock);
        const commit = transaction.commit.bind(transaction);
        transaction.commit = (leaders, rows) =>
          commit(
            leaders,
            rows.filter(({ object }) => isLiveRecord(object)),
          );
        return transaction;
      }),
    foundBy: 'an expired strict lock stays expired on a node whose clock is behind',
  },
};

const BEGIN = Strict.prototype.begin;

for (const [what, { breaks: mutate, foundBy, firstSeed = 1 }] of Object.entries(MUTATIONS)) {
  test.serial(`strict-key mutation is detected: ${what}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    mutate(t);
    if (typeof foundBy === 'string') {
      const { run, expected } = STRICT_SCENARIOS[foundBy];
      t.notDeepEqual(await run(), expected);
      return;
    }
    for (let seed = firstSeed; seed < firstSeed + SEEDS_MAX; seed++) {
      const { violations } = await simulateStrict({ seed, durationMs: 4_000, faults: foundBy });
      const found = violations.find((violation) => WRONG.test(violation));
      if (found === undefined) continue;
      t.pass();
      t.log(`seed ${seed}: ${found.slice(0, 80)}`);
      return;
    }
    t.fail('no seed detected the mutation');
  });
}
