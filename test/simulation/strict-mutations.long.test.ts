/** Breaks one rule of strict keys on all nodes at a time: a story, or the simulator, must find it out. In a process of its own. */
import test, { type ExecutionContext } from 'ava';
import { isLiveRecord } from '../../cluster/storage/cache/record.js';
import { DirectoryIds } from '../../cluster/strict/directory-ids.js';
import { StrictDisk } from '../../cluster/strict/disk.js';
import { Epochs } from '../../cluster/strict/epochs.js';
import { QuickReads } from '../../cluster/strict/quick-reads.js';
import { Strict } from '../../cluster/strict/strict.js';
import { Voting } from '../../cluster/strict/voting.js';
import { breaks } from './breaks.js';
import { BUSY_MS } from './busy.js';
import { type StrictFault, simulateStrict } from './strict.js';
import { STRICT_STORIES } from './strict-stories.js';

/** Each change of the timing moves what a seed shows. */
const SEEDS_MAX = 600;
const WRONG = /^(lost|twice|undone|no order|not linearizable|never written|refused, but there|came back)/;

interface Mutation {
  readonly breaks: (t: ExecutionContext) => void;
  /** A story, or the faults of random runs. */
  readonly foundBy: keyof typeof STRICT_STORIES | readonly StrictFault[];
  /** The search starts here: a seed that is known to show the fault. */
  readonly firstSeed?: number;
}

const MUTATIONS: Readonly<Record<string, Mutation>> = {
  'voters answer before they have synced': {
    breaks: (t) =>
      breaks(t, StrictDisk.prototype, 'sync', function hasty(this: StrictDisk) {
        void this.syncLater();
        return Promise.resolve(true);
      }),
    foundBy: 'a voter loses power right after a write, and then votes with one that has missed it',
  },
  'voters take votes of an epoch that is over': {
    breaks: (t) => breaks(t, Voting.prototype, 'takes', () => true),
    foundBy: 'a lead stands still amid a change, and another one counts meanwhile',
  },
  'a new lead trusts its own copy': {
    breaks: (t) => breaks(t, Epochs.prototype, 'isWrittenInEpoch', () => true),
    foundBy: 'the next lead has missed a write',
  },
  'a read passes an open vote': {
    breaks: (t) => breaks(t, Voting.prototype, 'mayLack', () => false),
    foundBy: 'the node of a transaction dies after its answer, when no replica has the rows',
  },
  'a read counts voters of any epoch': {
    breaks: (t) => breaks(t, QuickReads.prototype, 'counts', () => true),
    foundBy: ['kill', 'cut'],
    firstSeed: 228,
  },
  'a new voter counts before it has copied': {
    breaks(t) {
      const { change } = Epochs.prototype;
      breaks(t, Epochs.prototype, 'change', function atOnce(this: Epochs, place, voters) {
        change.call(this, place, voters.slice(-1));
      });
    },
    foundBy: 'a voter that is new does not count before it has copied',
  },
  'an older copy of a folder votes': {
    breaks(t) {
      const { observe } = DirectoryIds.prototype;
      breaks(t, DirectoryIds.prototype, 'observe', function trusting(this: DirectoryIds, id, said) {
        observe.call(this, id, said);
        return true;
      });
    },
    foundBy: 'it comes back with an older copy of its disk',
  },
  'a lead gives keys on which a vote is open': {
    breaks: (t) => breaks(t, Epochs.prototype, 'isInDoubt', () => false),
    foundBy: ['kill', 'blackout'],
    firstSeed: 7,
  },
  'a lead goes on in its epoch when the node of a transaction has gone': {
    breaks: (t) => breaks(t, Epochs.prototype, 'end', () => undefined),
    foundBy: ['kill', 'split'],
    firstSeed: 5,
  },
  'a flush needs no majority': {
    breaks: (t) => breaks(t, Strict.prototype, 'atVoters', (change) => change()),
    foundBy: 'a flush while a lead is cut off: refused there, and nothing old is read after it',
  },
  'an expired key is not deleted': {
    breaks: (t) =>
      breaks(t, Strict.prototype, 'begin', function unwritten(this: Strict, id, unlock) {
        const transaction = BEGIN.call(this, id, unlock);
        const commit = transaction.commit.bind(transaction);
        transaction.commit = (leads, rows) =>
          commit(
            leads,
            rows.filter(({ object }) => isLiveRecord(object)),
          );
        return transaction;
      }),
    foundBy: 'one clock says that a lock has expired, and another does not',
  },
};

const BEGIN = Strict.prototype.begin;

for (const [what, { breaks: mutate, foundBy, firstSeed = 1 }] of Object.entries(MUTATIONS)) {
  test.serial(`it is found out if ${what}`, async (t) => {
    t.timeout(BUSY_MS);
    mutate(t);
    if (typeof foundBy === 'string') {
      const { run, told } = STRICT_STORIES[foundBy];
      t.notDeepEqual(await run(), told);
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
    t.fail('no seed has shown it');
  });
}
