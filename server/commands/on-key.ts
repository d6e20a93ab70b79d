/** Rows of commands that are functions of one key: see `../datatypes/key-function.ts`. */

import type { DataType } from '../../cluster/collections/data-type.js';
import { NO_DOTS } from '../../cluster/collections/element-log.js';
import { workNow } from '../../cluster/collections/key-command.js';
import { keyHeld } from '../../cluster/collections/key-held.js';
import { OneRow } from '../../cluster/collections/one-row.js';
import type { Keys, LongRead } from '../../cluster/executor/keys.js';
import type { Failure } from '../../cluster/failure.js';
import type { Address } from '../../cluster/ring/address.js';
import { LARGE } from '../../cluster/versioning/kinds.js';
import type { NamedFunction } from '../datatypes/key-function.js';
import { KeyRequest, namedFunction } from '../datatypes/key-function.js';
import type { KeyFunction } from '../datatypes/key-type.js';
import type { ReplySlot } from '../net/connection/reply-line.js';
import type { ArgumentRow } from '../protocol/catalog/described-command.js';
import { redisCommand } from '../protocol/catalog/redis-commands.js';
import { checkKey, checkValues } from './arguments/key-argument.js';
import { type Call, type CommandRow, type Handler, refuse } from './command.js';
import { refusesFailure } from './errors.js';
import type { Server } from './server.js';

const ERROR = 45; // -

/** A row without its handler. */
interface KeyRow<T> extends Omit<CommandRow, 'run'> {
  /** The error for arguments that are wrong whatever the key holds. Redis looks at them before the key. */
  readonly check?: (args: readonly Buffer[]) => string | undefined;
  readonly run: KeyFunction<T>['run'];
  readonly scanIn?: KeyFunction['scanIn'];
}

/** A command whose first argument is the key. Whether it writes follows from its flags. */
export function onKey<T>(type: DataType<T>, { run, check, scanIn, ...row }: KeyRow<T>): CommandRow {
  const known = redisCommand(row.name);
  const flags = row.flags ?? known?.flags ?? [];
  const onKey = namedFunction(row.name, { type, run, scanIn });
  const isRandom = known?.tips?.includes('nondeterministic_output') === true;
  const handler = flags.includes('write') ? change(onKey) : look(onKey, !isRandom);
  const takesMany = known?.arguments?.some(isOrHasMultiple) === true;
  return {
    ...(takesMany && { takesMany }),
    ...row,
    onKey,
    run: check === undefined ? handler : checked(check, handler),
  };
}

/** `FIELDS numfields field [field …]` is one argument with others inside. */
function isOrHasMultiple({ flags, arguments: inner = [] }: ArgumentRow): boolean {
  return flags?.includes('multiple') === true || inner.some(isOrHasMultiple);
}

function checked(check: (args: Call['args']) => string | undefined, handler: Handler): Handler {
  return (call) => {
    const error = check(call.args);
    if (error === undefined) handler(call);
    else refuse(call.server, call.slot, error, 'latin1');
  };
}

/** Runs the function as a job at the key's leader. */
function change(called: NamedFunction): Handler {
  return (call) => {
    const { server, slot, connection, args } = call;
    checkKey(call, args[1]);
    checkValues(call, 2, 1);
    runAtLeader(
      server,
      slot,
      connection.session,
      connection.addressOf(args[1]),
      new KeyRequest(called, args, slot.resp),
    );
  };
}

/** `read`: as for `Keys.command`. */
function runAtLeader(
  server: Server,
  slot: ReplySlot,
  keys: Keys,
  address: Address,
  request: KeyRequest,
  read?: LongRead,
): void {
  keys.command(address, request, (failure, answer) => reply(server, slot, failure, answer), read);
}

function reply(server: Server, slot: ReplySlot, failure: Failure | undefined, answer: Buffer | undefined): void {
  if (refusesFailure(server, slot, failure) || answer === undefined) return;
  if (answer[0] === ERROR) {
    refuse(server, slot, answer.toString('latin1', 1, answer.length - 2), 'latin1');
    return;
  }
  slot.send(answer);
}

/** A read of a one-row key needs no leader: it runs here, on the result of a quorum get. `isShared`: as for `LongRead`. */
function look(called: NamedFunction, isShared: boolean): Handler {
  return (call) => {
    const { server, slot, connection, args } = call;
    checkKey(call, args[1]);
    const address = connection.addressOf(args[1]);
    const { session } = connection;
    const request = new KeyRequest(called, args, slot.resp);
    if (session.isOpen(address)) {
      server.statistics.countLookup(true);
      runAtLeader(server, slot, session, address, request, { isNext: false, isShared });
      return;
    }
    session.get(address, undefined, (_state, failure, object) => {
      if (refusesFailure(server, slot, failure)) return;
      const held = keyHeld(server.node, address, object ?? null, server.clock.nowMs());
      server.statistics.countLookup(held.newest !== undefined);
      if (held.newest?.kind === LARGE)
        return runAtLeader(server, slot, session, address, request, { isNext: true, isShared });
      const context = { nextDot: NO_DOTS.nextDot, nowMs: held.nowMs, place: 0, isManyRows: false };
      const answer = request.run(OneRow.open(called.type, held, NO_DOTS), context);
      reply(server, slot, undefined, Buffer.isBuffer(answer) ? answer : workNow(answer));
    });
  };
}
