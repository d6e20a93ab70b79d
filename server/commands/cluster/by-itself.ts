/**
 * Subcommands of `CLUSTER` by which an operator of Redis moves slots and replaces masters. Here the cluster does it by itself. They answer
 * as Redis does where there is nothing to do.
 */
import { keyword } from '../arguments/words.js';
import { always, type Call, type CommandRow } from '../command.js';
import { fail } from '../command-error.js';
import { OK, respond, simple } from '../reply.js';

const BY_ITSELF = 'ERR The ring assigns the slots. Nodes come and go with CLUSTER MEET and CLUSTER FORGET.';

function refused(name: string, error = BY_ITSELF): CommandRow {
  return {
    name,
    summary: 'Always refused: the cluster does this by itself',
    run: () => fail(error),
  };
}

function busy(name: string): CommandRow {
  return {
    ...refused(name),
    run: ({ args }) => fail(`ERR Slot ${Number(args[2])} is already busy`),
  };
}

/** There are never any migrations: `STATUS` and `CANCEL` have nothing to tell. */
function runMigration({ slot, args }: Call): void {
  const what = keyword(args[2]);
  if (what !== 'STATUS' && what !== 'CANCEL') fail(BY_ITSELF);
  respond(slot, what === 'STATUS' ? [] : 0);
}

export const byItselfRows: readonly CommandRow[] = [
  busy('addslots'),
  busy('addslotsrange'),
  refused('delslots'),
  refused('delslotsrange'),
  refused('flushslots', 'ERR DB must be empty to perform CLUSTER FLUSHSLOTS.'),
  refused('flushslot'),
  refused('setslot'),
  refused('set-config-epoch', 'ERR Node config epoch is already non-zero'),
  refused('failover', 'ERR You should send CLUSTER FAILOVER to a replica'),
  refused('replicate', 'ERR To set a master the node must be empty and without assigned slots.'),
  refused('reset', "ERR CLUSTER RESET can't be called with master nodes containing keys"),
  refused('migrateslots'),
  refused('syncslots'),
  refused('cancelslotmigrations', 'ERR No migrations ongoing'),
  { name: 'getslotmigrations', summary: 'Tells of no migrations: slots move by themselves', run: always([]) },
  { name: 'bumpepoch', summary: 'Answers that there is no later epoch', run: always(simple('STILL 0')) },
  { name: 'saveconfig', summary: 'Answers OK: who is in the cluster is always stored', run: always(OK) },
  {
    name: 'migration',
    summary: 'Tells of no migrations, and begins none: slots move by themselves',
    run: runMigration,
  },
];
