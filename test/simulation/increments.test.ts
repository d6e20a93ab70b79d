/**
 * The node that is asked for an increment has missed what was written last, as
 * that node's messages to it are late, and nothing may be lost or counted twice for it.
 */
import test, { type ExecutionContext } from 'ava';
import type { Failure } from '../../cluster/failure.js';
import { siblingsOffset, siblingValue } from '../../cluster/versioning/encoded.js';
import { foldedObject } from '../../cluster/versioning/folded.js';
import { BUSY_MS } from './busy.js';
import type { Machine } from './machine.js';
import { DB } from './row-name.js';
import { Staged } from './staged.js';

const KEY = Buffer.from('0');
/** Shorter than the silence after which a node counts as gone. */
const LATE_US = 300_000;

/** The answer of an increment by one at this machine: the sum, or the code of its failure. */
async function increment(staged: Staged, { node }: Machine): Promise<string> {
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

async function set(staged: Staged, { node }: Machine, value: string): Promise<void> {
  let isDone = false;
  const written = { tombstone: false, expiryMs: 0, value: Buffer.from(value) };
  const session = node?.openSession();
  session?.put(session.addressOf(DB, KEY), undefined, written, undefined, (_s, failure) => {
    isDone = failure === undefined;
  });
  await staged.until('a SET', () => isDone);
}

async function read(staged: Staged, { node }: Machine): Promise<string> {
  let value: string | undefined;
  const session = node?.openSession();
  session?.get(session.addressOf(DB, KEY), undefined, (_s, _failure, object) => {
    const shown = object && foldedObject(object, 0);
    value = shown === undefined ? '' : siblingValue(shown, siblingsOffset(shown)).toString();
  });
  await staged.until('a GET', () => value !== undefined);
  return value ?? '';
}

/** Lets each node in turn miss a `SET`, and increments there. */
async function missing(t: ExecutionContext, value: string, answer: string, left: string): Promise<void> {
  const staged = await Staged.begin({ nodes: 3, keys: 1, sloppy: true, tampering: {}, reconcile: 'newest' });
  const { machines, network } = staged.cluster;
  for (const [place, behind] of machines.entries()) {
    const writer = machines[(place + 1) % machines.length] ?? behind;
    await set(staged, writer, '5');
    await staged.settle();
    t.is(await increment(staged, behind), '6');
    await staged.settle();
    t.is(await increment(staged, behind), '7');
    network.stall(writer.host, behind.host, LATE_US);
    await set(staged, writer, value);
    t.is(await increment(staged, behind), answer);
    await staged.settle();
    for (const machine of machines) t.is(await read(staged, machine), left);
  }
}

test.serial('an increment adds to a number that its node had missed, once', async (t) => {
  t.timeout(BUSY_MS);
  await missing(t, '100', '101', '101');
});

test.serial('an increment leaves a string alone that its node had missed', async (t) => {
  t.timeout(BUSY_MS);
  await missing(t, 'text', 'NotApplicable', 'text');
});
