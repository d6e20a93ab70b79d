import { sleep } from '../../../cluster/ports/timers.js';
import { keyword } from '../arguments/words.js';
import { hasWriteInFlight } from '../checks/writes.js';
import { type Call, type CommandRow, refuse } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { respond } from '../reply.js';
import { isNodeScopedFor } from '../scan-scope.js';
import type { Server } from '../server.js';
import { runSave } from './persistence.js';

function time({ job, slot }: Call) {
  const nowMs = job.nowMs();
  respond(slot, [String(Math.trunc(nowMs / 1000)), String(Math.trunc((nowMs % 1000) * 1000))]);
}

/**
 * `DBSIZE` runs after the connection's earlier requests and before its later ones. It fails rather than return an
 * incomplete count.
 */
function databaseSize({ server, connection, job, slot }: Call) {
  connection.requests.runAsFence(slot, 'listing', () => {
    if (isNodeScopedFor('dbsize', server, connection)) {
      respond(slot, server.node.countLedKeys(job.db));
      return;
    }
    void countAllKeys(server, job.db).then((count) =>
      typeof count === 'string' ? refuse(server, slot, count) : respond(slot, count),
    );
  });
}

/** Returns the number of keys in the cluster, or an error message. */
export function countAllKeys({ node }: Server, db: number): Promise<number | string> {
  return new Promise((resolve) => {
    node.countKeys(db, (count, missing) =>
      resolve(missing === 0 ? count : `CLUSTERDOWN no reachable node holds ${missing} of the partitions: can't count`),
    );
  });
}

/** `FAILOVER` has no effect, because other nodes always take over. */
const SHUTDOWN_OPTIONS = ['SAVE', 'NOSAVE', 'NOW', 'FORCE', 'ABORT', 'SAFE', 'FAILOVER'];
/** How long `SHUTDOWN SAVE` waits for the writes in flight, and how often it checks them. */
const WRITES_WAIT_MS = 10_000;
const WRITES_POLL_MS = 10;

/** Rejects if the writes from before the pause do not end in time, unless `isForced`. */
async function saveAfterWrites(call: Call, pausedUs: number, isForced: boolean): Promise<void> {
  const { clients, clock, log, saves, timers } = call.server;
  while ([...clients].some((client) => hasWriteInFlight(client, pausedUs))) {
    if (clock.monotonicUs() - pausedUs > WRITES_WAIT_MS * 1000) {
      log.error({}, 'SHUTDOWN SAVE has waited in vain for a running write or script');
      if (isForced) break;
      throw new Error('writes are still in flight');
    }
    await sleep(timers, WRITES_POLL_MS);
  }
  if (saves.isInBackground) void saves.cancel();
  return runSave(call, false);
}

function shutDown(call: Call) {
  const { server, connection, args, slot } = call;
  const options = new Set(args.slice(1).map(keyword));
  const isKnown = [...options].every((option) => SHUTDOWN_OPTIONS.includes(option));
  const isContradiction = options.has('SAVE') && options.has('NOSAVE');
  if (!isKnown || isContradiction || (options.has('ABORT') && args.length > 2)) fail(SYNTAX_ERROR);
  if (options.has('ABORT')) fail('ERR No shutdown in progress.');
  // Reject `SAFE`, as a Valkey Cluster primary does.
  if (options.has('SAFE') && !options.has('FORCE')) {
    fail('ERR SHUTDOWN SAFE is refused by a node that has slots. Leave out SAFE, or add FORCE.');
  }
  const stop = (): void => {
    // On success there is no reply: the connection just closes.
    connection.replies.setMode('off', slot);
    slot.complete();
    server.shutDown();
  };
  if (!options.has('SAVE')) return stop();
  connection.requests.runExclusive(slot, () => {
    // The dump must have every write that this node has acknowledged.
    const resumeWrites = server.pause.stopWrites();
    const pausedUs = server.clock.monotonicUs();
    const saved = server.saves.runFinal(() => saveAfterWrites(call, pausedUs, options.has('FORCE')));
    saved.then(stop, () => {
      if (options.has('FORCE')) return stop();
      resumeWrites();
      refuse(server, slot, 'ERR Errors trying to SHUTDOWN. Check logs.');
    });
  });
}

export const serverCommands: readonly CommandRow[] = [
  { name: 'time', summary: 'Returns the time of this node in seconds and microseconds', run: time },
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
    summary: 'Flushes pending writes to disk and stops this node',
    run: shutDown,
  },
];
