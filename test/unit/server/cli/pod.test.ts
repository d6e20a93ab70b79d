import test from 'ava';
import * as fc from 'fast-check';
import { cacheOptions } from '../../../../server/cli/pod/cache-size.js';
import { Denial } from '../../../../server/cli/pod/denial.js';
import type { PodStatus } from '../../../../server/cli/pod/stateful-set.js';
import { type Observation, StopGate } from '../../../../server/cli/pod/stop-gate.js';

const HOUR_MS = 3_600_000;
const UNSAFE = { reason: 'UNSAFE too few copies' };
const READY = { readySinceMs: -HOUR_MS, deletion: undefined };
const UNREADY = { ...READY, readySinceMs: undefined };
const deletedAt = (atMs: number) => ({ ...READY, deletion: { atMs, deadlineMs: atMs + HOUR_MS } });
const DELETED = deletedAt(0);

function seen(pods: readonly Omit<PodStatus, 'ordinal'>[], more: Partial<Observation> = {}): Observation {
  const workload = { replicas: 3, minReadyMs: 30_000, pods: pods.map((pod, ordinal) => ({ ...pod, ordinal })) };
  return { nowMs: 5000, workload, readiness: 'ready', canStop: 'accepted', ...more };
}

test('a deleted pod waits only while that can help', (t) => {
  const healthy = [DELETED, READY, READY];
  const degraded = [DELETED, UNREADY, READY];
  const cases = [
    ['a healthy cluster', seen(healthy), 'stop'],
    ['too few copies', seen(healthy, { canStop: UNSAFE }), 'wait'],
    ['no copy to spare', seen(healthy, { canStop: { reason: 'NOSPARE n=1' } }), 'stop'],
    ['an unready pod', seen(degraded), 'wait'],
    ['a missing pod', seen([DELETED, READY]), 'wait'],
    ['a pod that has just become ready', seen([DELETED, READY, { ...READY, readySinceMs: 0 }]), 'wait'],
    ['a scale-down', seen([...healthy, deletedAt(-1000)]), 'wait'],
    ['a failed liveness probe', seen([READY, UNREADY, READY], { canStop: 'silent' }), 'stop'],
    ['the deletion of all pods', seen([DELETED, DELETED, DELETED], { canStop: UNSAFE }), 'stop'],
    ['deletions that are far apart', seen([DELETED, DELETED, deletedAt(-HOUR_MS / 2)], { canStop: UNSAFE }), 'wait'],
    ['the deletion of all pods but a missing one', seen([DELETED, DELETED], { canStop: UNSAFE }), 'wait'],
    ['the pod that another awaits', seen([DELETED, READY, deletedAt(-1000)], { readiness: 'refilling' }), 'stop'],
    ['a brief loss of quorum', seen(degraded, { readiness: 'no quorum', canStop: UNSAFE }), 'wait'],
    ['a lasting one', seen(degraded, { readiness: 'no quorum', canStop: UNSAFE, nowMs: 30_000 }), 'stop'],
    ['a stalled node', seen(degraded, { readiness: undefined, canStop: 'silent', nowMs: 30_000 }), 'stop'],
    ['a refused login and an unready pod', seen(degraded, { canStop: 'denied' }), 'wait'],
    ['a refused login', seen(healthy, { canStop: 'denied' }), 'abort'],
    ['the end of the grace period', seen(degraded, { nowMs: HOUR_MS - 90_000 }), 'abort'],
    ['no API', seen([], { workload: undefined, canStop: UNSAFE }), 'wait'],
    ['no API for long', seen([], { workload: undefined, canStop: UNSAFE, nowMs: 300_000 }), 'abort'],
  ] as const;
  for (const [name, observation, action] of cases) t.is(new StopGate(0, 0).decide(observation).action, action, name);
});

test('a failure of the Kubernetes API does not release a waiting pod', (t) => {
  const gate = new StopGate(0, 0);
  gate.decide(seen([DELETED, UNREADY, READY]));
  t.is(gate.decide(seen([], { workload: undefined, nowMs: HOUR_MS / 2 })).action, 'wait');
});

test('only an uninterrupted minute of denials means an uninstall', (t) => {
  const denial = new Denial();
  t.false(denial.meansUninstall(true, 0));
  t.false(denial.meansUninstall(false, 30_000));
  t.false(denial.meansUninstall(true, 60_000));
  t.false(denial.meansUninstall(true, 119_000));
  t.true(denial.meansUninstall(true, 120_000));
});

test('of several deleted pods, exactly one may stop', async (t) => {
  const times = fc.array(fc.constantFrom(0, 1000, 2000), { minLength: 2, maxLength: 6 });
  const oneStops = fc.property(times, (deletedMs) => {
    const observation = seen([...deletedMs.map(deletedAt), READY]);
    return (
      deletedMs.filter((_, ordinal) => new StopGate(ordinal, 0).decide(observation).action === 'stop').length === 1
    );
  });
  await t.notThrowsAsync(fc.assert(oneStops));
});

test("a pod's memory sizes its cache, but never overrides maxmemory or starts eviction", (t) => {
  const defaults = { maxmemory: 0, maxmemoryPolicy: 'noeviction', storage: 'rocksdb' } as const;
  const memory = (mb: number) => ({ POD_MEMORY_BYTES: `${mb * 1024 ** 2}` });
  t.deepEqual(cacheOptions(defaults, memory(8192)), ['--maxmemory', '3946mb']);
  t.deepEqual(cacheOptions({ ...defaults, storage: 'memory' }, memory(8192)), ['--maxmemory', '1578mb']);
  t.deepEqual(cacheOptions(defaults, memory(256)), ['--maxmemory', '32mb']);
  t.deepEqual(cacheOptions(defaults, memory(0)), []);
  t.deepEqual(cacheOptions({ ...defaults, maxmemory: 1 }, memory(8192)), []);
  t.deepEqual(cacheOptions({ ...defaults, maxmemoryPolicy: 'allkeys-lru' }, memory(8192)), []);
  t.throws(() => cacheOptions(defaults, { POD_MEMORY_BYTES: '1Gi' }), { message: /not a number of bytes/ });
});

test('with expired tokens, pods stop one after the other once that is safe', (t) => {
  const gates = [new StopGate(0, 0), new StopGate(1, 0)];
  const blind = { workload: undefined, isTokenExpired: true };
  const actions = (observation: Observation) => gates.map((gate) => gate.decide(observation).action);
  t.deepEqual(actions(seen([DELETED, deletedAt(1000), UNREADY])), ['wait', 'wait']);
  t.deepEqual(actions(seen([], { ...blind, nowMs: 600_000, canStop: UNSAFE })), ['wait', 'wait']);
  t.deepEqual(actions(seen([], { ...blind, nowMs: 629_000 })), ['wait', 'wait']);
  t.deepEqual(actions(seen([], { ...blind, nowMs: 630_000 })), ['stop', 'wait']);
  t.deepEqual(actions(seen([], { ...blind, nowMs: 720_000 })), ['stop', 'stop']);
});
