/**
 * Tests increments at a node that has missed the latest write because of a delayed link. Nothing may be lost or counted
 * twice.
 */
import test, { type ExecutionContext } from 'ava';
import type { Failure } from '../../../cluster/failure.js';
import { siblingsOffset, siblingValue } from '../../../cluster/versioning/encoded.js';
import { foldedObject } from '../../../cluster/versioning/folded.js';
import { ScriptedCluster } from '../fixtures/scripted-cluster.js';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import type { Machine } from '../world/machine.js';
import { DB } from '../world/row-name.js';

const KEY = Buffer.from('0');
/** Shorter than the failure detection timeout. */
const LATE_US = 300_000;

/** Increments by one at this machine. Returns the new value or the failure code. */
async function increment(staged: ScriptedCluster, { node }: Machine): Promise<string> {
  let answer: string | undefined;
  const change = { kind: 'increment', by: { units: 1n, scale: 0 }, isFloat: false } as const;
  const ended = (_s: undefined, failure: Failure | undefined, _applied: boolean, value: Buffer | undefined): void => {
    answer = failure?.code ?? String(value);
  };
  const session = node?.openSession();
  session?.modify(session.addressOf(DB, KEY), change, undefined, ended);
  await staged.until('an increment', () => answer !== undefined);
  return answer ?? '';
}

async function set(staged: ScriptedCluster, { node }: Machine, value: string): Promise<void> {
  let isDone = false;
  const written = { tombstone: false, expiryMs: 0, value: Buffer.from(value) };
  const session = node?.openSession();
  session?.put(session.addressOf(DB, KEY), undefined, written, undefined, (_s, failure) => {
    isDone = failure === undefined;
  });
  await staged.until('a SET', () => isDone);
}

async function read(staged: ScriptedCluster, { node }: Machine): Promise<string> {
  let value: string | undefined;
  const session = node?.openSession();
  session?.get(session.addressOf(DB, KEY), undefined, (_s, _failure, object) => {
    const shown = object && foldedObject(object, 0);
    value = shown === undefined ? '' : siblingValue(shown, siblingsOffset(shown)).toString();
  });
  await staged.until('a GET', () => value !== undefined);
  return value ?? '';
}

/** Makes each node in turn miss a `SET`, then increments at that node. */
async function incrementAfterMissedSet(
  t: ExecutionContext,
  value: string,
  answer: string,
  finalValue: string,
): Promise<void> {
  const staged = await ScriptedCluster.begin({ nodes: 3, keys: 1, sloppy: true, tampering: {}, reconcile: 'newest' });
  const { machines, network } = staged.cluster;
  for (const [index, lagging] of machines.entries()) {
    const writer = machines[(index + 1) % machines.length] ?? lagging;
    await set(staged, writer, '5');
    await staged.settle();
    t.is(await increment(staged, lagging), '6');
    await staged.settle();
    t.is(await increment(staged, lagging), '7');
    network.stall(writer.host, lagging.host, LATE_US);
    await set(staged, writer, value);
    t.is(await increment(staged, lagging), answer);
    await staged.settle();
    for (const machine of machines) t.is(await read(staged, machine), finalValue);
  }
}

test.serial('an increment is applied exactly once to a number that its node had missed', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  await incrementAfterMissedSet(t, '100', '101', '101');
});

test.serial('an increment fails and preserves a non-numeric string that its node had missed', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  await incrementAfterMissedSet(t, 'text', 'NotApplicable', 'text');
});
