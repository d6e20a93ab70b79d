/** `EVAL`, `EVALSHA`, their `_RO` variants, and `SCRIPT`. Scripts run atomically. */

import { binaryText } from '../../../cluster/bytes/short-bytes.js';
import { endOfTick } from '../../../cluster/ports/timers.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import { sha1 } from '../../scripting/host-functions.js';
import type { Script } from '../../scripting/script-host.js';
import { parseScriptShebang } from '../../scripting/shebang.js';
import { keyword } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, refuse, runSubcommand } from '../command.js';
import { NOT_AN_INTEGER } from '../command-error.js';
import { functionOf } from '../functions.js';
import { respond } from '../reply.js';
import type { Server } from '../server.js';
import { HELP_ROW } from '../subcommand-help.js';
import { keyCount, killLong, runScript } from './run-script.js';
import { KEY_USAGE_NOTE, READ_KEYS, SCRIPT_KEYS } from './script-keys.js';

const NO_SCRIPT = 'NOSCRIPT No matching script. Please use EVAL.';
const SHORT_BYTES_MAX = 1024;
const LOOKUPS_PER_STEP = 1_024;
const SHA_LENGTH = 40;
const SHA = /^[0-9a-f]{40}$/;

function evalHandler(isReadonly: boolean): Handler {
  return (call) => run(call, scriptOf(call.args[1]), isReadonly);
}

/**
 * Cache of recent short scripts, keyed by length. Clients resend the same scripts, and SHA-1 costs more than a typical
 * command.
 */
const recentScripts = new Map<number, Script>();

function scriptOf(sent: Buffer): Script {
  const known = recentScripts.get(sent.length);
  if (known?.text.equals(sent) === true) return known;
  const text = Buffer.from(sent);
  const script = { sha: sha1(text), text };
  if (text.length <= SHORT_BYTES_MAX) recentScripts.set(text.length, script);
  return script;
}

/** The script or function that a request calls, if this node has cached it. */
export function knownScriptOf(server: Server, { fullName }: Command, args: readonly Buffer[]): Script | undefined {
  if (fullName.startsWith('fcall')) return functionOf(server, args[1])?.script;
  const sha = fullName.startsWith('evalsha') ? binaryText(args[1]).toLowerCase() : scriptOf(args[1]).sha;
  const text = server.node.scripts.get(sha);
  const heading = text && parseScriptShebang({ sha, text });
  return typeof heading === 'object' ? heading.script : undefined;
}

/** Whether a request calls a script or function that declares `no-writes`. False if this node does not know it. */
export function declaresNoWrites(server: Server, { fullName }: Command, args: readonly Buffer[]): boolean {
  if (fullName === 'fcall') return functionOf(server, args[1])?.flags.includes('no-writes') === true;
  const text = fullName === 'evalsha' ? server.node.scripts.get(binaryText(args[1]).toLowerCase()) : args[1];
  const heading = text && parseScriptShebang({ sha: '', text });
  return typeof heading === 'object' && heading.flags?.includes('no-writes') === true;
}

function evalShaHandler(isReadonly: boolean): Handler {
  return (call) => {
    const { server, connection, slot, args } = call;
    const sha = binaryText(args[1]).toLowerCase();
    const known = server.node.scripts.get(sha);
    if (known !== undefined) return run(call, { sha, text: known }, isReadonly);
    const count = sha.length === SHA_LENGTH ? keyCount(args, NOT_AN_INTEGER) : 0;
    if (typeof count === 'string') return refuse(server, slot, count);
    if (!SHA.test(sha)) return refuse(server, slot, NO_SCRIPT);
    // Hold the client's later requests while fetching the script: they may depend on its writes.
    connection.requests.runExclusive(slot, () => {
      void server.node.scripts.find(sha).then((text) => {
        if (text === undefined) refuse(server, slot, NO_SCRIPT);
        else run(call, { sha, text }, isReadonly);
      });
    });
  };
}

function run(call: Call, given: Script, isReadonly: boolean) {
  const { server, slot, args } = call;
  const count = keyCount(args, NOT_AN_INTEGER);
  if (typeof count === 'string') return refuse(server, slot, count);
  const heading = parseScriptShebang(given);
  if (typeof heading === 'string') return refuse(server, slot, heading, 'latin1');
  const { script, flags } = heading;
  // Cache the script now, because the next pipelined command may be an `EVALSHA` for it.
  const { scripts } = server.node;
  if (scripts.get(given.sha) === undefined && server.scripting.engine.compileError(script) === undefined)
    scripts.add(given.sha, given.text);
  runScript(call, count, { script, flags, isReadonly });
}

const load: Handler = ({ server, slot, args }) => {
  const text = Buffer.from(args[2]);
  const sha = sha1(text);
  const heading = parseScriptShebang({ sha, text });
  if (typeof heading === 'string') return refuse(server, slot, heading, 'latin1');
  const error = server.scripting.engine.compileError(heading.script);
  if (error !== undefined) return refuse(server, slot, `ERR ${error}`, 'latin1');
  server.node.scripts.add(sha, text);
  slot.out.bulkText(sha);
  slot.complete();
};

const exists: Handler = ({ server, slot, args }) => {
  void findAll(server, args.slice(2)).then((found) => respond(slot, found));
};

/** Returns 1 for each script that some node has, and otherwise 0. */
async function findAll({ node, timers }: Server, digests: readonly Buffer[]): Promise<number[]> {
  const found: number[] = [];
  for (let from = 0; from < digests.length; from += LOOKUPS_PER_STEP) {
    if (from > 0) await endOfTick(timers);
    const shas = digests.slice(from, from + LOOKUPS_PER_STEP).map((sha) => sha.toString('latin1').toLowerCase());
    const texts = await Promise.all(shas.map((sha) => (SHA.test(sha) ? node.scripts.find(sha) : undefined)));
    for (const text of texts) found.push(text === undefined ? 0 : 1);
  }
  return found;
}

const flush: Handler = ({ server, connection, slot, args }) => {
  if (args.length > 3 || (args.length === 3 && !['SYNC', 'ASYNC'].includes(keyword(args[2])))) {
    return refuse(server, slot, 'ERR SCRIPT FLUSH only support SYNC|ASYNC option');
  }
  // Wait for the client's earlier scripts: a leader caches each one that is forwarded to it.
  connection.requests.runExclusive(slot, () => {
    void server.node.scripts.flush().then(() => {
      slot.out.ok();
      slot.complete();
    });
  });
};

const show: Handler = ({ server, slot, args }) => {
  const sha = args[2].toString('latin1').toLowerCase();
  const found = SHA.test(sha) ? server.node.scripts.find(sha) : Promise.resolve(undefined);
  void found.then((text) => {
    if (text === undefined) return refuse(server, slot, 'NOSCRIPT No matching script.');
    slot.out.bulk(text);
    slot.complete();
  });
};

/** There is no step debugger, because scripts run atomically. */
const debug: Handler = ({ server, slot, args }) => {
  const mode = keyword(args[2]);
  if (!['YES', 'SYNC', 'NO'].includes(mode)) return refuse(server, slot, 'ERR Use SCRIPT DEBUG YES/SYNC/NO');
  if (mode !== 'NO') return refuse(server, slot, 'ERR SCRIPT DEBUG not allowed: there is no debugger here');
  slot.out.ok();
  slot.complete();
};

export const scriptCommands: readonly CommandRow[] = [
  {
    name: 'eval',
    complexity: 'That of the script, plus acquiring its keys',
    summary: 'Run a Lua script atomically',
    isShown: 'first',
    run: evalHandler(false),
    keys: { ...SCRIPT_KEYS, notes: `${KEY_USAGE_NOTE}, RW and UPDATE` },
  },
  {
    name: 'eval_ro',
    complexity: 'That of EVAL',
    summary: 'Run a read-only Lua script',
    isShown: 'first',
    run: evalHandler(true),
    keys: { ...READ_KEYS, notes: `${KEY_USAGE_NOTE}, RO and ACCESS` },
  },
  {
    name: 'evalsha',
    complexity: 'That of EVAL',
    summary: 'Run a cached Lua script atomically',
    isShown: 'first',
    run: evalShaHandler(false),
    keys: SCRIPT_KEYS,
  },
  {
    name: 'evalsha_ro',
    complexity: 'That of EVAL',
    summary: 'Run a cached read-only Lua script',
    isShown: 'first',
    run: evalShaHandler(true),
    keys: READ_KEYS,
  },
  {
    name: 'script',
    summary: 'Manage cached and running Lua scripts',
    complexity: 'See each subcommand',
    run: runSubcommand,
    subcommands: [
      { name: 'load', summary: 'Cache a script for EVALSHA on any node', run: load },
      { name: 'exists', summary: 'Check whether scripts are cached on any node', run: exists },
      { name: 'flush', summary: 'Flush the script cache on all reachable nodes', run: flush },
      {
        name: 'kill',
        summary: 'Kill the long-running scripts on this node and discard their writes',
        run: (call) => killLong(call, 'SCRIPT'),
      },
      { name: 'show', summary: 'Return the source of a cached script', run: show },
      { name: 'debug', summary: 'Accepts only NO: there is no debugger', run: debug },
      HELP_ROW,
    ],
  },
];
