/** Races of `CopySession` that real servers produce only rarely. */
import test, { type ExecutionContext } from 'ava';
import { waitUntil } from '../../../../../scripts/harness/processes/wait.js';
import {
  CopySession,
  type CopySource,
  type CopyTarget,
} from '../../../../../server/migration/to-redis/copy-session.js';
import { CopyState } from '../../../../../server/migration/to-redis/copy-state.js';
import { BACKLOG_KEYS_MAX } from '../../../../../server/migration/to-redis/limits.js';

const DEADLINE_MS = 120_000;

/** One database at each end. Values don't matter here. */
class Ends {
  readonly cluster = new Set<string>();
  readonly redis = new Set<string>();
  /** Names that the next barrier delivers. */
  pending: string[] = [];
  size = (): number => this.cluster.size;
  beforeWrite = async (): Promise<void> => undefined;
  onNextBarrier: (() => Promise<void>) | undefined;
  readonly book = new CopyState();
  readonly session: CopySession;

  constructor(t: ExecutionContext) {
    const { cluster, redis } = this;
    const namesIn = (keys: Set<string>): Buffer[] => [...keys].map((name) => Buffer.from(name));
    const source: CopySource = {
      barrier: async () => {
        this.session.changed(this.pending.splice(0));
        const hook = this.onNextBarrier;
        this.onNextBarrier = undefined;
        await hook?.();
      },
      sizes: async () => [this.size()],
      libraries: async () => Buffer.alloc(0),
      async *names() {
        yield namesIn(cluster);
      },
      database: async () => ({
        call: async (command, name) => {
          if (command === 'EXISTS') return Number(cluster.has(`${name}`));
          return cluster.has(`${name}`) ? [Buffer.of(0), 0, [], []] : null;
        },
      }),
    };
    const target: CopyTarget = {
      rdbVersion: 10,
      expiresFields: true,
      confirm: async () => undefined,
      async *keys() {
        yield { db: 0, names: namesIn(redis) };
      },
      writeLibraries: async () => undefined,
      write: async (_db, name) => {
        await this.beforeWrite();
        redis.add(`${name}`);
        return undefined;
      },
      remove: async (_db, name) => void redis.delete(`${name}`),
    };
    this.session = new CopySession(source, target, this.book);
    this.session.run().catch(() => undefined);
    t.teardown(() => this.session.close());
  }
}

test('a key that was read before a flush and written after it is deleted', async (t) => {
  const ends = new Ends(t);
  ends.cluster.add('first');
  await ends.session.finish();
  let release: (() => void) | undefined;
  ends.beforeWrite = () =>
    new Promise((resolve) => {
      release = resolve;
    });
  ends.onNextBarrier = async () => {
    ends.cluster.add('in flight');
    ends.session.changed(['in flight']);
    await waitUntil('the write is in flight', DEADLINE_MS, () => release !== undefined || 'not yet');
    ends.cluster.clear();
    ends.session.changed(undefined);
    // The fakes answer within one tick, so a scan that does not wait has passed by then.
    setImmediate(() => release?.());
  };
  await ends.session.finish();
  t.deepEqual([...ends.redis], []);
});

test('each full pass counts its keys from 0', async (t) => {
  const ends = new Ends(t);
  ends.cluster.add('only');
  await ends.session.finish();
  ends.session.changed(undefined);
  await ends.session.finish();
  t.like(ends.book, { passes: 2, scanned: 1, total: 1 });
});

test('the end waits for notifications that only a barrier delivers', async (t) => {
  const ends = new Ends(t);
  ends.cluster.add('first');
  await ends.session.finish();
  ends.cluster.add('late');
  ends.pending.push('late');
  await ends.session.finish();
  t.deepEqual([...ends.redis], ['first', 'late']);
});

test('the end finds keys in a database whose size is reported as 0', async (t) => {
  const ends = new Ends(t);
  ends.size = () => 0;
  ends.cluster.add('uncounted');
  await ends.session.finish();
  t.deepEqual([...ends.redis], ['uncounted']);
});

test('a backlog that is too long is replaced by a full pass', async (t) => {
  const ends = new Ends(t);
  ends.cluster.add('deleted');
  await ends.session.finish();
  ends.cluster.clear();
  ends.cluster.add('added');
  ends.session.changed(Array.from({ length: BACKLOG_KEYS_MAX + 1 }, (_, at) => `${at}`));
  ends.session.changed(['added', 'deleted']);
  t.is(ends.session.lag.keys, 0);
  await ends.session.finish();
  t.deepEqual([...ends.redis], ['added']);
});
