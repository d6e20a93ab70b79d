/** Compares commands that Debian's `redis-server` lacks with replies recorded from newer servers. */
import test from 'ava';
import { LiveServer } from '../unit/server/commands/live-server.js';
import { recordedDifferences } from './allowed-recorded-differences.js';
import type { Case } from './case.js';
import { Comparison, type Model } from './comparison.js';
import { linesForTransaction, OneTransaction } from './one-transaction.js';
import { RawConnection } from './raw-connection.js';
import { RECORDED } from './recorded/families.js';
import { MODELS } from './recorded/recorded-family.js';
import { KnownAnswers, type Recording, readRecording, recordedAnswers } from './recorded/recording.js';
import { sampledCases } from './sampled-cases.js';

/** Stores one row per element, as for large collections. */
const ROWS = { smallElementsMax: 0 };
const FULL_QUORUM = { n: 3, r: 3, w: 3, loginDelayMaxMs: 0 };

const one = await LiveServer.start({ loginDelayMaxMs: 0 });
/** A separate server, because each `Comparison` only cleans up the keys that it used itself. */
const forTransactions = await LiveServer.start({ loginDelayMaxMs: 0 });
const cluster = await LiveServer.startCluster(3, FULL_QUORUM, ROWS);
const [first = 0, ...others] = cluster.map(({ port }) => port);

test.after.always(async () => {
  await Promise.all([one, forTransactions, ...cluster].map((server) => server.stop()));
});

let familyReplies: Recording['families'][string] = [];
let cases: readonly Case[] = [];
const recorded: Model = {
  open: async (steps, resp) => new KnownAnswers(recordedAnswers(steps, familyReplies[cases.indexOf(steps)], resp)),
  allowed: recordedDifferences,
};

const singleNode = new Comparison(recorded, one.port);
const roundRobin = new Comparison(recorded, first, ...others);
const inTransaction = new Comparison(
  recorded,
  async (steps) => new OneTransaction(await RawConnection.open(forTransactions.port), linesForTransaction(steps) ?? []),
);
const VARIANTS = [
  { name: 'RESP2', comparison: singleNode, resp: 2 },
  { name: 'RESP3', comparison: singleNode, resp: 3 },
  { name: 'in a transaction', comparison: inTransaction, resp: 3 },
  { name: 'round-robin over three nodes', comparison: roundRobin, resp: 2 },
] as const;

for (const model of MODELS) {
  for (const [file, families] of Object.entries(RECORDED)) {
    const matching = families.filter(({ like }) => like.includes(model));
    if (matching.length === 0) continue;
    const { version, families: replies } = readRecording(file, model);
    for (const family of matching) {
      for (const { name, comparison, resp } of VARIANTS) {
        test.serial(`${family.name}: replies match ${model} ${version} (${name})`, async (t) => {
          cases = family.cases;
          familyReplies = replies[family.name] ?? [];
          const found: string[] = [];
          for (const steps of name === 'RESP2' ? cases : sampledCases(cases)) {
            if (comparison === inTransaction && linesForTransaction(steps) === undefined) continue;
            found.push(...(await comparison.differences(steps, resp)));
          }
          t.is(found.length, 0, found.join('\n\n'));
        });
      }
    }
  }
}

test.serial('every allowed difference still occurs', (t) => {
  t.deepEqual(singleNode.unusedDifferences(), []);
});
