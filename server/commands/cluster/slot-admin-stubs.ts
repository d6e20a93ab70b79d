/**
 * Stubs for the `CLUSTER` subcommands that move slots and fail over masters in Redis. Cartwheel does both
 * automatically, so the stubs reply as Redis does when there is nothing to do.
 */
import { keyword } from '../arguments/words.js';
import { always, alwaysRefused, type Call, type CommandRow } from '../command.js';
import { fail } from '../command-error.js';
import { OK, respond, simple } from '../reply.js';

const SLOTS_ARE_AUTOMATIC = 'ERR The ring assigns the slots. Nodes come and go with CLUSTER MEET and CLUSTER FORGET.';

function refused(name: string, error = SLOTS_ARE_AUTOMATIC): CommandRow {
  return alwaysRefused(name, 'the cluster does this automatically', error);
}

function busy(name: string): CommandRow {
  return {
    ...refused(name),
    run: ({ args }) => fail(`ERR Slot ${Number(args[2])} is already busy`),
  };
}

/** Slot migrations never exist, so `STATUS` and `CANCEL` return empty results. */
function runMigration({ slot, args }: Call): void {
  const action = keyword(args[2]);
  if (action !== 'STATUS' && action !== 'CANCEL') fail(SLOTS_ARE_AUTOMATIC);
  respond(slot, action === 'STATUS' ? [] : 0);
}

export const slotAdminStubs: readonly CommandRow[] = [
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
  { name: 'getslotmigrations', summary: 'Returns an empty list: slots are rebalanced automatically', run: always([]) },
  { name: 'bumpepoch', summary: 'Always replies STILL 0', run: always(simple('STILL 0')) },
  { name: 'saveconfig', summary: 'Replies OK: cluster membership is always persisted', run: always(OK) },
  {
    name: 'migration',
    summary: 'Reports no migrations and starts none: slots are rebalanced automatically',
    run: runMigration,
  },
];
