/**
 * The child process that replicates from the source for `REPLICAOF`, so that the work does not block the node's
 * clients. It talks to its node through pipes.
 */
import { Socket } from 'node:net';
import { NodeClient } from '../client/node-client.js';
import { type FollowerConfig, INSIDE_VARIABLE, PIPES } from '../commands/replication/follower-process.js';
import { FatalFollowError, TakenOver } from '../migration/from-redis/errors.js';
import { FollowRun } from '../migration/from-redis/follow-run.js';
import { readFollowState, reportFailure } from '../migration/from-redis/follow-state.js';
import { SourceNodes } from '../migration/from-redis/source-nodes.js';
import { sourceTlsOptions } from '../migration/from-redis/source-tls.js';

/** Deadline for exiting after SIGTERM, so that an unresponsive source can't keep the process alive. */
const STOP_MS = 10_000;

/** Writes to the node's log. */
function warn(reason: string): void {
  process.stderr.write(`${reason}\n`);
}

/** Returns the exit code. */
export async function runReplicaofChild(): Promise<number> {
  const { id, address, tlsFiles, directory } = JSON.parse(process.env[INSIDE_VARIABLE] ?? '') as FollowerConfig;
  const pipes = PIPES.map((fd) => new NodeClient(new Socket({ fd, readable: true, writable: true }), 'the node'));
  const control = pipes.pop() as NodeClient;
  control.listen(
    () => undefined,
    () => process.exit(1),
  );
  const open = async (): Promise<NodeClient> => {
    const client = pipes.pop();
    // Running out of pipes means a reconnect, and pipes only break when the node exits.
    if (client === undefined) throw new FatalFollowError('the node has stopped');
    return client;
  };
  process.on('SIGINT', () => undefined);
  try {
    const state = await readFollowState(control);
    const source = { ...address, tls: tlsFiles && sourceTlsOptions(tlsFiles) };
    const nodes = await SourceNodes.of(source, (problem) => {
      warn(problem);
      reportFailure(control, id, problem).catch((error: unknown) => warn(String(error)));
    });
    const replication = new FollowRun({ open, source, nodes, id, state, directory, warn, onProblem: warn });
    process.on('SIGTERM', () => {
      replication.stop();
      setTimeout(() => process.exit(1), STOP_MS).unref();
    });
    await replication.run();
    return 0;
  } catch (error) {
    if (error instanceof TakenOver) return 0;
    const message = error instanceof Error ? error.message : String(error);
    warn(message);
    await reportFailure(control, id, message);
    return 1;
  }
}
