/** `FCALL` and `FUNCTION`. Libraries are persisted and replicated to all nodes. */

import { compileGlob } from '../../../cluster/bytes/glob.js';
import { CONFIG_BYTES_MAX } from '../../../cluster/replicated-config/limits.js';
import type { ConfigChanges } from '../../../cluster/replicated-config/replicated-config.js';
import { dumpLibraries, restoredLibraries } from '../../datatypes/rdb/library-payload.js';
import type { ReplySlot } from '../../net/connection/reply-queue.js';
import { type FunctionIndex, indexOf, type KnownLibrary } from '../../scripting/function-index.js';
import { parseLibraryShebang } from '../../scripting/shebang.js';
import { keyword } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, refuse, runSubcommand } from '../command.js';
import { replyIfFailed } from '../errors.js';
import { functionOf, functionsOf } from '../functions.js';
import type { Server } from '../server.js';
import { HELP_ROW, subcommandError } from '../subcommand-help.js';
import { keyCount, killLong, longFunction, runScript } from './run-script.js';
import { KEY_USAGE_NOTE, READ_KEYS, SCRIPT_KEYS } from './script-keys.js';

const NOT_FOUND = 'ERR Function not found';
/** How long a cluster client may take to send one command to all masters. */
const FAN_OUT_MS_MAX = 10_000;

function fcallHandler(isReadonly: boolean): Handler {
  return (call) => {
    const { server, connection, slot } = call;
    if (tryRunFunction(call, isReadonly)) return;
    // This node may have missed the library while it was down, so sync with peers and retry.
    connection.requests.runExclusive(slot, () => {
      void server.node.libraries.syncFromAll().then(() => {
        if (!tryRunFunction(call, isReadonly)) refuse(server, slot, NOT_FOUND);
      });
    });
  };
}

/** Runs the function. Returns false if this node does not have it. */
function tryRunFunction(call: Call, isReadonly: boolean): boolean {
  const { server, slot, args } = call;
  const known = functionOf(server, args[1]);
  if (known === undefined) return false;
  const count = keyCount(args, 'ERR Bad number of keys provided');
  if (typeof count === 'string') refuse(server, slot, count);
  else runScript(call, count, { ...known, isReadonly });
  return true;
}

/**
 * Whether another node has just made this change to a library. A cluster client sends the command to every master, and
 * each must accept it. An undefined `code` is a deletion.
 */
function isFanOut({ node }: Server, name: string, code: Buffer | undefined): boolean {
  const last = node.libraries.state.versions.get(name);
  if (last === undefined || last.node === node.membership.self.id) return false;
  const isSame = code === undefined ? last.text === undefined : last.text?.equals(code) === true;
  return isSame && node.hybridClock.ageMs(last.stamp) < FAN_OUT_MS_MAX;
}

const load: Handler = (call) => {
  const { server, slot, args } = call;
  const options = args.slice(2, -1);
  const unknown = options.find((option) => keyword(option) !== 'REPLACE');
  if (unknown !== undefined) {
    return refuse(server, slot, `ERR Unknown option given: ${unknown.toString('latin1')}`, 'latin1');
  }
  const known = functionsOf(server);
  const code = Buffer.from(args[args.length - 1]);
  const library = loadLibrary(server, code, known, (name) => options.length > 0 || isFanOut(server, name, code));
  if (typeof library === 'string') return refuse(server, slot, library, 'latin1');
  change(call, new Map([[library.name, library.code]]), false, () => slot.out.bulkText(library.name));
};

/** Compiles a library and checks it for conflicts with `known`. Returns Redis's error text on failure. */
function loadLibrary(
  server: Server,
  code: Buffer,
  known: FunctionIndex,
  mayReplace: (name: string) => boolean,
): KnownLibrary | string {
  const heading = parseLibraryShebang(code);
  if (typeof heading === 'string') return heading;
  if (known.libraries.has(heading.name) && !mayReplace(heading.name))
    return `ERR Library '${heading.name}' already exists`;
  const library = server.scripting.functions.load(code, (level, text) =>
    server.log.info({ library: heading.name, level }, text),
  );
  return typeof library === 'string' ? library : (collision(library, known) ?? library);
}

/** Returns an error if another library already defines one of this library's function names. */
function collision({ name, functions }: KnownLibrary, known: FunctionIndex): string | undefined {
  const taken = functions.find((each) => {
    const other = known.functions.get(each.name.toLowerCase());
    return other !== undefined && other.library.name !== name;
  });
  return taken && `ERR Function ${taken.name} already exists`;
}

const restore: Handler = (call) => {
  const { server, slot, args } = call;
  if (args.length > 4) return refuse(server, slot, subcommandError(args), 'latin1');
  const policy = args[3] === undefined ? 'APPEND' : keyword(args[3]);
  if (!['APPEND', 'REPLACE', 'FLUSH'].includes(policy)) {
    return refuse(server, slot, 'ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.');
  }
  const codes = restoredLibraries(args[2], CONFIG_BYTES_MAX);
  if (typeof codes === 'string') return refuse(server, slot, codes);
  let restored = indexOf([]);
  for (const code of codes) {
    const library = loadLibrary(server, Buffer.from(code), restored, () => false);
    if (typeof library === 'string') return refuse(server, slot, library, 'latin1');
    restored = indexOf([...restored.libraries.values(), library]);
  }
  const replaces =
    policy === 'REPLACE' || [...restored.libraries].every(([name, { code }]) => isFanOut(server, name, code));
  const error = policy === 'FLUSH' ? undefined : mergeError(restored, functionsOf(server), replaces);
  if (error !== undefined) return refuse(server, slot, error);
  const changes = new Map([...restored.libraries].map(([name, { code }]) => [name, code]));
  change(call, changes, policy === 'FLUSH', () => slot.out.ok());
};

/** Returns an error if the restored libraries conflict with existing ones. */
function mergeError(restored: FunctionIndex, known: FunctionIndex, replaces: boolean): string | undefined {
  const names = [...restored.libraries.keys()];
  const taken = replaces ? undefined : names.find((name) => known.libraries.has(name));
  if (taken !== undefined) return `ERR Library ${taken} already exists`;
  const others = indexOf([...known.libraries.values()].filter(({ name }) => !restored.libraries.has(name)));
  for (const library of restored.libraries.values()) {
    const error = collision(library, others);
    if (error !== undefined) return error;
  }
  return undefined;
}

const remove: Handler = (call) => {
  const { server, slot, args } = call;
  const name = args[2].toString('latin1');
  if (!functionsOf(server).libraries.has(name) && !isFanOut(server, name, undefined))
    return refuse(server, slot, 'ERR Library not found');
  change(call, new Map([[name, undefined]]), false, () => slot.out.ok());
};

const flush: Handler = (call) => {
  const { server, slot, args } = call;
  if (args.length > 3) return refuse(server, slot, subcommandError(args), 'latin1');
  if (args[2] !== undefined && !['SYNC', 'ASYNC'].includes(keyword(args[2]))) {
    return refuse(server, slot, 'ERR FUNCTION FLUSH only supports SYNC|ASYNC option');
  }
  change(call, new Map(), true, () => slot.out.ok());
};

/** Applies library changes cluster-wide, then replies. The client's later requests wait until then. */
function change(
  { server, connection, slot }: Call,
  changes: ConfigChanges,
  flushes: boolean,
  writeReply: () => void,
): void {
  connection.requests.runExclusive(slot, () => {
    void server.node.libraries.change(changes, flushes).then((failure) => {
      if (replyIfFailed(server, slot, failure)) return;
      writeReply();
      slot.complete();
    });
  });
}

const dump: Handler = ({ server, slot }) => {
  slot.out.bulk(dumpLibraries([...functionsOf(server).libraries.values()].map(({ code }) => code)));
  slot.complete();
};

const list: Handler = ({ server, slot, args }) => {
  let pattern: string | undefined;
  let withCode = false;
  for (let at = 2; at < args.length; at++) {
    const word = keyword(args[at]);
    if (word === 'WITHCODE' && !withCode) {
      withCode = true;
    } else if (word === 'LIBRARYNAME' && pattern === undefined) {
      pattern = args[++at]?.toString('latin1');
      if (pattern === undefined) return refuse(server, slot, 'ERR library name argument was not given');
    } else {
      return refuse(server, slot, `ERR Unknown argument ${args[at]?.toString('latin1')}`, 'latin1');
    }
  }
  const matches = pattern === undefined ? () => true : compileGlob(pattern);
  const libraries = [...functionsOf(server).libraries.values()].filter(({ name }) => matches(name));
  slot.out.array(libraries.length);
  for (const library of libraries) writeLibrary(slot.out, library, withCode);
  slot.complete();
};

function writeLibrary(out: ReplySlot['out'], { name, functions, code }: KnownLibrary, withCode: boolean): void {
  out.map(withCode ? 4 : 3);
  for (const text of ['library_name', name, 'engine', 'LUA', 'functions']) out.bulkText(text);
  out.array(functions.length);
  for (const { name: functionName, description, flags } of functions) {
    out.map(3);
    for (const text of ['name', functionName, 'description']) out.bulkText(text);
    if (description === undefined) out.nullBulk();
    else out.bulk(description);
    out.bulkText('flags');
    out.set(flags.length);
    for (const flag of flags) out.simple(flag);
  }
  if (!withCode) return;
  out.bulkText('library_code');
  out.bulk(code);
}

const stats: Handler = ({ server, slot }) => {
  const { out } = slot;
  const running = longFunction(server);
  out.map(2);
  out.bulkText('running_script');
  if (running === undefined) {
    out.nullBulk();
  } else {
    out.map(3);
    for (const text of ['name', running.functionName ?? '', 'command']) out.bulkText(text);
    out.array(running.command.length);
    for (const argument of running.command) out.bulk(argument);
    out.bulkText('duration_ms');
    out.integer(Math.round(performance.now() - running.startedMs));
  }
  const { libraries, registeredCount } = functionsOf(server);
  out.bulkText('engines');
  out.map(1);
  out.bulkText('LUA');
  out.map(2);
  out.bulkText('libraries_count');
  out.integer(libraries.size);
  out.bulkText('functions_count');
  out.integer(registeredCount);
  slot.complete();
};

const subcommands: readonly CommandRow[] = [
  { name: 'load', summary: 'Load and persist a library of functions on all nodes', run: load },
  { name: 'delete', summary: 'Delete a library on all nodes', run: remove },
  { name: 'list', summary: 'List the libraries and their functions', run: list },
  {
    name: 'stats',
    summary: 'Return the long-running function on this node, and library and function counts',
    run: stats,
  },
  {
    name: 'kill',
    summary: 'Kill the long-running functions on this node and discard their writes',
    run: (call) => killLong(call, 'FUNCTION'),
  },
  { name: 'flush', summary: 'Delete all libraries on all nodes', run: flush },
  { name: 'dump', summary: 'Return all libraries as one payload, which Redis 7.0 restores', run: dump },
  { name: 'restore', summary: 'Load the libraries of a payload, from Cartwheel or Redis', run: restore },
  HELP_ROW,
];

export const functionCommands: readonly CommandRow[] = [
  {
    name: 'fcall',
    complexity: 'That of the function, plus acquiring its keys',
    summary: 'Run a library function atomically',
    isShown: 'first',
    run: fcallHandler(false),
    keys: { ...SCRIPT_KEYS, notes: `${KEY_USAGE_NOTE}, RW and UPDATE` },
  },
  {
    name: 'fcall_ro',
    complexity: 'That of the function, plus acquiring its keys',
    summary: 'Run a read-only library function',
    isShown: 'first',
    run: fcallHandler(true),
    keys: { ...READ_KEYS, notes: `${KEY_USAGE_NOTE}, RO and ACCESS` },
  },
  {
    name: 'function',
    summary: 'Manage libraries of Lua functions',
    complexity: 'See each subcommand',
    run: runSubcommand,
    subcommands,
  },
];
