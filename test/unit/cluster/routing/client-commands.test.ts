import test from 'ava';
import type { LargeRead } from '../../../../cluster/executor/keys.js';
import type { Failure } from '../../../../cluster/failure.js';
import { commandsOf, encodeReplies } from '../../../../cluster/routing/command-list.js';
import { DeferredReplies } from '../../../../cluster/routing/deferred-replies.js';
import { decodeRequest, encodeReply } from '../../../../cluster/routing/forward-message.js';
import { LEADER_CHECK_MS } from '../../../../cluster/routing/limits.js';
import { POLL_MS } from '../../../../cluster/services/tracking/limits.js';
import { addressAt } from '../../address-at.js';
import { partitionOfSlot, RUN_AGAIN_MS, ScriptedNode, SLOT_OF_OTHERS } from '../../scripted-node.js';
import { PARTITIONS } from '../storage/replica/opened-replica.js';

const READ: LargeRead = { isContinuation: false, isShared: false };
const UNKNOWN: Failure = { code: 'OutcomeUnknown', reason: 'it went away' };

function replyWith(...answers: readonly string[]): Buffer {
  const previous = encodeReplies(
    1,
    answers.map((answer) => Buffer.from(answer)),
  );
  return encodeReply({ failure: undefined, applied: false, previous, object: undefined });
}

function failing(failure: Failure): Buffer {
  return encodeReply({ failure, applied: false, previous: undefined, object: undefined });
}

/** A client whose first command is under way to peer 2, while `waiting` wait behind it. */
async function open(waiting: readonly string[]) {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const { session } = scripted.openClient();
  const address = addressAt(partitionOfSlot(SLOT_OF_OTHERS), 0, 'k');
  const heard: string[] = [];
  for (const word of ['first', ...waiting]) {
    const read = word.startsWith('read') ? READ : undefined;
    session.command(
      address,
      Buffer.from(word),
      (failure, answer) => void heard.push(`${word}: ${failure?.code ?? answer}`),
      read,
    );
  }
  /** What a peer was sent last. */
  const lastOf = (peer: number) => {
    const sent = scripted.peer(peer).forwards.at(-1);
    const request = decodeRequest(sent?.body ?? Buffer.alloc(0), PARTITIONS);
    const words = request.kind === 'modify' ? commandsOf(request.change)?.map(String) : undefined;
    return { sent, words, again: request.kind === 'modify' && request.isRetry };
  };
  await scripted.advance(0);
  lastOf(2).sent?.reply(replyWith('done'));
  await scripted.advance(0);
  heard.length = 0;
  return { scripted, heard, lastOf };
}

test('commands that only read run at the next lead at once when theirs goes away', async (t) => {
  const { scripted, heard, lastOf } = await open(['read a', 'read b']);
  scripted.peer(2).up = false;
  lastOf(2).sent?.fail('unreachable');
  await scripted.advance(0);
  t.like(lastOf(1), { words: ['read a', 'read b'], again: false });
  lastOf(1).sent?.reply(replyWith('1', '2'));
  t.deepEqual(heard, ['read a: 1', 'read b: 2']);
});

test('a command that only reads does not share the fate of writes that it was sent with', async (t) => {
  for (const failure of [UNKNOWN, { code: 'WriteQuorumNotMet', answered: 1, needed: 2, attempted: true } as const]) {
    const { scripted, heard, lastOf } = await open(['write a', 'read b', 'write c']);
    t.deepEqual(lastOf(2).words, ['write a', 'read b', 'write c']);
    lastOf(2).sent?.reply(failing(failure));
    t.deepEqual(heard, [`write a: ${failure.code}`, `write c: ${failure.code}`]);
    await scripted.advance(POLL_MS);
    t.like(lastOf(2), { words: ['read b'], again: false });
    lastOf(2).sent?.reply(replyWith('2'));
    t.is(heard.at(-1), 'read b: 2');
  }
});

test('a command that only reads says that too few replicas answer if all nodes go away with it', async (t) => {
  const { scripted, heard, lastOf } = await open(['read a']);
  for (const peer of [2, 1, 0]) {
    scripted.peer(peer).up = false;
    lastOf(peer).sent?.fail('timeout');
    await scripted.advance(RUN_AGAIN_MS);
  }
  t.deepEqual(heard, ['read a: ReadQuorumNotMet']);
});

test('a command is sent again if its slow reply says that only the leader lacks a quorum', async (t) => {
  const { scripted, heard, lastOf } = await open(['write a']);
  const leader = scripted.peer(2);
  new DeferredReplies(scripted.node.world.timers, leader.id).defer((reply) =>
    lastOf(2).sent?.reply(encodeReply(reply)),
  );
  await scripted.advance(0);
  leader.queries.at(-1)?.reply(failing({ code: 'ReadQuorumNotMet', answered: 1, needed: 2 }));
  await scripted.advance(0);
  t.deepEqual(heard, []);
  await scripted.advance(LEADER_CHECK_MS);
  t.is(leader.forwards.length, 3);
  lastOf(2).sent?.reply(replyWith('1'));
  t.deepEqual(heard, ['write a: 1']);
});
