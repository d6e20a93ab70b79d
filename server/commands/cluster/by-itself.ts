/**
 * Subcommands of `CLUSTER` by which an operator of Redis moves slots and replaces masters. Here the cluster does it by itself. They answer
 * as Redis does where there is nothing to do.
 */
import { keyword } from '../arguments/words.js';
import { type Call, type CommandRow, refuse } from '../command.js';

const BY_ITSELF = 'ERR The ring assigns the slots. Nodes come and go with CLUSTER MEET and CLUSTER FORGET.';

function refused(name: string, error = BY_ITSELF): CommandRow {
  return {
    name,
    summary: 'Always refused: the cluster does this by itself',
    run: ({ server, slot }) => refuse(server, slot, error),
  };
}

function busy(name: string): CommandRow {
  return {
    ...refused(name),
    run: ({ server, slot, args }) => refuse(server, slot, `ERR Slot ${Number(args[2])} is already busy`),
  };
}

function answering(name: string, summary: string, write: (out: Call['slot']['out']) => void): CommandRow {
  return {
    name,
    summary,
    run: ({ slot }) => {
      write(slot.out);
      slot.complete();
    },
  };
}

/** There are never any migrations: `STATUS` and `CANCEL` have nothing to tell. */
function runMigration({ server, slot, args }: Call): void {
  const what = keyword(args[2]);
  if (what !== 'STATUS' && what !== 'CANCEL') {
    refuse(server, slot, BY_ITSELF);
    return;
  }
  if (what === 'STATUS') slot.out.array(0);
  else slot.out.integer(0);
  slot.complete();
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
  answering('getslotmigrations', 'Tells of no migrations: slots move by themselves', (out) => out.array(0)),
  answering('bumpepoch', 'Answers that there is no later epoch', (out) => out.simple('STILL 0')),
  answering('saveconfig', 'Answers OK: who is in the cluster is always stored', (out) => out.ok()),
  {
    name: 'migration',
    summary: 'Tells of no migrations, and begins none: slots move by themselves',
    run: runMigration,
  },
];
