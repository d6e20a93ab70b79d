/** `REPLICAOF`: the node has a process of its own copy the source, so that clients do not wait for that. It asks its node through pipes. */
import { Socket } from 'node:net';
import { NodeClient } from '../dump-files/node-client.js';
import { Copying } from './copying.js';
import { TakenOver, Unfollowable } from './fault.js';
import { INSIDE_VARIABLE, type InsideSource, PIPES } from './follower-process.js';
import type { FollowedSource, FollowNote } from './following.js';
import { SourceNodes } from './source-nodes.js';

/** For the log of the node. */
function say(reason: string): void {
  process.stderr.write(`${reason}\n`);
}

/** Returns the exit code. */
export async function followInside(): Promise<number> {
  const { id, address } = JSON.parse(process.env[INSIDE_VARIABLE] ?? '') as InsideSource;
  const pipes = PIPES.map((fd) => new NodeClient(new Socket({ fd, readable: true, writable: true }), 'the node'));
  const asking = pipes.pop() as NodeClient;
  const state = JSON.parse(String(await asking.ask('DYNAMO', 'FOLLOW'))) as {
    source: FollowedSource;
    note?: FollowNote;
  };
  const open = async (): Promise<NodeClient> => {
    const client = pipes.pop();
    // They break only when the node ends.
    if (client === undefined) throw new Unfollowable('the node has ended');
    return client;
  };
  process.on('SIGINT', () => undefined);
  try {
    const nodes = await SourceNodes.of(address);
    const { source, note } = state;
    const copying = new Copying({
      open,
      source: address,
      nodes,
      id,
      merges: source.merges,
      note,
      onFault: say,
      onAnew: say,
    });
    process.on('SIGTERM', () => copying.stop());
    await copying.run();
    return 0;
  } catch (error) {
    if (error instanceof TakenOver) return 0;
    say(error instanceof Error ? error.message : String(error));
    return 1;
  }
}
