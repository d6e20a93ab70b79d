/** `CLIENT PAUSE`, `CLIENT UNPAUSE` and `CLIENT UNBLOCK`. */

import { keyword, parseInt64 } from '../arguments/words.js';
import { type Call, type CommandRow, refuse } from '../command.js';
import { NOT_AN_INTEGER } from '../command-error.js';
import { subcommandFault } from '../subcommand-help.js';

const MODE_REFUSED = 'ERR CLIENT PAUSE mode must be WRITE or ALL';

function pause({ server, args, slot }: Call) {
  if (args.length > 4) return refuse(server, slot, subcommandFault(args), 'latin1');
  const mode = args[3] === undefined ? 'ALL' : keyword(args[3]);
  if (mode !== 'ALL' && mode !== 'WRITE') return refuse(server, slot, MODE_REFUSED);
  const ms = args[2] && parseInt64(args[2]);
  if (ms === undefined) return refuse(server, slot, 'ERR timeout is not an integer or out of range');
  if (ms < 0n) return refuse(server, slot, 'ERR timeout is negative');
  slot.out.ok();
  slot.complete();
  server.pause.begin(Number(ms), mode === 'WRITE');
}

function unpause({ server, slot }: Call) {
  slot.out.ok();
  slot.complete();
  if (server.pause.isOn) server.pause.end();
}

function unblock({ server, args, slot }: Call) {
  if (args.length > 4) return refuse(server, slot, subcommandFault(args), 'latin1');
  const reason = args[3] === undefined ? 'TIMEOUT' : keyword(args[3]);
  if (reason !== 'TIMEOUT' && reason !== 'ERROR') {
    return refuse(server, slot, 'ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR');
  }
  const id = args[2] && parseInt64(args[2]);
  if (id === undefined) return refuse(server, slot, NOT_AN_INTEGER);
  const block = server.clients.byId(Number(id))?.block;
  const ends = block?.mayEnd === true && block.end === undefined;
  if (ends) block.end = reason === 'ERROR' ? 'error' : 'timeout';
  slot.out.integer(ends ? 1 : 0);
  slot.complete();
  if (ends) block.ended?.();
}

export const pauseSubcommands: readonly CommandRow[] = [
  {
    name: 'pause',
    summary: 'Lets all commands that clients send to this node wait for a time, or only those that write',
    run: pause,
  },
  {
    name: 'unpause',
    complexity: 'O(N) where N is the number of commands that wait',
    summary: 'Ends a pause',
    run: unpause,
  },
  { name: 'unblock', summary: 'Ends the wait of a client: in WAIT, BLPOP and their like', run: unblock },
];
