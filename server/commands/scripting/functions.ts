/** `FCALL` and `FUNCTION`. Libraries are data: all nodes share them and keep them. */

import { TEXT_BYTES_MAX } from '../../../cluster/replicated-config/limits.js';
import type { TextChanges } from '../../../cluster/replicated-config/shared-texts.js';
import { dumpLibraries, restoredLibraries } from '../../datatypes/rdb/library-payload.js';
import type { ReplySlot } from '../../net/connection/reply-line.js';
import { compileGlob } from '../../protocol/catalog/glob.js';
import { type FunctionIndex, indexOf, type KnownLibrary } from '../../scripting/function-index.js';
import { libraryHeading } from '../../scripting/headings.js';
import { keyword } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, refuse, runSubcommand } from '../command.js';
import { refusesFailure } from '../errors.js';
import type { Server } from '../server.js';
import { HELP_ROW, subcommandFault } from '../subcommand-help.js';
import { functionBook, functionsOf, keyCount, killLong, longFunction, runScript } from './run-script.js';
import { READ_KEYS, SCRIPT_KEYS, UNTOLD } from './script-keys.js';

const NOT_FOUND = 'ERR Function not found';

function calling(isReadonly: boolean): Handler {
  return ({ server, connection, slot, args }) => {
    const call: Call = { server, connection, slot, args };
    if (runsKnown(call, isReadonly)) return;
    // This node may have just come back, and have yet to hear of the library.
    connection.requests.runAlone(slot, () => {
      void server.node.libraries.hearAll().then(() => {
        if (!runsKnown(call, isReadonly)) refuse(server, slot, NOT_FOUND);
      });
    });
  };
}

/** Runs the function, and returns true, if this node knows it. */
function runsKnown(call: Call, isReadonly: boolean): boolean {
  const { server, slot, args } = call;
  const known = functionsOf(server).functions.get(args[1].toString('latin1').toLowerCase());
  if (known === undefined) return false;
  const count = keyCount(args, 'ERR Bad number of keys provided');
  if (typeof count === 'string') refuse(server, slot, count);
  else runScript(call, count, { ...known, isReadonly });
  return true;
}

const load: Handler = (call) => {
  const { server, slot, args } = call;
  const options = args.slice(2, -1);
  const unknown = options.find((option) => keyword(option) !== 'REPLACE');
  if (unknown !== undefined) {
    return refuse(server, slot, `ERR Unknown option given: ${unknown.toString('latin1')}`, 'latin1');
  }
  const known = functionsOf(server);
  const library = loaded(server, Buffer.from(args[args.length - 1]), known, options.length > 0);
  if (typeof library === 'string') return refuse(server, slot, library, 'latin1');
  change(call, new Map([[library.name, library.code]]), false, () => slot.out.bulkText(library.name));
};

/** Loads a library that is to stand beside the known ones. Returns the error of Redis if it can't. */
function loaded(server: Server, code: Buffer, known: FunctionIndex, replaces: boolean): KnownLibrary | string {
  const heading = libraryHeading(code);
  if (typeof heading === 'string') return heading;
  if (!replaces && known.libraries.has(heading.name)) return `ERR Library '${heading.name}' already exists`;
  const library = functionBook.load(code, (level, text) => server.log.info({ library: heading.name, level }, text));
  return typeof library === 'string' ? library : (collision(library, known) ?? library);
}

/** The error if another library has a function of the same name. */
function collision({ name, functions }: KnownLibrary, known: FunctionIndex): string | undefined {
  const taken = functions.find((each) => {
    const other = known.functions.get(each.name.toLowerCase());
    return other !== undefined && other.library.name !== name;
  });
  return taken && `ERR Function ${taken.name} already exists`;
}

const restore: Handler = (call) => {
  const { server, slot, args } = call;
  if (args.length > 4) return refuse(server, slot, subcommandFault(args), 'latin1');
  const policy = args[3] === undefined ? 'APPEND' : keyword(args[3]);
  if (!['APPEND', 'REPLACE', 'FLUSH'].includes(policy)) {
    return refuse(server, slot, 'ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.');
  }
  const codes = restoredLibraries(args[2], TEXT_BYTES_MAX);
  if (typeof codes === 'string') return refuse(server, slot, codes);
  let restored = indexOf([]);
  for (const code of codes) {
    const library = loaded(server, Buffer.from(code), restored, false);
    if (typeof library === 'string') return refuse(server, slot, library, 'latin1');
    restored = indexOf([...restored.libraries.values(), library]);
  }
  const fault = policy === 'FLUSH' ? undefined : joinFault(restored, functionsOf(server), policy === 'REPLACE');
  if (fault !== undefined) return refuse(server, slot, fault);
  const changes = new Map([...restored.libraries].map(([name, { code }]) => [name, code]));
  change(call, changes, policy === 'FLUSH', () => slot.out.ok());
};

/** Why restored libraries can't stand beside the known ones. */
function joinFault(restored: FunctionIndex, known: FunctionIndex, replaces: boolean): string | undefined {
  const names = [...restored.libraries.keys()];
  const taken = replaces ? undefined : names.find((name) => known.libraries.has(name));
  if (taken !== undefined) return `ERR Library ${taken} already exists`;
  const others = indexOf([...known.libraries.values()].filter(({ name }) => !restored.libraries.has(name)));
  for (const library of restored.libraries.values()) {
    const fault = collision(library, others);
    if (fault !== undefined) return fault;
  }
  return undefined;
}

const remove: Handler = (call) => {
  const { server, slot, args } = call;
  const name = args[2].toString('latin1');
  if (!functionsOf(server).libraries.has(name)) return refuse(server, slot, 'ERR Library not found');
  change(call, new Map([[name, undefined]]), false, () => slot.out.ok());
};

const flush: Handler = (call) => {
  const { server, slot, args } = call;
  if (args.length > 3) return refuse(server, slot, subcommandFault(args), 'latin1');
  if (args[2] !== undefined && !['SYNC', 'ASYNC'].includes(keyword(args[2]))) {
    return refuse(server, slot, 'ERR FUNCTION FLUSH only supports SYNC|ASYNC option');
  }
  change(call, new Map(), true, () => slot.out.ok());
};

/** Changes the libraries of the cluster, then answers. The client's later requests wait for that. */
function change(
  { server, connection, slot }: Call,
  changes: TextChanges,
  flushes: boolean,
  writeReply: () => void,
): void {
  connection.requests.runAlone(slot, () => {
    void server.node.libraries.change(changes, flushes).then((failure) => {
      if (refusesFailure(server, slot, failure)) return;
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
  const isMeant = pattern === undefined ? () => true : compileGlob(pattern);
  const libraries = [...functionsOf(server).libraries.values()].filter(({ name }) => isMeant(name));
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
  const running = longFunction();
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
  const libraries = [...functionsOf(server).libraries.values()];
  out.bulkText('engines');
  out.map(1);
  out.bulkText('LUA');
  out.map(2);
  out.bulkText('libraries_count');
  out.integer(libraries.length);
  out.bulkText('functions_count');
  out.integer(libraries.reduce((count, { functions }) => count + functions.length, 0));
  slot.complete();
};

const subcommands: readonly CommandRow[] = [
  { name: 'load', summary: 'Load a library of functions on all nodes, for good', run: load },
  { name: 'delete', summary: 'Delete a library on all nodes', run: remove },
  { name: 'list', summary: 'Tell the libraries and their functions', run: list },
  { name: 'stats', summary: 'Tell which function runs for long on this node, and how many there are', run: stats },
  {
    name: 'kill',
    summary: 'End the functions that run for long on this node. They write nothing',
    run: (call) => killLong(call, 'FUNCTION'),
  },
  { name: 'flush', summary: 'Delete all libraries on all nodes', run: flush },
  { name: 'dump', summary: 'Return all libraries as one payload, which Redis 7.0 restores', run: dump },
  { name: 'restore', summary: 'Load the libraries of a payload, here or from Redis up to 7.0', run: restore },
  HELP_ROW,
];

export const functionCommands: readonly CommandRow[] = [
  {
    name: 'fcall',
    complexity: 'Depends on the function that is executed.',
    summary: 'Run a function of a library as one step',
    isShown: 'first',
    run: calling(false),
    keys: { ...SCRIPT_KEYS, notes: `${UNTOLD}, RW and UPDATE` },
  },
  {
    name: 'fcall_ro',
    complexity: 'Depends on the function that is executed.',
    summary: 'Run a function of a library that writes nothing',
    isShown: 'first',
    run: calling(true),
    keys: { ...READ_KEYS, notes: `${UNTOLD}, RO and ACCESS` },
  },
  {
    name: 'function',
    summary: 'About libraries of functions',
    complexity: 'Depends on subcommand.',
    run: runSubcommand,
    subcommands,
  },
];
