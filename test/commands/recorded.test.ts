/** Replies to commands that Debian's `redis-server` does not have: as later servers were recorded to answer them. */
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

/** Each element of a collection has a row, as in long ones. */
const ROWS = { smallElementsMax: 0 };
const ALL_ANSWER = { n: 3, r: 3, w: 3, loginDelayMaxMs: 0 };

const one = await LiveServer.start({ loginDelayMaxMs: 0 });
/** Each comparison knows only which keys it has used itself. */
const forTransactions = await LiveServer.start({ loginDelayMaxMs: 0 });
const cluster = await LiveServer.startCluster(3, ALL_ANSWER, ROWS);
const [first = 0, ...others] = cluster.map(({ port }) => port);

test.after.always(async () => {
  await Promise.all([one, forTransactions, ...cluster].map((server) => server.stop()));
});

let answers: Recording['families'][string] = [];
let cases: readonly Case[] = [];
const recorded: Model = {
  open: async (steps, resp) => new KnownAnswers(recordedAnswers(steps, answers[cases.indexOf(steps)], resp)),
  allowed: recordedDifferences,
};

const alone = new Comparison(recorded, one.port);
const inTurn = new Comparison(recorded, first, ...others);
const inTransaction = new Comparison(
  recorded,
  async (steps) => new OneTransaction(await RawConnection.open(forTransactions.port), linesForTransaction(steps) ?? []),
);
const WAYS = [
  { name: 'RESP2', comparison: alone, resp: 2 },
  { name: 'RESP3', comparison: alone, resp: 3 },
  { name: 'in a transaction', comparison: inTransaction, resp: 3 },
  { name: 'three nodes in turn', comparison: inTurn, resp: 2 },
] as const;

for (const model of MODELS) {
  for (const [file, families] of Object.entries(RECORDED)) {
    const followed = families.filter(({ like }) => like.includes(model));
    if (followed.length === 0) continue;
    const { version, families: replies } = readRecording(file, model);
    for (const family of followed) {
      for (const { name, comparison, resp } of WAYS) {
        test.serial(`${family.name}: replies are those of ${model} ${version} (${name})`, async (t) => {
          cases = family.cases;
          answers = replies[family.name] ?? [];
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
  t.deepEqual(alone.unmet(), []);
});
