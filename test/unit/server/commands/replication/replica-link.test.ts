import test from 'ava';
import { ReplicaInput } from '../../../../../server/commands/replication/replica-input.js';
import { ReplicaLink } from '../../../../../server/commands/replication/replica-link.js';
import type { Server } from '../../../../../server/commands/server.js';
import type { CopySource } from '../../../../../server/migration/to-redis/copy-session.js';
import type { StreamedReply } from '../../../../../server/migration/to-redis/streamed-reply.js';

const ACK = '*3\r\n$8\r\nREPLCONF\r\n$3\r\nACK\r\n$4\r\n1234\r\n';

test('REPLCONF ACK is parsed when split at any byte', async (t) => {
  for (let at = 0; at < ACK.length; at++) {
    const input = new ReplicaInput();
    input.receive(Buffer.from(`\n\n${ACK.slice(0, at)}`));
    t.is(input.offset, 0);
    input.receive(Buffer.from(ACK.slice(at)));
    await input.acknowledged;
    t.is(input.offset, 1234);
  }
});

test('a replica that never acknowledges the file is sent nothing, and is disconnected', async (t) => {
  const written: Buffer[] = [];
  const reply = { isClientGone: false, write: async (bytes: Buffer) => void written.push(bytes) };
  const server = { tracking: { addObserver: async () => undefined, removeObserver: () => undefined } };
  const kind = { fieldTtls: 'unknown', supportsEof: true, acknowledges: true } as const;
  const link = new ReplicaLink(reply as unknown as StreamedReply, kind, 10);
  const sendFile = async () => ({ databases: new Set([0]), inexact: new Map(), moduleTypes: [], indexes: [] });
  // The link's timer does not keep a process alive.
  const keepAlive = setInterval(() => undefined, 1000);
  t.teardown(() => clearInterval(keepAlive));
  await t.throwsAsync(link.run(server as unknown as Server, 1, {} as CopySource, sendFile), {
    message: 'the replica has stopped acknowledging',
  });
  t.deepEqual(written, []);
});
