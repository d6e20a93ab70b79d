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
import { longTest } from '../../../../long-test.js';

const DEADLINE_MS = 120_000;

/** A fake cluster and a fake Redis with one database each. Only key names are tracked. */
class Fixture {
  readonly cluster = new Set<string>();
  readonly redis = new Set<string>();
  /** Changed keys whose notifications arrive with the next barrier. */
  pending: string[] = [];
  size = (): number => this.cluster.size;
  beforeWrite = async (): Promise<void> => undefined;
  onNextBarrier: (() => Promise<void>) | undefined;
  readonly state = new CopyState();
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
      indexes: async () => [],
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
      createIndex: async () => undefined,
      dropIndex: async () => undefined,
      write: async (_db, name) => {
        await this.beforeWrite();
        redis.add(`${name}`);
        return undefined;
      },
      remove: async (_db, name) => void redis.delete(`${name}`),
    };
    this.session = new CopySession(source, target, this.state);
    this.session.run().catch(() => undefined);
    t.teardown(() => this.session.close());
  }
}

test('a key that was read before a flush and written after it is deleted', async (t) => {
  const fixture = new Fixture(t);
  fixture.cluster.add('first');
  await fixture.session.finish();
  let release: (() => void) | undefined;
  fixture.beforeWrite = () =>
    new Promise((resolve) => {
      release = resolve;
    });
  fixture.onNextBarrier = async () => {
    fixture.cluster.add('in flight');
    fixture.session.changed(['in flight']);
    await waitUntil('the write is in flight', DEADLINE_MS, () => release !== undefined || 'not yet');
    fixture.cluster.clear();
    fixture.session.changed(undefined);
    // The fakes respond within one tick, so a scan that failed to wait for this write would finish before it is
    // released.
    setImmediate(() => release?.());
  };
  await fixture.session.finish();
  t.deepEqual([...fixture.redis], []);
});

test('each full pass counts its keys from 0', async (t) => {
  const fixture = new Fixture(t);
  fixture.cluster.add('only');
  await fixture.session.finish();
  fixture.session.changed(undefined);
  await fixture.session.finish();
  t.like(fixture.state, { passes: 2, scanned: 1, total: 1 });
});

test('finish waits for notifications that only a barrier delivers', async (t) => {
  const fixture = new Fixture(t);
  fixture.cluster.add('first');
  await fixture.session.finish();
  fixture.cluster.add('late');
  fixture.pending.push('late');
  await fixture.session.finish();
  t.deepEqual([...fixture.redis], ['first', 'late']);
});

test('finish finds keys in a database whose size is reported as 0', async (t) => {
  const fixture = new Fixture(t);
  fixture.size = () => 0;
  fixture.cluster.add('uncounted');
  await fixture.session.finish();
  t.deepEqual([...fixture.redis], ['uncounted']);
});

longTest('a backlog that is too long is replaced by a full pass', async (t) => {
  const fixture = new Fixture(t);
  fixture.cluster.add('deleted');
  await fixture.session.finish();
  fixture.cluster.clear();
  fixture.cluster.add('added');
  fixture.session.changed(Array.from({ length: BACKLOG_KEYS_MAX + 1 }, (_, at) => `${at}`));
  fixture.session.changed(['added', 'deleted']);
  t.is(fixture.session.lag.keys, 0);
  await fixture.session.finish();
  t.deepEqual([...fixture.redis], ['added']);
});
