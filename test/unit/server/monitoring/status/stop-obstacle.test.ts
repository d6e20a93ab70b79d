import test from 'ava';
import { obstacleOfEarlierRelease } from '../../../../../server/monitoring/status/stop-obstacle.js';
import { idOf, memberLine, responseFrom } from './fixtures.js';

function codeOf(ofThird: readonly string[] | undefined, ofFirst: readonly string[] = []) {
  const view = responseFrom(1, [...[1, 2, 3].map((k) => memberLine(k)), ...ofFirst]);
  const responses = new Map([[idOf(1), view]]).set(idOf(2), responseFrom(2));
  if (ofThird !== undefined) responses.set(idOf(3), responseFrom(3, ofThird));
  return obstacleOfEarlierRelease({ view, responses })?.code;
}

test('a node of an earlier release can stop only if all copies are complete and one is spare', (t) => {
  t.is(codeOf([]), undefined);
  t.is(codeOf(undefined), 'UNSAFE');
  t.is(codeOf([], [memberLine(3, { reachable: false })]), 'UNSAFE');
  for (const line of ['partitions_to_receive:1', 'catching_up:1', 'hints_pending:1', 'readiness:draining']) {
    t.is(codeOf([line]), 'UNSAFE', line);
  }
  t.is(codeOf([], ['keyspace_a:n=3,r=1,w=3']), 'NOSPARE');
  t.is(codeOf([], ['keyspace_a:n=2,r=1,w=1,strict=yes']), 'NOSPARE');
});
