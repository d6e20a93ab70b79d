/**
 * Clients of all nodes change the same keys by transfers, appends, increments and locks (`lead-clients.ts`), while something happens that
 * can make two nodes lead a key at once. Each node is the first primary of some keys, another one of others, and a fallback for the rest.
 */
import type { KeyspaceRow } from '../../cluster/placement/keyspaces/keyspaces.js';
import { LeadClients } from './lead-clients.js';
import { Prng } from './prng.js';
import { ROW } from './small-cluster.js';
import { Story } from './story.js';

const SECOND_MS = 1_000;
/** News reaches some nodes later than others. */
const JITTER_US = 2_000;
const DONE_MIN = 100;
const LOGGED = { ...ROW, durability: 'log' } as const;
const ROWS = [LOGGED];

export interface Trouble {
  /** Of the clients: one that shows what few others do. */
  readonly seed?: number;
  /** 5 if absent. */
  readonly nodes?: number;
  /** `ROWS` if absent. */
  readonly rows?: readonly KeyspaceRow[];
  /** What happens before the clients begin. */
  readonly before?: (story: Story) => Promise<void>;
  readonly happens: (story: Story) => Promise<void>;
  /** Whether a client may be told an error. */
  readonly mayFail?: boolean;
  /** False: nobody moves money. A transaction of a node that is cut off may end after others have gone on. */
  readonly transfer?: boolean;
}

export const TROUBLES: Readonly<Record<string, Trouble>> = {
  'while a node joins of which some hear late': {
    nodes: 3,
    async happens(story) {
      story.slow(story.node(3));
      story.join();
      await story.pass(3 * SECOND_MS);
    },
  },
  'while a node takes partitions over from one that has stood still, and is in again before links to it count': {
    seed: 3,
    nodes: 3,
    mayFail: true,
    async happens(story) {
      story.join();
      await story.pass(0.6 * SECOND_MS);
      story.node(3).freeze(1.2 * SECOND_MS * 1_000);
      await story.pass(2.5 * SECOND_MS);
    },
  },
  'while two nodes join at once': {
    nodes: 3,
    async happens(story) {
      story.join();
      story.join();
      await story.pass(3 * SECOND_MS);
    },
  },
  'while a node joins, also where a key has one replica': {
    nodes: 3,
    rows: [...ROWS, ...['a1', 't1', 'n1', 'l1'].map((prefix) => ({ ...LOGGED, prefix, n: 1, r: 1, w: 1 }))],
    async happens(story) {
      story.join();
      await story.pass(3 * SECOND_MS);
    },
  },
  'while a node leaves': {
    seed: 4,
    async happens(story) {
      story.leave(story.node(1));
      await story.pass(3 * SECOND_MS);
    },
  },
  'while a node comes back whose disk was emptied': {
    seed: 4,
    mayFail: true,
    async happens(story) {
      await story.emptyDisk(story.node(3), SECOND_MS);
      await story.pass(5 * SECOND_MS);
    },
  },
  'while a node dies that hands its keys over to two new ones': {
    mayFail: true,
    async happens(story) {
      story.join();
      story.join();
      await story.pass(SECOND_MS / 2);
      story.node(1).crash('process');
      await story.pass(2 * SECOND_MS);
      story.node(1).start();
      await story.pass(SECOND_MS);
    },
  },
  'while a node that slept for a minute takes others for dead': {
    // Its own clients: it has lost all links.
    mayFail: true,
    async before(story) {
      story.node(1).freeze(60 * SECOND_MS * 1_000);
      await story.pass(59 * SECOND_MS);
    },
    async happens(story) {
      await story.pass(3 * SECOND_MS);
    },
  },
  'while one node after the other stands still until others have taken its place': {
    seed: 3,
    mayFail: true,
    async happens(story) {
      for (const at of [1, 2, 3]) {
        story.node(at).freeze(1.5 * SECOND_MS * 1_000);
        await story.pass(3 * SECOND_MS);
      }
    },
  },
  'while nodes that stand still get an instant of the processor now and then': {
    // What clients ask of them runs at once: they take all their links for sound, and themselves for leads.
    seed: 2005,
    mayFail: true,
    async happens(story) {
      story.small.hasInstants = true;
      for (const at of [1, 2, 3]) {
        story.node(at).freeze(1.5 * SECOND_MS * 1_000);
        await story.pass(3 * SECOND_MS);
      }
    },
  },
  'while a node dies': {
    mayFail: true,
    async happens(story) {
      story.node(1).crash('process');
      await story.pass(SECOND_MS);
    },
  },
  'while nodes learn at different times that one has died': {
    mayFail: true,
    async happens(story) {
      story.cut(story.node(1), story.node(2));
      story.cut(story.node(1), story.node(3));
      await story.pass(SECOND_MS / 10);
      story.node(1).crash('process');
      await story.pass(3 * SECOND_MS);
    },
  },
  'while a node wakes up that reaches only one other at first': {
    mayFail: true,
    async before(story) {
      story.node(1).freeze(20 * SECOND_MS * 1_000);
      await story.pass(19 * SECOND_MS);
      for (const other of [2, 3, 4]) story.cut(story.node(1), story.node(other));
    },
    async happens(story) {
      await story.pass(3 * SECOND_MS);
      story.heal();
      await story.pass(2 * SECOND_MS);
    },
  },
  'while a node wakes up that can’t reach one that the others reach': {
    mayFail: true,
    async before(story) {
      story.node(1).freeze(3 * SECOND_MS * 1_000);
      await story.pass(2 * SECOND_MS);
      story.cut(story.node(1), story.node(2));
    },
    async happens(story) {
      await story.pass(3 * SECOND_MS);
      story.heal();
      await story.pass(2 * SECOND_MS);
    },
  },
  'while a node comes back from a restart': {
    async before(story) {
      story.node(1).crash('process');
      await story.pass(3 * SECOND_MS);
    },
    async happens(story) {
      await story.pass(SECOND_MS / 2);
      story.node(1).start();
      await story.pass(3 * SECOND_MS);
    },
  },
  'while a node is cut off from all others, and comes back': {
    seed: 4,
    mayFail: true,
    transfer: false,
    async happens(story) {
      story.cutOff(story.node(1));
      await story.pass(3 * SECOND_MS);
      story.heal();
      await story.pass(2 * SECOND_MS);
    },
  },
  'while two nodes can’t see each other, and the others see both': {
    mayFail: true,
    async happens(story) {
      story.cut(story.node(1), story.node(2));
      await story.pass(4 * SECOND_MS);
      story.heal();
      await story.pass(2 * SECOND_MS);
    },
  },
  'while what one node asks another arrives late': {
    mayFail: true,
    async happens(story) {
      for (const [from, to] of [
        [1, 2],
        [2, 3],
        [3, 1],
      ] as const) {
        story.delay(story.node(from), story.node(to), 0.7 * SECOND_MS);
        await story.pass(SECOND_MS);
      }
    },
  },
};

/** What is wrong in the end, in words. */
export async function runTrouble(trouble: Trouble): Promise<readonly string[]> {
  const { nodes, rows = ROWS, before, happens } = trouble;
  const { mayFail = false, transfer, seed = 1 } = trouble;
  const more = { isElastic: true, jitterUs: JITTER_US };
  const story = await Story.begin(rows, nodes, more);
  const clients = await LeadClients.open(story.small);
  await before?.(story);
  clients.begin(new Prng(seed), transfer);
  await story.pass(SECOND_MS / 5);
  await happens(story);
  const wrong = await clients.end();
  if (clients.done < DONE_MIN) wrong.push(`only ${clients.done} requests took effect`);
  return mayFail ? wrong : [...wrong, ...[...clients.failures].map(([code, count]) => `failed: ${count} by ${code}`)];
}
