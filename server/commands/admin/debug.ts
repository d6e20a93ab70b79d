/**
 * `DEBUG` causes faults, for tests of clusters. As in Redis it is one command, and its first argument says what to do.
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
import { subcommandFault } from '../subcommand-help.js';
import { accepted, error, log, object, protocol, reload } from './debug-client-tests.js';

const NOT_ALLOWED =
  'ERR DEBUG command not allowed. If the enable-debug-command option is set to "local", you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server.';
const LOCAL_ADDRESS = /^(?:\/|127\.|\[::1\]|\[::ffff:127\.)/;
const FAULT_MS_MAX = 3_600_000;
/** A hundred years. */
const CLOCK_AHEAD_MS_MAX = 3_155_760_000_000n;
const BAD_FAULT_MS = `ERR a fault lasts from 0 to ${FAULT_MS_MAX} milliseconds`;
const MS_A_SECOND = 1000;
const NO_OBJECT = '0'.repeat(40);

const HELP_LINES: readonly string[] = [
  'DEBUG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:',
  'CHANGE-REPL-ID, PAUSE-CRON <0|1>, QUICKLIST-PACKED-THRESHOLD <bytes>, SET-ACTIVE-EXPIRE <0|1>',
  '    Accepted for test suites; they change nothing here.',
  'CLOCK-AHEAD <milliseconds>',
  "    Sets this machine's clock so far ahead of the time, or behind, as far as the server can see. 0: right again.",
  'DIGEST-VALUE <key> [<key> ...]',
  '    Output a hex signature of what this node itself holds of each key; all zeros where it holds nothing.',
  'ERROR <text>',
  '    Answers with that error.',
  'LOADAOF, RELOAD [MERGE] [NOFLUSH] [NOSAVE]',
  '    Waits until the disk has all that was acknowledged.',
  'LOG <text>',
  '    Writes the text to the log.',
  'OBJECT <key>',
  '    Tells how Redis would keep the value.',
  'PEER-DROP <node-id> <in|out|both> <milliseconds>',
  '    Let nothing come in from that node, go out to it, or neither, for so long. What is sent meanwhile arrives later.',
  'PROTOCOL <type>',
  '    Answers with a value of that type of RESP.',
  'SLEEP <seconds>',
  '    Stop the server for <seconds>. Decimals allowed.',
  'STORE-FAIL <reads|writes|both> <milliseconds>',
  '    Let all reads or writes of the store fail for so long.',
  'HELP',
  '    Prints this help.',
];

interface Subcommand {
  /** Number of words, including `DEBUG` and the subcommand. Negative: at least so many. */
  readonly words: number;
  readonly run: (call: Call, faults: FaultInjection) => void;
}

const SUBCOMMANDS: ReadonlyMap<string, Subcommand> = new Map([
  ['HELP', { words: 2, run: always(HELP_LINES.map(simple)) }],
  ['CHANGE-REPL-ID', { words: 2, run: accepted }],
  ['ERROR', { words: 3, run: error }],
  ['LOADAOF', { words: 2, run: reload }],
  ['LOG', { words: 3, run: log }],
  ['OBJECT', { words: 3, run: object }],
  ['PAUSE-CRON', { words: 3, run: accepted }],
  ['PROTOCOL', { words: 3, run: protocol }],
  ['QUICKLIST-PACKED-THRESHOLD', { words: 3, run: accepted }],
  ['RELOAD', { words: -2, run: reload }],
  ['SET-ACTIVE-EXPIRE', { words: 3, run: accepted }],
  ['SLEEP', { words: 3, run: sleep }],
  ['DIGEST-VALUE', { words: -3, run: digestValue }],
  ['CLOCK-AHEAD', { words: 3, run: clockAhead }],
  ['PEER-DROP', { words: 5, run: peerDrop }],
  ['STORE-FAIL', { words: 4, run: storeFail }],
]);

function debug(call: Call) {
  const { server, connection, args } = call;
  const { faults } = server;
  const isForLocal = server.config.enableDebugCommand === 'local';
  if (faults === undefined || (isForLocal && !LOCAL_ADDRESS.test(connection.address))) fail(NOT_ALLOWED);
  const subcommand = SUBCOMMANDS.get(keyword(args[1]));
  const fits =
    subcommand !== undefined &&
    (subcommand.words < 0 ? args.length >= -subcommand.words : args.length === subcommand.words);
  if (!fits) fail(subcommandFault(args), 'latin1');
  subcommand.run(call, faults);
}

/** Blocks the whole process, as in Redis. An argument that is no number counts as 0, as there. */
function sleep({ args, slot }: Call) {
  const seconds = Number.parseFloat(args[2]?.toString('latin1') ?? '');
  if (seconds > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, seconds * MS_A_SECOND);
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
  server.log.warn({ node: peer.id, direction, ms }, 'DEBUG drops what passes between this node and a peer');
  faults.dropPeer(peer.id, direction, ms);
  respond(slot, OK);
}

function storeFail({ server, args, slot }: Call, faults: FaultInjection) {
  const direction = keyword(args[2]).toLowerCase();
  const ms = faultMs(args[3]);
  if (direction !== 'reads' && direction !== 'writes' && direction !== 'both') {
    fail('ERR what fails must be reads, writes or both');
  }
  if (ms === undefined) fail(BAD_FAULT_MS);
  server.log.warn({ direction, ms }, 'DEBUG makes the store fail');
  faults.failStore(direction, ms);
  respond(slot, OK);
}

function clockAhead({ server, args, slot }: Call, faults: FaultInjection) {
  const ms = args[2] && parseInt64(args[2]);
  if (ms === undefined || ms < -CLOCK_AHEAD_MS_MAX || ms > CLOCK_AHEAD_MS_MAX) {
    fail(`ERR a clock is up to ${CLOCK_AHEAD_MS_MAX} milliseconds ahead or behind`);
  }
  server.log.warn({ ms: Number(ms) }, 'DEBUG sets the clock');
  faults.setClock(Number(ms));
  respond(slot, OK);
}

function faultMs(argument: Buffer | undefined): number | undefined {
  const ms = argument && parseInt64(argument);
  return ms === undefined || ms < 0n || ms > BigInt(FAULT_MS_MAX) ? undefined : Number(ms);
}

/** Equal replicas have equal bytes, so equal digests. */
function digestValue(call: Call) {
  const { server, connection, args, slot } = call;
  const { replica } = server.node;
  const digests = args.slice(2).map((argument) => {
    const address = connection.addressOf(argument);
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
    complexity: 'Depends on subcommand.',
    summary: 'Causes faults for tests; `DEBUG HELP` lists them. Only with `enable-debug-command`',
    run: debug,
  },
];
