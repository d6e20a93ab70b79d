import test from 'ava';
import { runToCompletion } from '../../../../cluster/collections/key-command.js';
import { OneRow } from '../../../../cluster/collections/one-row.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import {
  CHANGED,
  HAS_FACTS,
  IS_MISSING,
  NEW_CONSUMER,
  REMOVED,
  requestingFacts,
  splitFacts,
  TRIMMED,
  WAS_MISSING,
} from '../../../../server/datatypes/key-facts.js';
import { encodeRequest } from '../../../../server/datatypes/key-function.js';
import { COMMANDS, heldOf, Side } from '../../cluster/collections/partition-side.js';

/** Returns a runner for requests on a single value. The first request determines the value's type. */
function openKey(): { run(request: Buffer): Buffer } {
  const side = new Side('1'.repeat(16) as ActorId);
  let live: OneRow | undefined;
  return {
    run(request) {
      const command = COMMANDS.decode(request);
      live ??= command.type && OneRow.open(command.type, heldOf(null), side);
      live?.log.beginCommand();
      const running = command.run(live, side);
      return Buffer.isBuffer(running) ? running : runToCompletion(running);
    },
  };
}

function requestOf(line: string): Buffer {
  return encodeRequest(
    line.split(' ').map((word) => Buffer.from(word)),
    2,
  );
}

test("on request, flags that describe a command's effect on the key are appended to its reply", (t) => {
  const cases: readonly (readonly (readonly [line: string, reply: string, facts: number])[])[] = [
    [
      ['rpush k a b', ':2\r\n', HAS_FACTS | WAS_MISSING | CHANGED],
      ['lpop k', '$1\r\na\r\n', HAS_FACTS | CHANGED | REMOVED],
      ['lrem k 0 x', ':0\r\n', HAS_FACTS],
      ['lpop k 5', '*1\r\n$1\r\nb\r\n', HAS_FACTS | CHANGED | REMOVED | IS_MISSING],
      ['lpop k', '$-1\r\n', HAS_FACTS | WAS_MISSING | IS_MISSING],
      ['rpush k a', ':1\r\n', HAS_FACTS | WAS_MISSING | CHANGED],
      ['lset k 7 x', '-ERR index out of range\r\n', 0],
    ],
    [
      ['xadd k 1-1 a b', '$3\r\n1-1\r\n', HAS_FACTS | WAS_MISSING | CHANGED],
      ['xadd k MAXLEN 1 2-1 a b', '$3\r\n2-1\r\n', HAS_FACTS | CHANGED | REMOVED | TRIMMED],
      ['xgroup k create g 0', '+OK\r\n', HAS_FACTS | CHANGED],
      ['xgroup k createconsumer g c', ':1\r\n', HAS_FACTS | CHANGED | NEW_CONSUMER],
      ['xgroup k createconsumer g c', ':0\r\n', HAS_FACTS],
    ],
  ];
  for (const steps of cases) {
    const key = openKey();
    for (const [line, reply, facts] of steps) {
      const parts = splitFacts(key.run(requestingFacts(requestOf(line))));
      t.deepEqual({ reply: parts.reply.toString(), facts: parts.facts }, { reply, facts }, line);
    }
  }
});

test('a reply has no effect flags if they were not requested or the node does not support them', (t) => {
  const reply = openKey().run(requestOf('rpush k a'));
  t.is(reply.toString(), ':1\r\n');
  t.deepEqual(splitFacts(reply), { reply, facts: 0, fields: [] });
});
