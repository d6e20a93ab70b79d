import test from 'ava';
import { ClientScheduler } from '../../../../../server/net/connection/client-scheduler.js';
import { CLIENT_SLICE_US, HEAVY_BUDGET_US, TICK_BUDGET_US } from '../../../../../server/net/connection/limits.js';
import { SteppedTurns } from '../admission/stepped-turns.js';

/** Serves one client whose requests take so long; says whether it should wait then. */
function serve(share: ClientScheduler, fromUs: number, tookUs: number): boolean {
  share.begin(fromUs);
  share.recordReply(fromUs + tookUs);
  const { shouldYield } = share;
  share.end();
  return shouldYield;
}

test('a client has its stretch of a turn, and what all have had is counted', (t) => {
  const { timers, clock } = new SteppedTurns();
  const share = new ClientScheduler(timers, clock);
  t.false(serve(share, 0, CLIENT_SLICE_US - 1));
  t.true(serve(share, 10_000, CLIENT_SLICE_US));
  const shortUs = CLIENT_SLICE_US / 10;
  let served = 0;
  while (share.begin(100_000) && served < 1000) {
    share.end();
    serve(share, 100_000, shortUs);
    served++;
  }
  t.is(served, Math.ceil((TICK_BUDGET_US - 2 * CLIENT_SLICE_US + 1) / shortUs));
  share.endTick();
  t.true(share.begin(200_000));
});

test('what is answered while no requests are run took nobody else time', (t) => {
  const { timers, clock } = new SteppedTurns();
  const share = new ClientScheduler(timers, clock);
  serve(share, 0, 10);
  share.recordReply(TICK_BUDGET_US * 10);
  t.false(share.shouldYield);
  t.true(share.begin(TICK_BUDGET_US * 10));
});

test('clients that have more to do take turns, and who was not served goes first', (t) => {
  const turns = new SteppedTurns();
  const share = new ClientScheduler(turns.timers, turns.clock);
  const served: string[] = [];
  const guest = (name: string, stretches: number, tookUs: number) => {
    let left = stretches;
    const guestOf = {
      goOnInTurn: () => {
        served.push(name);
        share.recordReply(tookUs);
        if (--left > 0) share.defer(guestOf);
      },
    };
    return guestOf;
  };
  share.defer(guest('long', 3, TICK_BUDGET_US));
  share.defer(guest('short', 2, 1));
  turns.turn();
  t.deepEqual(served, ['long'], 'the first has taken the whole turn');
  turns.turn();
  t.deepEqual(served, ['long', 'short', 'long']);
  turns.untilCalm();
  t.deepEqual(served, ['long', 'short', 'long', 'short', 'long']);
});

test('who asks for little goes before those who had their stretch and have more, and these have a part of each turn', (t) => {
  const turns = new SteppedTurns();
  const share = new ClientScheduler(turns.timers, turns.clock);
  const served: string[] = [];
  const greedy = (name: string) => {
    const guest = {
      goOnInTurn: () => {
        served.push(name);
        share.recordReply(turns.clock.monotonicUs() + CLIENT_SLICE_US);
        share.defer(guest);
      },
    };
    return guest;
  };
  const names = ['a', 'b', 'c', 'd', 'e'];
  for (const name of names) share.defer(greedy(name));
  turns.turn();
  const taken = Math.ceil(HEAVY_BUDGET_US / CLIENT_SLICE_US);
  served.length = 0;
  share.defer({ goOnInTurn: () => void served.push('little') });
  turns.turn();
  t.is(served[0], 'little');
  t.is(served.length, 1 + taken, 'the others have no more than their part');
  for (let turn = 0; turn < names.length; turn++) turns.turn();
  for (const name of names) t.true(served.includes(name), `${name} has its turns`);
});
