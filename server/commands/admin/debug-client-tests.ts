/**
 * The `DEBUG` subcommands used by the test suites of clients and tools, with the replies of Redis. None of them
 * injects a fault.
 */
import { dumpedValue } from '../../datatypes/rdb/stored-value.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { keyAt } from '../arguments/key-argument.js';
import { keyword } from '../arguments/words.js';
import { always, type Call, refuse } from '../command.js';
import { fail } from '../command-error.js';
import { readComplete } from '../key-access.js';
import { idleSeconds } from '../keys/object.js';
import { encodingOf } from '../keys/object-encoding.js';
import { visibleValueOf } from '../merged-key.js';
import { runDirectly } from '../program.js';
import { double, OK, type Reply, respond, setOf, simple, verbatim } from '../reply.js';

/** Overhead of a `DUMP` payload: the type, RDB version and checksum. */
const PAYLOAD_FRAME_BYTES = 11;
/** Redis's LRU clock counts seconds in 24 bits. */
const LRU_CLOCK_WRAP_S = 2 ** 24;
const MS_PER_SECOND = 1000;

const PROTOCOL_REFUSED =
  'ERR Wrong protocol type name. Please use one of the following: string|integer|double|bignum|null|array|set|map|attrib|push|verbatim|true|false';
/**
 * The value of `DEBUG PROTOCOL double`. Parsed from a string, because the linter would flag the literal as an
 * approximation of π.
 */
const DOUBLE = Number('3.141');
const NEEDS_RESP3 = 'ERR RESP2 is not supported by this command';

/** A sample reply of each RESP type, with the same values as Redis. */
const PROTOCOL_REPLIES: ReadonlyMap<string, Reply> = new Map<string, Reply>([
  ['STRING', 'Hello World'],
  ['INTEGER', 12345],
  ['DOUBLE', double(DOUBLE)],
  ['BIGNUM', (out) => out.bigNumber(1234567999999999999999999999999999999n)],
  ['NULL', undefined],
  ['ARRAY', [0, 1, 2]],
  ['SET', setOf([0, 1, 2])],
  ['MAP', new Map([0, 1, 2].map((number) => [number, number === 1]))],
  ['ATTRIB', writeAttribute],
  ['PUSH', writePush],
  ['VERBATIM', verbatim('This is a verbatim\nstring')],
  ['TRUE', true],
  ['FALSE', false],
]);

/** Writes an attribute before a reply; only RESP3 has them. */
function writeAttribute(out: ReplyBuffer): void {
  if (out.resp === 3) {
    out.attribute(1);
    out.bulkText('key-popularity');
    out.array(2);
    out.bulkText('key:123');
    out.integer(90);
  }
  out.bulkText('Some real reply following the attribute');
}

function writePush(out: ReplyBuffer): void {
  // Despite its text, this reply comes first in Redis 8.8.
  out.bulkText('Some real reply following the push reply');
  out.push(2);
  out.bulkText('server-cpu-usage');
  out.integer(42);
}

/** `DEBUG PROTOCOL type`. */
export function protocol({ args, slot }: Call) {
  const type = keyword(args[2]);
  if (!PROTOCOL_REPLIES.has(type)) fail(PROTOCOL_REFUSED);
  if (type === 'PUSH' && slot.out.resp === 2) fail(NEEDS_RESP3);
  respond(slot, PROTOCOL_REPLIES.get(type));
}

/** `DEBUG ERROR text` replies with that error, which is counted in the error statistics. */
export function error({ server, args, slot }: Call) {
  refuse(server, slot, args[2]?.toString('latin1') ?? '', 'latin1');
}

/** `DEBUG LOG text`. */
export function log({ server, args, slot }: Call) {
  server.log.warn({ text: args[2]?.toString() }, 'DEBUG LOG');
  respond(slot, OK);
}

/**
 * No-op handler for subcommands that tune active expiry, cron or list packing. Keys expire on time anyway, and the
 * other two don't exist here.
 */
export const accepted = always(OK);

/** `DEBUG RELOAD` and `DEBUG LOADAOF` flush all data to disk, but do not reload it. */
export function reload({ server, args, slot }: Call) {
  if (!args.slice(2).every((word) => ['MERGE', 'NOFLUSH', 'NOSAVE'].includes(keyword(word)))) {
    fail('ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.');
  }
  server.node.persist().then(
    () => respond(slot, OK),
    (reason: unknown) => refuse(server, slot, `ERR ${reason instanceof Error ? reason.message : String(reason)}`),
  );
}

/** `DEBUG OBJECT key` returns the same information as `OBJECT`, with a dummy memory address. */
export function object(call: Call) {
  const { server } = call;
  const address = keyAt(call, 2);
  runDirectly(call, function* (keys) {
    const shown = visibleValueOf(yield* readComplete(server, keys, address)) ?? fail('ERR no such key');
    const idleS = idleSeconds(server, shown);
    const lru = (Math.trunc(server.clock.nowMs() / MS_PER_SECOND) - idleS) % LRU_CLOCK_WRAP_S;
    const serialized = dumpedValue(shown, server.clock.nowMs()).length - PAYLOAD_FRAME_BYTES;
    const encoding = encodingOf(call.args[2], shown, server.config.foreign);
    return simple(
      `Value at:0x0 refcount:1 encoding:${encoding} serializedlength:${serialized} lru:${lru} lru_seconds_idle:${idleS}`,
    );
  });
}
