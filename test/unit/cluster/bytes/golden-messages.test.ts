/** Released versions send and store the bytes in `golden-messages.json`. Never change an entry. */
import { readFileSync } from 'node:fs';
import test from 'ava';
import { SAMPLES } from './sample-messages.js';

const GOLDEN: Record<string, { hex: string; acceptedLengths: number[] }> = JSON.parse(
  readFileSync(new URL('../../../../../test/unit/cluster/bytes/golden-messages.json', import.meta.url), 'utf8'),
);

for (const [name, { value, write, read }] of Object.entries(SAMPLES)) {
  const { hex, acceptedLengths } = GOLDEN[name];

  test(`${name}: the released bytes are written and understood`, async (t) => {
    t.is((await write()).toString('hex'), hex);
    t.deepEqual(await read(Buffer.from(hex, 'hex')), value);
  });

  test(`${name}: truncated or extended input is accepted only at the known lengths`, async (t) => {
    const extended = Buffer.from(`${hex}00`, 'hex');
    const accepted: number[] = [];
    for (let length = 0; length <= extended.length; length++) {
      if ((await read(extended.subarray(0, length))) !== undefined) accepted.push(length);
    }
    t.deepEqual(accepted, acceptedLengths);
  });
}
