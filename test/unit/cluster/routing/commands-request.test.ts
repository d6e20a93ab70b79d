import test from 'ava';
import type { LargeRead } from '../../../../cluster/executor/keys.js';
import { commandsOf, encodeReplies } from '../../../../cluster/routing/command-list.js';
import { decodeRequest, encodeReply } from '../../../../cluster/routing/forward-message.js';
import { COMMANDS_PER_REQUEST_MAX, REQUESTS_IN_FLIGHT_MAX } from '../../../../cluster/routing/limits.js';
import { addressAt } from '../../address-at.js';
import { partitionOfSlot, ScriptedNode, SLOT_OF_PEER } from '../../scripted-node.js';
import { PARTITIONS } from '../storage/replica/opened-replica.js';

const SHARED: LargeRead = { isContinuation: false, isShared: true };

/** A node whose clients each send one command, for keys that peer 0 leads. */
async function open() {
  const scripted = await ScriptedNode.open();
  const lead = scripted.peer(0);
  const heard: string[] = [];
  let clients = 0;
  const ask = (key: string, words: readonly string[], read?: LargeRead): void => {
    for (const word of words) {
      const client = clients++;
      const address = addressAt(partitionOfSlot(SLOT_OF_PEER), 0, key);
      const done = (_failure: unknown, answer: Buffer | undefined): void => void heard.push(`${client}: ${answer}`);
      scripted.openClient().session.command(address, Buffer.from(word), done, read);
    }
  };
  const errands = (): string[] =>
    lead.forwards.map(({ body }) => {
      const request = decodeRequest(body, PARTITIONS);
      return `${request.address.key}: ${request.kind === 'modify' ? commandsOf(request.change)?.join(' ') : ''}`;
    });
  const answer = (errand: number, ...answers: readonly string[]): void => {
    const previous = encodeReplies(
      1,
      answers.map((each) => Buffer.from(each)),
    );
    lead.forwards[errand].reply(encodeReply({ failure: undefined, applied: false, previous, object: undefined }));
  };
  return { lead, heard, ask, errands, answer, endTurn: () => scripted.advance(0) };
}

test('what is asked of one key in one turn is one errand, in its order, and all keys are one frame', async (t) => {
  const { lead, heard, ask, errands, answer, endTurn } = await open();
  ask('k', ['1', '2']);
  ask('other', ['x']);
  ask('k', ['3']);
  t.deepEqual(errands(), []);
  await endTurn();
  t.deepEqual(errands(), ['k: 1 2 3', 'other: x']);
  t.deepEqual(lead.order, ['forward']);
  answer(0, 'one', 'two', 'three');
  t.deepEqual(heard, ['0: one', '1: two', '3: three']);
});

test('while enough are under way, what comes waits, and then goes together', async (t) => {
  const { ask, errands, answer, endTurn } = await open();
  const first = Array.from({ length: REQUESTS_IN_FLIGHT_MAX }, (_, at) => `first${at}`);
  for (const word of [...first, '1', '2', '3']) {
    ask('k', [word]);
    await endTurn();
  }
  t.is(errands().length, first.length);
  answer(0, 'done');
  await endTurn();
  t.deepEqual(errands().slice(first.length), ['k: 1 2 3']);
});

test('more than have their turn together go one errand after the other', async (t) => {
  const { ask, errands, endTurn } = await open();
  const most = Array.from({ length: COMMANDS_PER_REQUEST_MAX }, () => 'x');
  ask('k', [...most, 'last']);
  await endTurn();
  t.deepEqual(errands(), [`k: ${most.join(' ')}`, 'k: last']);
});

test('reads in the same words share an answer, unless it was asked for before', async (t) => {
  const { heard, ask, errands, answer, endTurn } = await open();
  ask('k', ['range', 'other', 'range'], SHARED);
  await endTurn();
  ask('k', ['range'], SHARED);
  await endTurn();
  t.deepEqual(errands(), ['k: range', 'k: other', 'k: range']);
  for (const errand of [0, 1, 2]) answer(errand, `answer ${errand}`);
  t.deepEqual(heard, ['0: answer 0', '2: answer 0', '1: answer 1', '3: answer 2']);
});

test('a command never joins a read of another key, whatever the keys are called', async (t) => {
  const { ask, errands, endTurn } = await open();
  ask('k', ['range'], SHARED);
  ask('k range', ['push']);
  ask('k range', ['all'], SHARED);
  ask('k', ['range all'], SHARED);
  await endTurn();
  t.deepEqual(errands(), ['k: range', 'k range: push', 'k range: all', 'k: range all']);
});
