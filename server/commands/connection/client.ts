import { formatClientInfo } from '../../net/connection/client-info.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import { clientNameError, isPrintableWord } from '../arguments/client-name.js';
import { keyword } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, runSubcommand } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { OK, respond, verbatim } from '../reply.js';
import { HELP_ROW } from '../subcommand-help.js';
import { killClients } from './client-kill.js';
import { listClients } from './client-list.js';
import { pauseSubcommands } from './client-pause.js';
import { trackingSubcommands } from './client-tracking.js';

function id({ connection, slot }: Call) {
  respond(slot, connection.id);
}

function info({ server, connection, slot }: Call) {
  respond(slot, verbatim(`${formatClientInfo(connection, server.clock.monotonicUs())}\n`));
}

function getName({ connection, slot }: Call) {
  respond(slot, connection.name === '' ? undefined : connection.name);
}

function setName({ connection, args, slot }: Call) {
  const name = args[2]?.toString('latin1') ?? '';
  const refusal = clientNameError(name);
  if (refusal !== undefined) fail(refusal);
  connection.name = name;
  respond(slot, OK);
}

function setInfo({ connection, args, slot }: Call) {
  const attribute = keyword(args[2]);
  const value = args[3]?.toString('latin1') ?? '';
  if (attribute !== 'LIB-NAME' && attribute !== 'LIB-VER') {
    fail(`ERR Unrecognized option '${args[2]?.toString('latin1') ?? ''}'`, 'latin1');
  }
  if (!isPrintableWord(value)) {
    fail(`ERR ${args[2]} cannot contain spaces, newlines or special characters.`);
  }
  if (attribute === 'LIB-NAME') connection.libraryName = value;
  else connection.libraryVersion = value;
  respond(slot, OK);
}

/** `CLIENT CAPA`. The `redirect` capability is recorded but has no effect. */
function capa({ connection, args, slot }: Call) {
  if (args.slice(2).some((capability) => keyword(capability) === 'REDIRECT')) connection.capabilities = 'r';
  respond(slot, OK);
}

function importSource({ args, slot }: Call) {
  if (keyword(args[2]) !== 'OFF') fail('ERR Server is not in import mode');
  respond(slot, OK);
}

function reply({ connection, args, slot }: Call) {
  const mode = keyword(args[2]).toLowerCase();
  if (mode !== 'on' && mode !== 'off' && mode !== 'skip') fail(SYNTAX_ERROR);
  connection.replies.setMode(mode, slot);
  if (mode === 'on') slot.out.ok();
  slot.complete();
}

/**
 * Handles an ON/OFF flag that is stored and displayed but has no effect: clients are never evicted, and reads do not
 * update access times.
 */
function onOff(set: (connection: ClientConnection, on: boolean) => void): Handler {
  return ({ connection, args, slot }) => {
    const word = keyword(args[2]);
    if (word !== 'ON' && word !== 'OFF') fail(SYNTAX_ERROR);
    set(connection, word === 'ON');
    respond(slot, OK);
  };
}

const PER_CLIENT = 'O(N) where N is the number of clients';

const subcommands: readonly CommandRow[] = [
  { name: 'id', summary: 'Returns the id of this connection', run: id },
  { name: 'info', summary: 'Describes this connection', run: info },
  {
    name: 'list',
    complexity: PER_CLIENT,
    summary: 'Describes the connections of this node, or of others by id or `client-list-scope`',
    run: listClients,
  },
  {
    name: 'kill',
    complexity: PER_CLIENT,
    summary: 'Closes connections of this node, or of any node by id',
    run: killClients,
  },
  { name: 'getname', summary: 'Returns the name of this connection', run: getName },
  { name: 'setname', summary: 'Names this connection', run: setName },
  { name: 'setinfo', summary: 'Sets the name or version of the client library', run: setInfo },
  { name: 'reply', summary: 'Chooses whether commands are answered', run: reply },
  {
    name: 'no-evict',
    summary: 'Accepted for compatibility: clients are never evicted',
    run: onOff((connection, on) => {
      connection.isNoEvict = on;
    }),
  },
  {
    name: 'no-touch',
    summary: 'Accepted for compatibility: has no effect on reads',
    run: onOff((connection, on) => {
      connection.isNoTouch = on;
    }),
  },
  { name: 'capa', summary: 'Declares client capabilities, such as support for redirects', run: capa },
  { name: 'import-source', summary: 'Accepts only OFF: imports use ordinary writes', run: importSource },
  ...trackingSubcommands,
  ...pauseSubcommands,
  HELP_ROW,
];

export const clientCommands: readonly CommandRow[] = [
  {
    name: 'client',
    complexity: 'See each subcommand',
    summary: 'Inspect and control connections',
    subcommands,
    run: runSubcommand,
  },
];
