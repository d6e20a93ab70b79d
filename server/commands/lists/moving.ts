/** `LMOVE`, `RPOPLPUSH`, and the same for those who wait: one step, whatever others do with the two lists meanwhile. */
import type { Keys } from '../../../cluster/executor/keys.js';
import { ofPart } from '../../../cluster/quorum/outcome.js';
import type { KeyFunction } from '../../collections/key-type.js';
import { LIST, type List } from '../../collections/list.js';
import type { ReplyBuffer } from '../../resp/reply-buffer.js';
import { refusesKey } from '../arguments/key-argument.js';
import { keyword } from '../arguments/words.js';
import { type Attempt, type Attempted, attemptOnce } from '../attempt.js';
import { attemptOrWait, keptCall, timeoutOf } from '../blocking.js';
import { type Call, type CommandRow, type Handler, refuse } from '../command.js';
import { SYNTAX_ERROR } from '../errors.js';
import { countStep, functionStep } from '../on-key.js';
import type { Steps } from '../steps.js';

/** The ends of a list. */
export const ENDS = ['LEFT', 'RIGHT'] as const;
export type End = (typeof ENDS)[number];

function endOf(argument: Buffer | undefined): End | undefined {
  const word = keyword(argument);
  return ENDS.find((end) => end === word);
}

/** What moves an element from one end of `args[1]` to one of `args[2]`. */
function moving({ connection, args }: Call, from: End, to: End): Attempt {
  const [source, target] = [connection.addressOf(args[1]), connection.addressOf(args[2])];
  const [sourceKey, targetKey] = [args[1], args[2]];
  const isSame = sourceKey.equals(targetKey);
  function* steps(within: Keys, isWaiting: boolean): Steps<Attempted> {
    const held = yield* countStep(within, source, ['llen', sourceKey]);
    if ('error' in held && isWaiting) return undefined;
    if ('error' in held || 'code' in held) return held;
    if (held.count === 0) return undefined;
    const other = yield* countStep(within, target, ['llen', targetKey]);
    if ('error' in other || 'code' in other) return other;
    const popped = yield* functionStep(within, source, [from === 'LEFT' ? 'lpop' : 'rpop', sourceKey]);
    if (!Buffer.isBuffer(popped)) return popped;
    const value = popped.subarray(popped.indexOf('\n') + 1, -2);
    const pushed = yield* functionStep(within, target, [to === 'LEFT' ? 'lpush' : 'rpush', targetKey, value]);
    if (Buffer.isBuffer(pushed)) return popped;
    // Without a transaction the element has left its list.
    return 'code' in pushed && within.missing === undefined ? ofPart(pushed) : pushed;
  }
  function* turned(within: Keys, isWaiting: boolean): Steps<Attempted> {
    const value = yield* functionStep(within, source, ['lmove', sourceKey, targetKey, from, to]);
    if (!Buffer.isBuffer(value)) return isWaiting && 'error' in value ? undefined : value;
    return value.equals(NOTHING) ? undefined : value;
  }
  return { addresses: [source, target], steps: isSame ? turned : steps };
}

const NOTHING = Buffer.from('$-1\r\n');

/** Moves an element within one list. So the list keeps its time to live, also if it has only this one. */
const turn: KeyFunction<List> = {
  type: LIST,
  run(list, { args, out }) {
    const value = list.pop(endOf(args[3]) === 'LEFT');
    if (value === undefined) {
      out.nullBulk();
    } else {
      list.push([value], endOf(args[4]) === 'LEFT');
      out.bulk(value);
    }
    return undefined;
  },
};

/** `timeout`: how long to wait, as the client has sent it. Undefined: it does not wait. */
function move(given: Call, from: End | undefined, to: End | undefined, timeout?: Buffer) {
  const call = timeout === undefined ? given : keptCall(given);
  if (from === undefined || to === undefined) return refuse(call.server, call.slot, SYNTAX_ERROR);
  const timeoutMs = timeout && timeoutOf(timeout);
  if (typeof timeoutMs === 'string') return refuse(call.server, call.slot, timeoutMs);
  if (refusesKey(call, call.args[1]) || refusesKey(call, call.args[2])) return;
  const answerNothing = (out: ReplyBuffer): void => out.nullBulk();
  const attempt = (): Attempt => moving(call, from, to);
  if (timeoutMs === undefined) attemptOnce(call, attempt(), answerNothing);
  else attemptOrWait(call, { type: 'list', timeoutMs, attempt, answerNothing });
}

const lmove: Handler = (call) => move(call, endOf(call.args[3]), endOf(call.args[4]));

export const movingCommands: readonly CommandRow[] = [
  {
    name: 'lmove',
    summary: 'Move a value from one end of a list to one of another, or of the same. It is one step',
    onKey: turn,
    run: lmove,
  },
  {
    name: 'rpoplpush',
    summary: 'Move the last value of a list to the front of another. It is one step',
    run: (call) => move(call, 'RIGHT', 'LEFT'),
  },
  {
    name: 'blmove',
    summary: 'As LMOVE, but waits until the first list has a value',
    run: (call) => move(call, endOf(call.args[3]), endOf(call.args[4]), call.args[5]),
  },
  {
    name: 'brpoplpush',
    summary: 'As RPOPLPUSH, but waits until the first list has a value',
    run: (call) => move(call, 'RIGHT', 'LEFT', call.args[3]),
  },
];
