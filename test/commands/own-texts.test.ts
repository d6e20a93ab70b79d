/** Command descriptions must be our own. The recordings hold only digests of the other servers' texts. */
import { createHash } from 'node:crypto';
import test from 'ava';
import { sendCommand } from '../../scripts/harness/processes/send-command.js';
import { commandRows } from '../../server/commands/table.js';
import { MODELS, Reference } from './reference.js';

/** Ignores case and punctuation. */
function digestOf(text: string): string {
  return createHash('sha1').update(text.toLowerCase().replace(/\W/g, '')).digest('base64').slice(0, 8);
}

async function textDigests(port: number): Promise<string[]> {
  const ask = async (...args: string[]) =>
    [await sendCommand(port, ...args)].flat(Number.POSITIVE_INFINITY).map(String);
  const docs = await ask('COMMAND', 'DOCS');
  const texts = docs.filter((_, at) => ['summary', 'complexity'].includes(docs[at - 1]));
  // CLUSTER HELP fails outside cluster mode.
  for (const name of docs.filter((word) => word.endsWith('|help') && word !== 'cluster|help')) {
    texts.push(...(await ask(...name.split('|'))));
  }
  return [...new Set(texts.map(digestOf))].sort();
}

for (const model of MODELS) {
  test(`no summary or complexity text repeats the documentation or help of ${model}`, async (t) => {
    const reference = await Reference.open('own-texts', [], model);
    t.teardown(() => reference.close());
    const theirs = new Set(await reference.observe('COMMAND DOCS and HELP', textDigests));
    const rows = commandRows.flatMap((row) => [row, ...(row.subcommands ?? [])]);
    const ours = new Set(rows.flatMap(({ summary, complexity }) => [summary, complexity]));
    t.deepEqual(
      [...ours].filter((text) => theirs.has(digestOf(text))),
      ['O(1)'],
    );
  });
}
