import test from 'ava';
import { PROBATION_MS, STABLE_MS } from '../../../../cluster/wire/limits.js';
import { Reachability } from '../../../../cluster/wire/reachability.js';

/** Drives a `Reachability` with a manual clock. */
class Timeline {
  nowMs = 0;
  readonly reachability = new Reachability({
    nowMs: () => 1_700_000_000_000 + this.nowMs,
    monotonicUs: () => this.nowMs * 1000,
  });
  /** One `<ms> <state>` line per state change. */
  readonly lines: string[] = [];

  at(nowMs: number, event: 'stands' | 'restarted' | 'lost' | 'heard'): this {
    this.nowMs = nowMs;
    const { reachability } = this;
    const changed =
      event === 'stands' || event === 'restarted'
        ? reachability.linkEstablished(event === 'restarted')
        : event === 'lost'
          ? reachability.linkLost('reset')
          : reachability.tryEndProbation(nowMs * 1000);
    if (changed) this.lines.push(`${nowMs} ${reachability.reachable ? 'reachable' : 'away'}`);
    return this;
  }
}

test('the first link marks a peer up immediately, and its loss marks it down', (t) => {
  const { lines, reachability } = new Timeline().at(10, 'stands').at(20, 'lost');
  t.deepEqual(lines, ['10 reachable', '20 away']);
  t.is(reachability.changes, 2);
  t.is(reachability.sinceMs, 1_700_000_000_020);
  t.is(reachability.reason, 'reset');
});

test('a peer that was never reached is marked down once, however often it is dialled', (t) => {
  const { lines } = new Timeline().at(10, 'lost').at(20, 'lost').at(30, 'lost').at(40, 'stands');
  t.deepEqual(lines, ['10 away', '40 reachable']);
});

test('a reconnect after a stable link skips probation', (t) => {
  const { lines } = new Timeline()
    .at(0, 'stands')
    .at(STABLE_MS, 'lost')
    .at(STABLE_MS + 5, 'stands');
  t.deepEqual(lines, ['0 reachable', `${STABLE_MS} away`, `${STABLE_MS + 5} reachable`]);
});

test('a flapping link stays down until it passes probation', (t) => {
  const timeline = new Timeline().at(0, 'stands').at(100, 'lost');
  let nowMs = 100;
  for (let flap = 0; flap < 50; flap++) {
    timeline
      .at(nowMs + 50, 'stands')
      .at(nowMs + 49 + PROBATION_MS, 'heard')
      .at(nowMs + 49 + PROBATION_MS, 'lost');
    nowMs += 49 + PROBATION_MS;
  }
  t.deepEqual(timeline.lines, ['0 reachable', '100 away']);
  timeline.at(nowMs, 'stands').at(nowMs + PROBATION_MS, 'heard');
  t.deepEqual(timeline.lines, ['0 reachable', '100 away', `${nowMs + PROBATION_MS} reachable`]);
  t.is(timeline.reachability.changes, 3);
});

test('a restarted peer skips probation, however short its last link was', (t) => {
  const { lines } = new Timeline().at(0, 'stands').at(100, 'lost').at(900, 'restarted').at(950, 'lost');
  t.deepEqual(lines, ['0 reachable', '100 away', '900 reachable', '950 away']);
});

test('a link that receives nothing does not pass probation', (t) => {
  const timeline = new Timeline().at(0, 'stands').at(100, 'lost').at(200, 'stands');
  const { reachability } = timeline;
  timeline.nowMs = PROBATION_MS * 10;
  t.false(reachability.tryEndProbation(200_000));
  t.false(reachability.reachable);
});
