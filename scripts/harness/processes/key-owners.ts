import { openClient, throwIfError } from './send-command.js';

interface KeyOwners {
  readonly partition: number;
  /** The client ports of the reachable primaries, in the order of the preference list. */
  readonly ports: readonly number[];
}

/** Asks the node at `port` where each key is stored. */
export async function ownersOf(port: number, keys: readonly string[]): Promise<KeyOwners[]> {
  const client = await openClient(port);
  try {
    const replies = await Promise.all(keys.map((key) => client.call('DYNAMO', 'OWNERS', key)));
    return replies.map(throwIfError).map((reply) => ({
      partition: Number(fieldOf(reply, 'partition')),
      ports: [fieldOf(reply, 'nodes')]
        .flat()
        .filter((node) => fieldOf(node, 'role') === 'primary' && Number(fieldOf(node, 'reachable')) === 1)
        .map((node) => Number(String(fieldOf(node, 'address')).split(':').at(-1))),
    }));
  } finally {
    client.close();
  }
}

function fieldOf(reply: unknown, name: string): unknown {
  if (!Array.isArray(reply) || !reply.includes(name)) throw new Error(`DYNAMO OWNERS has no field ${name}: ${reply}`);
  return reply[reply.indexOf(name) + 1];
}
