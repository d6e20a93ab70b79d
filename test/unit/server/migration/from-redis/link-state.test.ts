import test from 'ava';
import type { FollowProgress } from '../../../../../server/migration/from-redis/following.js';
import { linkState } from '../../../../../server/migration/from-redis/link-state.js';

test('the link is down once the copying process has not reported for ten seconds', (t) => {
  const note: FollowProgress = { atMs: 50_000, links: [{ host: 'redis', port: 6379, state: 'following' }] };
  t.is(linkState(note, 55_000), 'following');
  t.is(linkState(note, 61_000), 'connecting');
  t.is(linkState({ ...note, links: [] }, 55_000), 'connecting');
});
