/** The child process that copies for `REPLICAOF`, so that the node's clients do not wait for it. It talks to its node through pipes. */
import { Socket } from 'node:net';
import { NodeClient } from '../client/node-client.js';
import { INSIDE_VARIABLE, type InsideSource, PIPES } from '../commands/replication/follower-process.js';
import { Copying } from '../migration/from-redis/copying.js';
import { TakenOver, Unfollowable } from '../migration/from-redis/fault.js';
import { readFollowState, reportFailure } from '../migration/from-redis/follow-state.js';
import { SourceNodes } from '../migration/from-redis/source-nodes.js';
import { sourceTlsOptions } from '../migration/from-redis/source-tls.js';

/** A silent source must not keep the process alive after it was stopped. */
const STOP_MS = 10_000;

/** Writes to the node's log. */
function warn(reason: string): void {
  process.stderr.write(`${reason}\n`);
}

/** Returns the exit code. */
export async function followInside(): Promise<number> {
  const { id, address, tlsFiles, directory } = JSON.parse(process.env[INSIDE_VARIABLE] ?? '') as InsideSource;
  const pipes = PIPES.map((fd) => new NodeClient(new Socket({ fd, readable: true, writable: true }), 'the node'));
  const control = pipes.pop() as NodeClient;
  control.listen(
    () => undefined,
    () => process.exit(1),
  );
  const open = async (): Promise<NodeClient> => {
    const client = pipes.pop();
    // They break only when the node ends.
    if (client === undefined) throw new Unfollowable('the node has ended');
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
    const copying = new Copying({ open, source, nodes, id, state, directory, warn, onProblem: warn });
    process.on('SIGTERM', () => {
      copying.stop();
      setTimeout(() => process.exit(1), STOP_MS).unref();
    });
    await copying.run();
    return 0;
  } catch (error) {
    if (error instanceof TakenOver) return 0;
    const message = error instanceof Error ? error.message : String(error);
    warn(message);
    await reportFailure(control, id, message);
    return 1;
  }
}
