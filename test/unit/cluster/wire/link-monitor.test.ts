/** Tests which links the monitor checks, and how often. */
import test from 'ava';
import { idleCheckPeriodMs, TICK_MAX_MS } from '../../../../cluster/wire/limits.js';
import { LinkMonitor, type MonitoredLink } from '../../../../cluster/wire/link-monitor.js';
import { FakeWorld } from './fake-world.js';

const REQUEST_TIMEOUT_MS = 1_000;

class FakeLink implements MonitoredLink {
  active = false;
  checks = 0;
  isDueSoon = false;

  check(): boolean {
    this.checks++;
    return this.isDueSoon;
  }
}

function monitorLinks(count: number): { world: FakeWorld; monitor: LinkMonitor; links: FakeLink[] } {
  const world = new FakeWorld();
  const monitor = new LinkMonitor(world.node(), REQUEST_TIMEOUT_MS);
  const links = Array.from({ length: count }, () => new FakeLink());
  for (const link of links) monitor.add(link);
  return { world, monitor, links };
}

test('a few idle links are all checked on every tick', (t) => {
  for (const count of [1, 3, 9]) {
    const { world, links } = monitorLinks(count);
    world.advance(10 * TICK_MAX_MS);
    t.deepEqual(new Set(links.map(({ checks }) => checks)), new Set([10]));
  }
});

test('many idle links are checked round-robin, each in time and at a bounded total rate', (t) => {
  for (const count of [20, 50, 99, 199]) {
    const { world, links } = monitorLinks(count);
    const periodMs = idleCheckPeriodMs(count) + 500;
    for (let round = 1; round <= 5; round++) {
      world.advance(periodMs);
      t.true(links.every(({ checks }) => checks >= round));
    }
    const perSecond = links.reduce((sum, { checks }) => sum + checks, 0) / ((5 * periodMs) / 1000);
    // With few links the rate may be higher, because a check sends a PING only after 500 ms of silence.
    if (count >= 50) t.true(perSecond <= 26, `${count} links: ${perSecond}`);
  }
});

test('an active link is checked on every tick until it has no pending deadline', (t) => {
  const { world, monitor, links } = monitorLinks(99);
  const [link] = links;
  if (link === undefined) throw new Error('there is no link');
  world.advance(idleCheckPeriodMs(99));
  link.checks = 0;
  link.isDueSoon = true;
  monitor.activate(link);
  monitor.activate(link);
  world.advance(10 * TICK_MAX_MS);
  t.is(link.checks, 10);
  link.isDueSoon = false;
  world.advance(TICK_MAX_MS);
  t.is(link.checks, 11);
  world.advance(TICK_MAX_MS);
  t.is(link.checks, 11);
});

test('after a stall, no link is checked until pending input has been read', (t) => {
  const { world, monitor, links } = monitorLinks(3);
  for (const link of links) {
    link.isDueSoon = true;
    monitor.activate(link);
  }
  world.freeze(5_000);
  world.advance(0);
  t.true(links.every(({ checks }) => checks === 0));
  world.advance(TICK_MAX_MS);
  t.true(links.every(({ checks }) => checks > 0));
});

test('removed links are not checked', (t) => {
  const { world, monitor, links } = monitorLinks(3);
  for (const link of links) monitor.remove(link);
  world.advance(1_000);
  t.true(links.every(({ checks }) => checks === 0));
});
