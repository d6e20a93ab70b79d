/**
 * `DEBUG` injects faults for cluster tests. As in Redis, it is a single command rather than a container, and dispatches
 * on its first argument.
 */
import { createHash } from 'node:crypto';
import type { ObjectBytes } from '../../../cluster/versioning/codec.js';
import { objectLength } from '../../../cluster/versioning/encoded.js';
import type { FaultInjection } from '../../net/fault-injection/fault-injection.js';
import { keyword, parseInt64 } from '../arguments/words.js';
import { always, type Call, type CommandRow, refuse } from '../command.js';
import { fail } from '../command-error.js';
import { failureText } from '../errors.js';
import { OK, respond, simple } from '../reply.js';
import { subcommandError } from '../subcommand-help.js';
import { accepted, error, log, object, protocol, reload } from './debug-client-tests.js';

const NOT_ALLOWED =
  'ERR DEBUG command not allowed. If the enable-debug-command option is set to "local", you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server.';
const LOCAL_ADDRESS = /^(?:\/|127\.|\[::1\]|\[::ffff:127\.)/;
const FAULT_MS_MAX = 3_600_000;
/** A hundred years. */
const CLOCK_AHEAD_MS_MAX = 3_155_760_000_000n;
const BAD_FAULT_MS = `ERR the fault duration must be from 0 to ${FAULT_MS_MAX} milliseconds`;
const MS_PER_SECOND = 1000;
const NO_OBJECT = '0'.repeat(40);

const HELP_LINES: readonly string[] = [
  'DEBUG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:',
  'CHANGE-REPL-ID, PAUSE-CRON <0|1>, QUICKLIST-PACKED-THRESHOLD <bytes>, SET-ACTIVE-EXPIRE <0|1>',
  '    Accepted for test suites; they change nothing here.',
  'CLOCK-AHEAD <milliseconds>',
  "    Offset the server's clock by <milliseconds>, which may be negative. 0 resets it.",
  'DIGEST-VALUE <key> [<key> ...]',
  '    Output a hex signature of the local replica of each key; all zeros if there is none.',
  'ERROR <text>',
  '    Reply with that error.',
  'LOADAOF, RELOAD [MERGE] [NOFLUSH] [NOSAVE]',
  '    Wait until all acknowledged writes are on disk.',
  'LOG <text>',
  '    Write the text to the log.',
  'OBJECT <key>',
  '    Show how Redis would store the value.',
  'PEER-DROP <node-id> <in|out|both> <milliseconds>',
  '    Block traffic from that node, to it, or both, for <milliseconds>. Blocked data is delivered afterwards.',
  'PROTOCOL <type>',
  '    Reply with a value of that RESP type.',
  'SLEEP <seconds>',
  '    Stop the server for <seconds>. Decimals allowed.',
  'STORE-FAIL <reads|writes|both> <milliseconds>',
  '    Make all reads or writes of the store fail for <milliseconds>.',
  'HELP',
  '    Prints this help.',
];

interface Subcommand {
  /** Number of arguments, including `DEBUG` and the subcommand. A negative value -N means at least N. */
  readonly arity: number;
  readonly run: (call: Call, faults: FaultInjection) => void;
}

const SUBCOMMANDS: ReadonlyMap<string, Subcommand> = new Map([
  ['HELP', { arity: 2, run: always(HELP_LINES.map(simple)) }],
  ['CHANGE-REPL-ID', { arity: 2, run: accepted }],
  ['ERROR', { arity: 3, run: error }],
  ['LOADAOF', { arity: 2, run: reload }],
  ['LOG', { arity: 3, run: log }],
  ['OBJECT', { arity: 3, run: object }],
  ['PAUSE-CRON', { arity: 3, run: accepted }],
  ['PROTOCOL', { arity: 3, run: protocol }],
  ['QUICKLIST-PACKED-THRESHOLD', { arity: 3, run: accepted }],
  ['RELOAD', { arity: -2, run: reload }],
  ['SET-ACTIVE-EXPIRE', { arity: 3, run: accepted }],
  ['SLEEP', { arity: 3, run: sleep }],
  ['DIGEST-VALUE', { arity: -3, run: digestValue }],
  ['CLOCK-AHEAD', { arity: 3, run: clockAhead }],
  ['PEER-DROP', { arity: 5, run: peerDrop }],
  ['STORE-FAIL', { arity: 4, run: storeFail }],
]);

function debug(call: Call) {
  const { server, connection, args } = call;
  const { faults } = server;
  const isForLocal = server.config.enableDebugCommand === 'local';
  if (faults === undefined || (isForLocal && !LOCAL_ADDRESS.test(connection.address))) fail(NOT_ALLOWED);
  const subcommand = SUBCOMMANDS.get(keyword(args[1]));
  const fits =
    subcommand !== undefined &&
    (subcommand.arity < 0 ? args.length >= -subcommand.arity : args.length === subcommand.arity);
  if (!fits) fail(subcommandError(args), 'latin1');
  subcommand.run(call, faults);
}

/** Blocks the whole process. As in Redis, a non-numeric argument counts as 0. */
function sleep({ args, slot }: Call) {
  const seconds = Number.parseFloat(args[2]?.toString('latin1') ?? '');
  if (seconds > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, seconds * MS_PER_SECOND);
  respond(slot, OK);
}

function peerDrop({ server, args, slot }: Call, faults: FaultInjection) {
  const id = args[2]?.toString('latin1').toLowerCase();
  const { membership } = server.node;
  const peer = membership.members().find((member) => member.id === id && member.id !== membership.self.id);
  const direction = keyword(args[3]).toLowerCase();
  const ms = faultMs(args[4]);
  if (peer === undefined) fail('ERR no other node has this id');
  if (direction !== 'in' && direction !== 'out' && direction !== 'both') {
    fail('ERR the direction must be in, out or both');
  }
  if (ms === undefined) fail(BAD_FAULT_MS);
  server.log.warn({ node: peer.id, direction, ms }, 'DEBUG blocks traffic between this node and a peer');
  faults.dropPeer(peer.id, direction, ms);
  respond(slot, OK);
}

function storeFail({ server, args, slot }: Call, faults: FaultInjection) {
  const direction = keyword(args[2]).toLowerCase();
  const ms = faultMs(args[3]);
  if (direction !== 'reads' && direction !== 'writes' && direction !== 'both') {
    fail('ERR the operation must be reads, writes or both');
  }
  if (ms === undefined) fail(BAD_FAULT_MS);
  server.log.warn({ direction, ms }, 'DEBUG makes the store fail');
  faults.failStore(direction, ms);
  respond(slot, OK);
}

function clockAhead({ server, args, slot }: Call, faults: FaultInjection) {
  const ms = args[2] && parseInt64(args[2]);
  if (ms === undefined || ms < -CLOCK_AHEAD_MS_MAX || ms > CLOCK_AHEAD_MS_MAX) {
    fail(`ERR the clock offset must be at most ${CLOCK_AHEAD_MS_MAX} milliseconds ahead or behind`);
  }
  server.log.warn({ ms: Number(ms) }, 'DEBUG sets the clock');
  faults.setClock(Number(ms));
  respond(slot, OK);
}

function faultMs(argument: Buffer | undefined): number | undefined {
  const ms = argument && parseInt64(argument);
  return ms === undefined || ms < 0n || ms > BigInt(FAULT_MS_MAX) ? undefined : Number(ms);
}

/**
 * Replies with a digest of each key's local replica. Replicas that are in sync are byte-identical, so their digests
 * match.
 */
function digestValue(call: Call) {
  const { server, job, args, slot } = call;
  const { replica } = server.node;
  const digests = args.slice(2).map((argument) => {
    const address = job.addressOf(argument);
    return new Promise<string>((resolve, reject) => {
      const object = replica.peek(address);
      if (object !== undefined) return resolve(digestOf(object));
      replica.load(address, {
        loaded: (failure, loaded) =>
          failure === undefined ? resolve(digestOf(loaded ?? null)) : reject(new Error(failureText(failure))),
      });
    });
  });
  Promise.all(digests).then(
    (texts) => respond(slot, texts.map(simple)),
    (error: unknown) => refuse(server, slot, error instanceof Error ? error.message : String(error)),
  );
}

function digestOf(object: ObjectBytes | null): string {
  if (object === null) return NO_OBJECT;
  return createHash('sha1')
    .update(object.subarray(0, objectLength(object)))
    .digest('hex');
}

export const debugCommands: readonly CommandRow[] = [
  {
    name: 'debug',
    isForSystem: true,
    complexity: 'See each subcommand',
    summary: 'Injects faults for tests; `DEBUG HELP` lists them. Requires `enable-debug-command`',
    run: debug,
  },
];
