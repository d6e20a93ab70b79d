import test from 'ava';
import { Tracker, type TrackerOptions } from '../../../../../server/net/connection/tracker.js';

const DEFAULT: TrackerOptions = {
  redirect: 0,
  isBroadcast: false,
  isOptIn: false,
  isOptOut: false,
  isNoLoop: false,
};

function trackerOf(options: Partial<TrackerOptions> = {}) {
  const client = {
    resp: 3 as const,
    outstanding: 0,
    replies: { push: () => undefined },
    closeAfterReplies: () => undefined,
  };
  const tracker = new Tracker(
    client,
    { ...DEFAULT, ...options },
    () => undefined,
    () => undefined,
  );
  return { client, tracker };
}

test('a key that changes during a read is invalidated again after the reply', (t) => {
  const { client, tracker } = trackerOf();
  client.outstanding = 1;
  tracker.changed('k', '', 8, false);
  t.deepEqual(tracker.takeDue(), [['k']]);
  tracker.onReply({ names: ['other'], startSequence: 7 });
  t.deepEqual(tracker.takeDue(), []);
  tracker.onReply({ names: ['k'], startSequence: 7 });
  t.deepEqual(tracker.takeDue(), [['k']]);
  tracker.onReply({ names: ['k'], startSequence: 8 });
  t.deepEqual(tracker.takeDue(), []);
});

test('a full invalidation also invalidates keys being read by name, before and after the reply', (t) => {
  const { tracker } = trackerOf();
  const reads = { names: ['k'], startSequence: 2 };
  tracker.beginRead(reads);
  tracker.allChanged(3);
  t.deepEqual(tracker.takeDue(), [['k'], undefined]);
  tracker.onReply({ names: ['later'], startSequence: 3 });
  t.deepEqual(tracker.takeDue(), []);
  tracker.onReply(reads);
  t.deepEqual(tracker.takeDue(), [['k']]);
  tracker.allChanged(4);
  t.deepEqual(tracker.takeDue(), [undefined]);
});

test('invalidations in one tick are batched per prefix with BCAST, and sent individually otherwise', (t) => {
  const changes = [
    ['a1', 'a'],
    ['b1', 'b'],
    ['a2', 'a'],
  ] as const;
  const [broadcast, other] = [trackerOf({ isBroadcast: true }).tracker, trackerOf().tracker];
  for (const [name, prefix] of changes) {
    broadcast.changed(name, prefix, 1, false);
    other.changed(name, '', 1, false);
  }
  t.deepEqual(broadcast.takeDue(), [['a1', 'a2'], ['b1']]);
  t.deepEqual(other.takeDue(), [['a1'], ['b1'], ['a2']]);
});

test('CLIENT CACHING applies to the next command or transaction', (t) => {
  const { tracker } = trackerOf({ isOptIn: true });
  const tracks = (fullName: string): boolean => {
    tracker.beginCommand(fullName);
    return tracker.tracksReads;
  };
  t.false(tracks('get'));
  tracks('client|caching');
  tracker.hasCachingFlag = true;
  t.deepEqual(['get', 'get'].map(tracks), [true, false]);
  tracks('client|caching');
  tracker.hasCachingFlag = true;
  t.deepEqual(['multi', 'exec', 'get'].map(tracks), [true, true, false]);
});
