import { keyword } from '../arguments/words.js';
import { type Call, type CommandRow, refuse } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { respond } from '../reply.js';
import { isToldOfNodeBy } from '../scan-scope.js';

function time({ server, slot }: Call) {
  const nowMs = server.clock.nowMs();
  respond(slot, [String(Math.trunc(nowMs / 1000)), String(Math.trunc((nowMs % 1000) * 1000))]);
}

/** As it is between earlier and later requests; an incomplete count is an error, not a number. */
function databaseSize({ server, connection, slot }: Call) {
  connection.requests.runAlone(slot, () => {
    if (isToldOfNodeBy('dbsize', server, connection)) {
      respond(slot, server.node.countLedKeys(connection.db));
      return;
    }
    server.node.countKeys(connection.db, (count, missing) => {
      if (missing > 0) {
        return refuse(server, slot, `CLUSTERDOWN no reachable node holds ${missing} of the partitions: can't count`);
      }
      respond(slot, count);
    });
  });
}

/** `FAILOVER` asks for nothing more: other nodes take over in any case. */
const SHUTDOWN_WORDS = ['SAVE', 'NOSAVE', 'NOW', 'FORCE', 'ABORT', 'SAFE', 'FAILOVER'];

function shutDown({ server, connection, args, slot }: Call) {
  const options = new Set(args.slice(1).map(keyword));
  const isKnown = [...options].every((option) => SHUTDOWN_WORDS.includes(option));
  const isContradiction = options.has('SAVE') && options.has('NOSAVE');
  if (!isKnown || isContradiction || (options.has('ABORT') && args.length > 2)) fail(SYNTAX_ERROR);
  if (options.has('ABORT')) fail('ERR No shutdown in progress.');
  // As a primary of a Valkey Cluster does.
  if (options.has('SAFE') && !options.has('FORCE')) {
    fail('ERR SHUTDOWN SAFE is refused by a node that has slots. Leave out SAFE, or add FORCE.');
  }
  // Success has no answer but the end of the connection.
  connection.replies.setMode('off', slot);
  slot.complete();
  server.shutDown();
}

export const serverCommands: readonly CommandRow[] = [
  { name: 'time', summary: 'Tells the time of this node in seconds and microseconds', run: time },
  {
    name: 'dbsize',
    tips: [],
    complexity: 'O(N) where N is the number of nodes',
    summary: 'Counts the keys of the database in the whole cluster, or of this node (`scan-scope`)',
    run: databaseSize,
  },
  {
    name: 'shutdown',
    complexity: 'O(N) where N is the number of writes not yet stored',
    summary: 'Stores what is not yet stored and stops this node',
    run: shutDown,
  },
];
