/** `WAIT` and `WAITAOF`: how many replicas hold the latest writes of this connection, and on how many disks these are. */
import type { Block } from '../../net/client-state.js';
import { parseInt64 } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, refuse } from '../command.js';
import { NOT_AN_INTEGER, UNBLOCKED } from '../command-error.js';
import { refusesFailure } from '../errors.js';

const wait: Handler = (call) => {
  const { server, slot, args } = call;
  const replicas = parseInt64(args[1]);
  if (replicas === undefined) return refuse(server, slot, NOT_AN_INTEGER);
  // One more is the node that coordinates.
  waitForCopies(call, args[2], Number(replicas) + 1, false, (held) => slot.out.integer(Math.max(0, held - 1)));
};

const waitaof: Handler = (call) => {
  const { server, slot, args } = call;
  const local = parseInt64(args[1]);
  if (local === undefined) return refuse(server, slot, NOT_AN_INTEGER);
  if (local < 0n || local > 1n) {
    return refuse(server, slot, 'ERR value is out of range, value must between 0 and 1');
  }
  const replicas = parseInt64(args[2]);
  if (replicas === undefined || replicas < 0n) {
    return refuse(server, slot, 'ERR value is out of range, must be positive');
  }
  // No copy is the master's: any of them is the local one, and the others are replicas.
  const copies = replicas === 0n ? Number(local) : Number(replicas) + 1;
  waitForCopies(call, args[3], copies, true, (held) => {
    slot.out.array(2);
    slot.out.integer(Math.min(1, held));
    slot.out.integer(Math.max(0, held - 1));
  });
};

/** Answers with `writeReply` when there are as many copies, or the time is over. `isSafe`: only those on disks count. */
function waitForCopies(
  { server, slot, connection }: Call,
  timeout: Buffer,
  copies: number,
  isSafe: boolean,
  writeReply: (held: number) => void,
): void {
  const timeoutMs = parseInt64(timeout);
  if (timeoutMs === undefined || timeoutMs < 0n) {
    const isNumber = timeoutMs !== undefined;
    refuse(server, slot, isNumber ? 'ERR timeout is negative' : 'ERR timeout is not an integer or out of range');
    return;
  }
  const block: Block = { end: undefined, mayEnd: true };
  const { requests } = connection;
  requests.suspend();
  connection.block = block;
  requests.hearEnd();
  const isInTransaction = connection.executing > 0;
  const until = {
    isInTransaction,
    // There it looks once and does not wait, as in Redis.
    copies: isInTransaction ? 0 : copies,
    timeoutMs: Number(timeoutMs),
    isOver: () => connection.isClosed || block.end !== undefined,
  };
  void server.node.heldWrites(connection.own, until, isSafe).then((held) => {
    connection.block = undefined;
    requests.resumeWith(() => {
      if (block.end === 'error') return refuse(server, slot, UNBLOCKED);
      if (typeof held !== 'number') {
        refusesFailure(server, slot, held);
        return;
      }
      writeReply(held);
      slot.complete();
    });
  });
}

/** `WAIT` and `WAITAOF`. They have no tips to ask all nodes: only the connection's own node knows its writes. */
export const waitCommands: readonly CommandRow[] = [
  {
    name: 'wait',
    tips: [],
    summary:
      'Wait until that many replicas, besides the coordinating node, hold the last 32 keys that this connection wrote',
    run: wait,
  },
  {
    name: 'waitaof',
    tips: [],
    summary: 'Wait until the last 32 keys that this connection wrote are on the disks of that many nodes, synced',
    run: waitaof,
  },
];
