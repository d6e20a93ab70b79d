import test from 'ava';
import type { LargeRead } from '../../../../cluster/executor/keys.js';
import { commandsOf, encodeReplies } from '../../../../cluster/routing/command-list.js';
import { decodeRequest, encodeReply } from '../../../../cluster/routing/forward-message.js';
import { REQUESTS_IN_FLIGHT_MAX } from '../../../../cluster/routing/limits.js';
import { THRESHOLDS } from '../../../../cluster/thresholds.js';
import { addressAt } from '../../address-at.js';
import { partitionOfSlot, ScriptedNode, SLOT_OF_PEER } from '../../scripted-node.js';
import { PARTITIONS } from '../storage/replica/opened-replica.js';

const SHARED: LargeRead = { isContinuation: false, isShared: true };

/** A node whose clients each send one command, for keys that peer 0 leads. */
async function open() {
  const scripted = await ScriptedNode.open();
  const leader = scripted.peer(0);
  const received: string[] = [];
  let clients = 0;
  const send = (key: string, words: readonly string[], read?: LargeRead): void => {
    for (const word of words) {
      const client = clients++;
      const address = addressAt(partitionOfSlot(SLOT_OF_PEER), 0, key);
      const done = (_failure: unknown, answer: Buffer | undefined): void => void received.push(`${client}: ${answer}`);
      scripted.openClient().session.command(address, Buffer.from(word), done, read);
    }
  };
  const requests = (): string[] =>
    leader.forwards.map(({ body }) => {
      const request = decodeRequest(body, PARTITIONS);
      return `${request.address.key}: ${request.kind === 'modify' ? commandsOf(request.change)?.join(' ') : ''}`;
    });
  const answer = (requestIndex: number, ...answers: readonly string[]): void => {
    const bytes = encodeReplies(
      1,
      answers.map((each) => Buffer.from(each)),
    );
    leader.forwards[requestIndex].reply(
      encodeReply({ failure: undefined, applied: false, content: { kind: 'replies', bytes }, object: undefined }),
    );
  };
  return { leader, received, send, requests, answer, endTick: () => scripted.advance(0) };
}

test('the commands for a key in one tick form one ordered request, and all keys share one frame', async (t) => {
  const { leader, received, send, requests, answer, endTick } = await open();
  send('k', ['1', '2']);
  send('other', ['x']);
  send('k', ['3']);
  t.deepEqual(requests(), []);
  await endTick();
  t.deepEqual(requests(), ['k: 1 2 3', 'other: x']);
  t.deepEqual(leader.order, ['forward']);
  answer(0, 'one', 'two', 'three');
  t.deepEqual(received, ['0: one', '1: two', '3: three']);
});

test('at the in-flight limit, new commands queue and are then sent together', async (t) => {
  const { send, requests, answer, endTick } = await open();
  const first = Array.from({ length: REQUESTS_IN_FLIGHT_MAX }, (_, at) => `first${at}`);
  for (const word of [...first, '1', '2', '3']) {
    send('k', [word]);
    await endTick();
  }
  t.is(requests().length, first.length);
  answer(0, 'done');
  await endTick();
  t.deepEqual(requests().slice(first.length), ['k: 1 2 3']);
});

test('commands beyond the per-request limit go into a second request', async (t) => {
  const { send, requests, endTick } = await open();
  const fullBatch = Array.from({ length: THRESHOLDS.commandsPerRequestMax }, () => 'x');
  send('k', [...fullBatch, 'last']);
  await endTick();
  t.deepEqual(requests(), [`k: ${fullBatch.join(' ')}`, 'k: last']);
});

test('identical reads share a reply, unless the request was already sent', async (t) => {
  const { received, send, requests, answer, endTick } = await open();
  send('k', ['range', 'other', 'range'], SHARED);
  await endTick();
  send('k', ['range'], SHARED);
  await endTick();
  t.deepEqual(requests(), ['k: range', 'k: other', 'k: range']);
  for (const requestIndex of [0, 1, 2]) answer(requestIndex, `answer ${requestIndex}`);
  t.deepEqual(received, ['0: answer 0', '2: answer 0', '1: answer 1', '3: answer 2']);
});

test('a command is never merged with a read of another key, even with ambiguous key names', async (t) => {
  const { send, requests, endTick } = await open();
  send('k', ['range'], SHARED);
  send('k range', ['push']);
  send('k range', ['all'], SHARED);
  send('k', ['range all'], SHARED);
  await endTick();
  t.deepEqual(requests(), ['k: range', 'k range: push', 'k range: all', 'k: range all']);
});
