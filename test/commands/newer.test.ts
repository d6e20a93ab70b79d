/** Compares the commands that were added after Redis 7.0 with Redis and with Valkey. */
import test from 'ava';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { type AllowedDifference, allowedDifferences } from './allowed-differences.js';
import type { Case } from './case.js';
import { Comparison } from './comparison.js';
import { NEWER } from './newer/families.js';
import { linesForTransaction, OneTransaction } from './one-transaction.js';
import { RawConnection } from './raw-connection.js';
import { MODELS, Reference } from './reference.js';
import { sampledCases } from './sampled-cases.js';

/** Stores one row per element, as for large collections. */
const ROWS = { smallElementsMax: 0 };
const FULL_QUORUM = { n: 3, r: 3, w: 3, loginDelayMaxMs: 0 };
const COORDINATE_DIGITS: AllowedDifference = {
  reason: 'Valkey prints coordinates with 17 decimals; we print their shortest form, as Redis does',
  when: /WITHCOORD BYPOLYGON/,
  normalize: (reply) => reply.replace(/(?:(\$)\d+\r\n)?(-?\d+\.\d+)/g, (_, type = '', digits) => type + Number(digits)),
};
const allowed = [...allowedDifferences, COORDINATE_DIGITS];

const one = await LiveServer.start({ loginDelayMaxMs: 0, storage: 'memory' });
const cluster = await LiveServer.startCluster(3, FULL_QUORUM, ROWS);
const [first = 0, ...others] = cluster.map(({ port }) => port);

const references = { redis: await Reference.open('newer'), valkey: await Reference.open('newer', [], 'valkey') };

test.after.always(async () => {
  await Promise.all([one, ...cluster].map((server) => server.stop()));
  for (const model of MODELS) await references[model].close();
});

const inTransaction = async (steps: Case) =>
  new OneTransaction(await RawConnection.open(one.port), linesForTransaction(steps) ?? []);
const VARIANTS = [
  { name: 'RESP2', ours: one.port, otherPorts: [], resp: 2 },
  { name: 'RESP3', ours: one.port, otherPorts: [], resp: 3 },
  { name: 'in a transaction', ours: inTransaction, otherPorts: [], resp: 3 },
  { name: 'round-robin over three nodes', ours: first, otherPorts: others, resp: 2 },
] as const;

for (const { name: family, like, cases } of Object.values(NEWER).flat()) {
  for (const model of like) {
    for (const { name, ours, otherPorts, resp } of VARIANTS) {
      test.serial(`${family}: replies match ${model} (${name})`, async (t) => {
        const comparison = new Comparison({ reference: references[model], allowed }, ours, ...otherPorts);
        const found: string[] = [];
        // The long run also replays Valkey's recording, which must therefore have all cases.
        for (const steps of name === 'RESP2' || model === 'valkey' ? cases : sampledCases(cases)) {
          if (ours === inTransaction && linesForTransaction(steps) === undefined) continue;
          found.push(...(await comparison.differences(steps, resp)));
        }
        t.is(found.length, 0, found.join('\n\n'));
      });
    }
  }
}
