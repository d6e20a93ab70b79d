/**
 * Some commands ask several times: for each of their keys, or for each page of a long one. On strict keys they run as one transaction, as if they
 * stood in `MULTI` alone. Other commands that write are one step anyway.
 */

import { TRANSACTION_KEYS_MAX } from '../../cluster/executor/limits.js';
import type { WantedKey } from '../../cluster/executor/locked-key.js';
import { ReplySlot } from '../net/connection/reply-line.js';
import type { Command } from '../protocol/catalog/command-table.js';
import { answersAtOnce, keyPositions } from '../protocol/catalog/described-command.js';
import { keptCall } from './blocking.js';
import type { Call, Handler } from './command.js';
import { refusesFailure } from './errors.js';

const WRITE_IN_PARTS: readonly string[] = ['mset', 'del', 'unlink', 'sort'];

/** Returns false if the command is to run as it is. */
export function ranAsStep(command: Command<Handler>, call: Call): boolean {
  const wanted = asksSeveralTimes(command) && call.connection.asksCluster ? strictKeysOf(command, call) : undefined;
  if (wanted !== undefined) runAsStep(command, keptCall(call), wanted);
  return wanted !== undefined;
}

function asksSeveralTimes({ row }: Command): boolean {
  const { flags, name } = row;
  if (name === 'get' || flags.includes('blocking') || flags.includes('stale') || !answersAtOnce(row)) return false;
  return flags.includes('readonly') || WRITE_IN_PARTS.includes(name);
}

/** Undefined: it has none, or others too, or too many for one step. */
function strictKeysOf({ row }: Command, { server, connection, args }: Call): WantedKey[] | undefined {
  const positions = keyPositions(row, args) ?? [];
  if (positions.length === 0 || positions.length > TRANSACTION_KEYS_MAX) return undefined;
  const wanted = positions.map((at) => ({ address: connection.addressOf(args[at]), reads: true }));
  return wanted.every(({ address }) => server.node.strict.covers(address)) ? wanted : undefined;
}

function runAsStep(command: Command<Handler>, call: Call, wanted: readonly WantedKey[]): void {
  const { server, connection, slot } = call;
  const { selected } = connection;
  const answer = connection.replies.newBuffer();
  answer.resp = slot.resp;
  connection.session.transact(
    wanted,
    (within, end) => {
      answer.clear();
      const inner = new ReplySlot({ out: answer, isNext: () => true, newBuffer: () => answer, complete: () => end() });
      inner.open(slot.startedUs, answer.resp, false, 0);
      inner.command = command;
      const { session, selected: later, executing } = connection;
      Object.assign(connection, { session: within, selected, executing: 1 });
      command.row.run({ ...call, slot: inner });
      Object.assign(connection, { session, selected: later, executing });
    },
    (failure) => {
      if (!refusesFailure(server, slot, failure)) {
        slot.out.append(answer);
        slot.complete();
      }
      answer.clear();
    },
  );
}
