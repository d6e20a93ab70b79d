/** `EVAL` and its kin, and `SCRIPT`. A script is one step, as a transaction is. */

import { binaryText } from '../../../cluster/bytes/short-bytes.js';
import { scriptHeading } from '../../scripting/headings.js';
import { sha1 } from '../../scripting/host-functions.js';
import type { Script } from '../../scripting/script-host.js';
import { keyword } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, refuse, runSubcommand } from '../command.js';
import { NOT_AN_INTEGER } from '../command-error.js';
import { HELP_ROW } from '../subcommand-help.js';
import { keyCount, killLong, runScript } from './run-script.js';
import { READ_KEYS, SCRIPT_KEYS, UNTOLD } from './script-keys.js';
import { engine } from './script-operation.js';

const NO_SCRIPT = 'NOSCRIPT No matching script. Please use EVAL.';
const SHORT_BYTES_MAX = 1024;
const SHA = /^[0-9a-f]{40}$/;

function evaluating(isReadonly: boolean): Handler {
  return (call) => run(call, scriptOf(call.args[1]), isReadonly);
}

/** Short scripts that were sent lately, by their length. Clients send the same ones again and again, and a hash takes longer than a command. */
const lately = new Map<number, Script>();

function scriptOf(sent: Buffer): Script {
  const known = lately.get(sent.length);
  if (known?.text.equals(sent) === true) return known;
  const text = Buffer.from(sent);
  const script = { sha: sha1(text), text };
  if (text.length <= SHORT_BYTES_MAX) lately.set(text.length, script);
  return script;
}

function evaluatingKnown(isReadonly: boolean): Handler {
  return (call) => {
    const { server, connection, slot, args } = call;
    const sha = binaryText(args[1]).toLowerCase();
    const known = server.node.scripts.get(sha);
    if (known !== undefined) return run(call, { sha, text: known }, isReadonly);
    if (!SHA.test(sha)) return refuse(server, slot, NO_SCRIPT);
    // What the client has sent behind it may be about what the script changes.
    connection.requests.runAlone(slot, () => {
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
  const heading = scriptHeading(given);
  if (typeof heading === 'string') return refuse(server, slot, heading, 'latin1');
  const { script, flags } = heading;
  // Known from now on, as the next command of a pipeline may name it by its hash.
  const { scripts } = server.node;
  if (scripts.get(given.sha) === undefined && engine.fault(script) === undefined) scripts.add(given.sha, given.text);
  runScript(call, count, { script, flags, isReadonly });
}

const load: Handler = ({ server, slot, args }) => {
  const text = Buffer.from(args[2]);
  const sha = sha1(text);
  const heading = scriptHeading({ sha, text });
  if (typeof heading === 'string') return refuse(server, slot, heading, 'latin1');
  const fault = engine.fault(heading.script);
  if (fault !== undefined) return refuse(server, slot, `ERR ${fault}`, 'latin1');
  server.node.scripts.add(sha, text);
  slot.out.bulkText(sha);
  slot.complete();
};

const exists: Handler = ({ server, slot, args }) => {
  const shas = args.slice(2).map((argument) => argument.toString('latin1').toLowerCase());
  const looks = shas.map((sha) => (SHA.test(sha) ? server.node.scripts.find(sha) : undefined));
  void Promise.all(looks).then((texts) => {
    slot.out.array(texts.length);
    for (const text of texts) slot.out.integer(text === undefined ? 0 : 1);
    slot.complete();
  });
};

const flush: Handler = ({ server, slot, args }) => {
  if (args.length > 3 || !['', 'SYNC', 'ASYNC'].includes(keyword(args[2] ?? Buffer.alloc(0)))) {
    return refuse(server, slot, 'ERR SCRIPT FLUSH only support SYNC|ASYNC option');
  }
  void server.node.scripts.forget().then(() => {
    slot.out.ok();
    slot.complete();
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

/** A script is one step: nobody can go through it line by line. */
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
    summary: 'Run a Lua script as one step',
    isShown: 'first',
    run: evaluating(false),
    keys: { ...SCRIPT_KEYS, notes: `${UNTOLD}, RW and UPDATE` },
  },
  {
    name: 'eval_ro',
    summary: 'Run a Lua script that writes nothing',
    isShown: 'first',
    run: evaluating(true),
    keys: { ...READ_KEYS, notes: `${UNTOLD}, RO and ACCESS` },
  },
  {
    name: 'evalsha',
    summary: 'Run a Lua script that a node knows, as one step',
    isShown: 'first',
    run: evaluatingKnown(false),
    keys: SCRIPT_KEYS,
  },
  {
    name: 'evalsha_ro',
    summary: 'Run a Lua script that a node knows and that writes nothing',
    isShown: 'first',
    run: evaluatingKnown(true),
    keys: READ_KEYS,
  },
  {
    name: 'script',
    summary: 'About scripts',
    complexity: 'Depends on subcommand.',
    run: runSubcommand,
    subcommands: [
      { name: 'load', summary: 'Keep a script for EVALSHA. All nodes find it', run: load },
      { name: 'exists', summary: 'Tell of each script whether a node knows it', run: exists },
      { name: 'flush', summary: 'Forget all scripts, on all nodes that can be reached', run: flush },
      {
        name: 'kill',
        summary: 'End the scripts that run for long on this node. They write nothing',
        run: (call) => killLong(call, 'SCRIPT'),
      },
      { name: 'show', summary: 'Tells the text of a script that a node knows', run: show },
      { name: 'debug', summary: 'Refused but for NO: there is no debugger', run: debug },
      HELP_ROW,
    ],
  },
];
