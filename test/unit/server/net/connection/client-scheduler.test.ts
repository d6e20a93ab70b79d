import test from 'ava';
import { ClientScheduler } from '../../../../../server/net/connection/client-scheduler.js';
import { CLIENT_SLICE_US, HEAVY_BUDGET_US, TICK_BUDGET_US } from '../../../../../server/net/connection/limits.js';
import { ManualTicks } from '../admission/manual-ticks.js';

/** Simulates serving one client for `tookUs`. Returns whether the client must then yield. */
function serve(scheduler: ClientScheduler, fromUs: number, tookUs: number): boolean {
  scheduler.begin(fromUs);
  scheduler.recordReply(fromUs + tookUs);
  const { shouldYield } = scheduler;
  scheduler.end();
  return shouldYield;
}

test("each client gets a time slice, and all slices count against the tick's budget", (t) => {
  const { timers, clock } = new ManualTicks();
  const scheduler = new ClientScheduler(timers, clock);
  t.false(serve(scheduler, 0, CLIENT_SLICE_US - 1));
  t.true(serve(scheduler, 10_000, CLIENT_SLICE_US));
  const shortUs = CLIENT_SLICE_US / 10;
  let served = 0;
  while (scheduler.begin(100_000) && served < 1000) {
    scheduler.end();
    serve(scheduler, 100_000, shortUs);
    served++;
  }
  t.is(served, Math.ceil((TICK_BUDGET_US - 2 * CLIENT_SLICE_US + 1) / shortUs));
  scheduler.endTick();
  t.true(scheduler.begin(200_000));
});

test('replies completed outside a slice use none of the budget', (t) => {
  const { timers, clock } = new ManualTicks();
  const scheduler = new ClientScheduler(timers, clock);
  serve(scheduler, 0, 10);
  scheduler.recordReply(TICK_BUDGET_US * 10);
  t.false(scheduler.shouldYield);
  t.true(scheduler.begin(TICK_BUDGET_US * 10));
});

test('deferred clients are served round-robin, starting with those skipped in the last tick', (t) => {
  const ticks = new ManualTicks();
  const scheduler = new ClientScheduler(ticks.timers, ticks.clock);
  const served: string[] = [];
  const client = (name: string, slices: number, tookUs: number) => {
    let left = slices;
    const deferred = {
      resumeScheduled: () => {
        served.push(name);
        scheduler.recordReply(tookUs);
        if (--left > 0) scheduler.defer(deferred);
      },
    };
    return deferred;
  };
  scheduler.defer(client('long', 3, TICK_BUDGET_US));
  scheduler.defer(client('short', 2, 1));
  ticks.tick();
  t.deepEqual(served, ['long'], 'the first client used the whole tick');
  ticks.tick();
  t.deepEqual(served, ['long', 'short', 'long']);
  ticks.runUntilIdle();
  t.deepEqual(served, ['long', 'short', 'long', 'short', 'long']);
});

test('light clients run before heavy ones, which still get part of every tick', (t) => {
  const ticks = new ManualTicks();
  const scheduler = new ClientScheduler(ticks.timers, ticks.clock);
  const served: string[] = [];
  const greedy = (name: string) => {
    const client = {
      resumeScheduled: () => {
        served.push(name);
        scheduler.recordReply(ticks.clock.monotonicUs() + CLIENT_SLICE_US);
        scheduler.defer(client);
      },
    };
    return client;
  };
  const names = ['a', 'b', 'c', 'd', 'e'];
  for (const name of names) scheduler.defer(greedy(name));
  ticks.tick();
  const taken = Math.ceil(HEAVY_BUDGET_US / CLIENT_SLICE_US);
  served.length = 0;
  scheduler.defer({ resumeScheduled: () => void served.push('little') });
  ticks.tick();
  t.is(served[0], 'little');
  t.is(served.length, 1 + taken, 'heavy clients stay within their budget');
  for (let tick = 0; tick < names.length; tick++) ticks.tick();
  for (const name of names) t.true(served.includes(name), `${name} is not starved`);
});
