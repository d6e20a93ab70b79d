import { clientLine } from '../../net/client-line.js';
import type { ClientConnection } from '../../net/connection.js';
import { isPrintableWord, nameRefusal } from '../arguments/printable-word.js';
import { keyword } from '../arguments/words.js';
import { type Call, type CommandRow, type Handler, refuse, runSubcommand } from '../command.js';
import { SYNTAX_ERROR } from '../command-error.js';
import { HELP_ROW } from '../subcommand-help.js';
import { filteredClients } from './client-filters.js';
import { pauseSubcommands } from './client-pause.js';
import { trackingSubcommands } from './tracking.js';

function id({ connection, slot }: Call) {
  slot.out.integer(connection.id);
  slot.complete();
}

function info({ server, connection, slot }: Call) {
  slot.out.verbatim('txt', `${clientLine(connection, server.clock.monotonicUs())}\n`);
  slot.complete();
}

function list({ server, connection, args, slot }: Call) {
  const listed = filteredClients(server, connection, args, 'LIST');
  if (typeof listed === 'string') return refuse(server, slot, listed, 'latin1');
  const nowUs = server.clock.monotonicUs();
  slot.out.verbatim('txt', listed.map((client) => `${clientLine(client, nowUs)}\n`).join(''));
  slot.complete();
}

function kill(call: Call) {
  const { server, connection, args, slot } = call;
  if (args.length === 3) return killAt(call, args[2]?.toString());
  const victims = filteredClients(server, connection, args, 'KILL');
  if (typeof victims === 'string') return refuse(server, slot, victims, 'latin1');
  slot.out.integer(victims.length);
  slot.complete();
  for (const victim of victims) end(victim, connection);
}

/** The older form: `CLIENT KILL ip:port`. */
function killAt({ server, connection, slot }: Call, address: string | undefined) {
  const victim = [...server.clients].find((client) => client.address === address);
  if (victim === undefined) return refuse(server, slot, 'ERR No such client');
  slot.out.ok();
  slot.complete();
  end(victim, connection);
}

/** A client that kills its own connection still gets the reply. */
function end(victim: ClientConnection, killer: ClientConnection): void {
  if (victim === killer) victim.closeAfterReplies();
  else victim.close('it was killed by CLIENT KILL');
}

function getName({ connection, slot }: Call) {
  if (connection.name === '') slot.out.nullBulk();
  else slot.out.bulkText(connection.name);
  slot.complete();
}

function setName({ server, connection, args, slot }: Call) {
  const name = args[2]?.toString('latin1') ?? '';
  const refusal = nameRefusal(name);
  if (refusal !== undefined) return refuse(server, slot, refusal);
  connection.name = name;
  slot.out.ok();
  slot.complete();
}

function setInfo({ server, connection, args, slot }: Call) {
  const attribute = keyword(args[2]);
  const value = args[3]?.toString('latin1') ?? '';
  if (attribute !== 'LIB-NAME' && attribute !== 'LIB-VER') {
    return refuse(server, slot, `ERR Unrecognized option '${args[2]?.toString('latin1') ?? ''}'`, 'latin1');
  }
  if (!isPrintableWord(value)) {
    return refuse(
      server,
      slot,
      `ERR ${attribute.toLowerCase()} cannot contain spaces, newlines or special characters.`,
    );
  }
  if (attribute === 'LIB-NAME') connection.libraryName = value;
  else connection.libraryVersion = value;
  slot.out.ok();
  slot.complete();
}

/** No client is sent elsewhere, whatever it can do. */
function claim({ connection, args, slot }: Call) {
  if (args.slice(2).some((capability) => keyword(capability) === 'REDIRECT')) connection.capabilities = 'r';
  slot.out.ok();
  slot.complete();
}

function beSource({ server, args, slot }: Call) {
  if (keyword(args[2]) !== 'OFF') return refuse(server, slot, 'ERR Server is not in import mode');
  slot.out.ok();
  slot.complete();
}

function reply({ server, connection, args, slot }: Call) {
  switch (keyword(args[2])) {
    case 'ON':
      connection.replies.setMode('on', slot);
      slot.out.ok();
      return slot.complete();
    case 'OFF':
      connection.replies.setMode('off', slot);
      return slot.complete();
    case 'SKIP':
      connection.replies.setMode('skip', slot);
      return slot.complete();
    default:
      return refuse(server, slot, SYNTAX_ERROR);
  }
}

/** A setting that is kept and shown, but has no other effect: no client is evicted, and reads leave no trace. */
function onOff(set: (connection: ClientConnection, on: boolean) => void): Handler {
  return ({ server, connection, args, slot }) => {
    const word = keyword(args[2]);
    if (word !== 'ON' && word !== 'OFF') return refuse(server, slot, SYNTAX_ERROR);
    set(connection, word === 'ON');
    slot.out.ok();
    slot.complete();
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
