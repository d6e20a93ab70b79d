import { clientLine } from '../../net/connection/client-line.js';
import type { ClientConnection } from '../../net/connection/connection.js';
import { isPrintableWord, nameRefusal } from '../arguments/printable-word.js';
import { keyword } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, runSubcommand } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { OK, respond, verbatim } from '../reply.js';
import { HELP_ROW } from '../subcommand-help.js';
import { filteredClients } from './client-filters.js';
import { pauseSubcommands } from './client-pause.js';
import { trackingSubcommands } from './tracking.js';

function id({ connection, slot }: Call) {
  respond(slot, connection.id);
}

function info({ server, connection, slot }: Call) {
  respond(slot, verbatim(`${clientLine(connection, server.clock.monotonicUs())}\n`));
}

function list({ server, connection, args, slot }: Call) {
  const listed = filteredClients(server, connection, args, 'LIST');
  const nowUs = server.clock.monotonicUs();
  respond(slot, verbatim(listed.map((client) => `${clientLine(client, nowUs)}\n`).join('')));
}

function kill(call: Call) {
  const { server, connection, args, slot } = call;
  if (args.length === 3) return killAt(call, args[2]?.toString());
  const victims = filteredClients(server, connection, args, 'KILL');
  respond(slot, victims.length);
  for (const victim of victims) end(victim, connection);
}

/** The older form: `CLIENT KILL ip:port`. */
function killAt({ server, connection, slot }: Call, address: string | undefined) {
  const victim = [...server.clients].find((client) => client.address === address);
  if (victim === undefined) fail('ERR No such client');
  respond(slot, OK);
  end(victim, connection);
}

/** A client that kills its own connection still gets the reply. */
function end(victim: ClientConnection, killer: ClientConnection): void {
  if (victim === killer) victim.closeAfterReplies();
  else victim.close('it was killed by CLIENT KILL');
}

function getName({ connection, slot }: Call) {
  respond(slot, connection.name === '' ? undefined : connection.name);
}

function setName({ connection, args, slot }: Call) {
  const name = args[2]?.toString('latin1') ?? '';
  const refusal = nameRefusal(name);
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
    fail(`ERR ${attribute.toLowerCase()} cannot contain spaces, newlines or special characters.`);
  }
  if (attribute === 'LIB-NAME') connection.libraryName = value;
  else connection.libraryVersion = value;
  respond(slot, OK);
}

/** No client is sent elsewhere, whatever it can do. */
function claim({ connection, args, slot }: Call) {
  if (args.slice(2).some((capability) => keyword(capability) === 'REDIRECT')) connection.capabilities = 'r';
  respond(slot, OK);
}

function beSource({ args, slot }: Call) {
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

/** A setting that is kept and shown, but has no other effect: no client is evicted, and reads leave no trace. */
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
  { name: 'id', summary: 'Tells the number of this connection', run: id },
  { name: 'info', summary: 'Describes this connection', run: info },
  { name: 'list', complexity: PER_CLIENT, summary: 'Describes the connections of this node', run: list },
  { name: 'kill', complexity: PER_CLIENT, summary: 'Closes connections of this node', run: kill },
  { name: 'getname', summary: 'Tells the name of this connection', run: getName },
  { name: 'setname', summary: 'Names this connection', run: setName },
  { name: 'setinfo', summary: 'Tells which library the client uses', run: setInfo },
  { name: 'reply', summary: 'Chooses whether commands are answered', run: reply },
  {
    name: 'no-evict',
    summary: 'Accepted for clients that ask: no client is ever evicted',
    run: onOff((connection, on) => {
      connection.isNoEvict = on;
    }),
  },
  {
    name: 'no-touch',
    summary: 'Accepted for clients that ask: reading a key leaves no trace',
    run: onOff((connection, on) => {
      connection.isNoTouch = on;
    }),
  },
  { name: 'capa', summary: 'Tells what the client can do: it may be sent to another node', run: claim },
  { name: 'import-source', summary: 'Refused but for OFF: keys are imported as others are written', run: beSource },
  ...trackingSubcommands,
  ...pauseSubcommands,
  HELP_ROW,
];

export const clientCommands: readonly CommandRow[] = [
  {
    name: 'client',
    complexity: 'Depends on subcommand.',
    summary: 'About the connections of this node',
    subcommands,
    run: runSubcommand,
  },
];
