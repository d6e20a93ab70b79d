import test from 'ava';
import type { LargeRead } from '../../../../cluster/executor/keys.js';
import type { Failure } from '../../../../cluster/failure.js';
import { commandsOf, encodeReplies } from '../../../../cluster/routing/command-list.js';
import { DeferredReplies } from '../../../../cluster/routing/deferred-replies.js';
import { decodeRequest, encodeReply } from '../../../../cluster/routing/forward-message.js';
import { LEADER_CHECK_MS } from '../../../../cluster/routing/limits.js';
import { POLL_MS } from '../../../../cluster/services/tracking/limits.js';
import { addressAt } from '../../address-at.js';
import { partitionOfSlot, RETRY_AFTER_MS, ScriptedNode, SLOT_OF_OTHERS } from '../../scripted-node.js';
import { PARTITIONS } from '../storage/replica/opened-replica.js';

const READ: LargeRead = { isContinuation: false, isShared: false };
const UNKNOWN: Failure = { code: 'OutcomeUnknown', reason: 'it went away' };

function replyWith(...replies: readonly string[]): Buffer {
  const bytes = encodeReplies(
    1,
    replies.map((reply) => Buffer.from(reply)),
  );
  return encodeReply({ failure: undefined, applied: false, content: { kind: 'replies', bytes }, object: undefined });
}

function failing(failure: Failure): Buffer {
  return encodeReply({ failure, applied: false, content: undefined, object: undefined });
}

/**
 * Queues the `waiting` commands behind a client's first command, then completes that one so that they go to peer 2
 * together.
 */
async function open(waiting: readonly string[]) {
  const scripted = await ScriptedNode.open({ nodes: 4 });
  const { session } = scripted.openClient();
  const address = addressAt(partitionOfSlot(SLOT_OF_OTHERS), 0, 'k');
  const received: string[] = [];
  for (const word of ['first', ...waiting]) {
    const read = word.startsWith('read') ? READ : undefined;
    session.command(
      address,
      Buffer.from(word),
      (failure, reply) => void received.push(`${word}: ${failure?.code ?? reply}`),
      read,
    );
  }
  /** The last request sent to a peer. */
  const lastOf = (peer: number) => {
    const sent = scripted.peer(peer).forwards.at(-1);
    const request = decodeRequest(sent?.body ?? Buffer.alloc(0), PARTITIONS);
    const words = request.kind === 'modify' ? commandsOf(request.change)?.map(String) : undefined;
    return { sent, words, isRetry: request.kind === 'modify' && request.isRetry };
  };
  await scripted.advance(0);
  lastOf(2).sent?.reply(replyWith('done'));
  await scripted.advance(0);
  received.length = 0;
  return { scripted, heard: received, lastOf };
}

test('read-only commands are retried immediately on the next leader when the leader goes down', async (t) => {
  const { scripted, heard: received, lastOf } = await open(['read a', 'read b']);
  scripted.peer(2).up = false;
  lastOf(2).sent?.fail('unreachable');
  await scripted.advance(0);
  t.like(lastOf(1), { words: ['read a', 'read b'], isRetry: false });
  lastOf(1).sent?.reply(replyWith('1', '2'));
  t.deepEqual(received, ['read a: 1', 'read b: 2']);
});

test('a read-only command is retried when the writes batched with it fail', async (t) => {
  for (const failure of [UNKNOWN, { code: 'WriteQuorumNotMet', answered: 1, needed: 2, attempted: true } as const]) {
    const { scripted, heard: received, lastOf } = await open(['write a', 'read b', 'write c']);
    t.deepEqual(lastOf(2).words, ['write a', 'read b', 'write c']);
    lastOf(2).sent?.reply(failing(failure));
    await scripted.loseReceipts();
    t.deepEqual(received, [`write a: ${failure.code}`, `write c: ${failure.code}`]);
    await scripted.advance(POLL_MS);
    t.like(lastOf(2), { words: ['read b'], isRetry: false });
    lastOf(2).sent?.reply(replyWith('2'));
    t.is(received.at(-1), 'read b: 2');
  }
});

test('a read-only command fails with ReadQuorumNotMet if every node it is sent to goes down', async (t) => {
  const { scripted, heard: received, lastOf } = await open(['read a']);
  for (const peer of [2, 1, 0]) {
    scripted.peer(peer).up = false;
    lastOf(peer).sent?.fail('timeout');
    await scripted.advance(RETRY_AFTER_MS);
  }
  t.deepEqual(received, ['read a: ReadQuorumNotMet']);
});

test('a command is sent again if its slow reply says that only the leader lacks a quorum', async (t) => {
  const { scripted, heard: received, lastOf } = await open(['write a']);
  const leader = scripted.peer(2);
  new DeferredReplies(scripted.node.world.timers, leader.id).defer((reply) =>
    lastOf(2).sent?.reply(encodeReply(reply)),
  );
  await scripted.advance(0);
  leader.queries.at(-1)?.reply(failing({ code: 'ReadQuorumNotMet', answered: 1, needed: 2 }));
  await scripted.advance(0);
  t.deepEqual(received, []);
  await scripted.advance(LEADER_CHECK_MS);
  t.is(leader.forwards.length, 3);
  lastOf(2).sent?.reply(replyWith('1'));
  t.deepEqual(received, ['write a: 1']);
});
