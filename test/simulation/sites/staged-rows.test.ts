/** The rows of a long write reach the other sites before its header exists. */
import test from 'ava';
import { STAGED_MS_MAX } from '../../../cluster/collections/limits.js';
import { SWEEP_PERIOD_MS } from '../../../cluster/repair/tombstones/limits.js';
import { newestLiveSibling } from '../../../cluster/versioning/encoded.js';
import { sampledVariants } from '../../run-mode.js';
import { holdHeader } from '../hold-header.js';
import { TEST_TIMEOUT_MS } from '../test-timeout.js';
import { caughtUp, LOGGED, linkedSites, restartAll, rowsAt, SINGLE, send } from './linked-sites.js';

const COUNT = 1_100;
const namesOf = (prefix: string) => Array.from({ length: COUNT }, (_, at) => prefix + at).join(' ');
const [ADD, ADD_OTHERS] = [`sadd k ${namesOf('new')}`, `sadd k ${namesOf('other')}`];
const SITE = { ...SINGLE, ...LOGGED };
const SWEEPS_MS = 5 * SWEEP_PERIOD_MS;

const BEFORE = { missing: [], small: ['sadd k old'], deleted: [ADD_OTHERS, 'del k'] };
const MEANWHILE = {
  nothing: [],
  'a string': ['set k 1'],
  'a member': ['sadd k other'],
  'a large set': [ADD_OTHERS],
  'a deleted string': ['set k 1', 'del k'],
  'a deleted member': ['sadd k other', 'del k'],
  'a deleted large set': [ADD_OTHERS, 'del k'],
  'a string over a large set': [ADD_OTHERS, 'set k 1'],
};
const VARIANTS = Object.entries(BEFORE).flatMap((before) => Object.entries(MEANWHILE).map((other) => [before, other]));

for (const [[state, before], [written, meanwhile]] of sampledVariants(VARIANTS, 6)) {
  test.serial(`a long write to a ${state} key keeps its elements while another site writes ${written}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const [, a, b] = await linkedSites([SITE, SITE]);
    for (const line of before) await send(a, line);
    await caughtUp(a, b);
    const hold = holdHeader(t, a);
    const request = a.command(a.node(1), ...ADD.split(' '));
    await a.until('the rows', () => hold.isStaged);
    await caughtUp(a, b);
    for (const line of meanwhile) await send(b, line);
    await a.advance(SWEEPS_MS);
    hold.isHeld = false;
    await a.until('the reply', () => request.answer !== undefined);
    t.is(request.answer, `:${COUNT}`);
    await a.advance(SWEEPS_MS);
    for (const site of [a, b]) t.is((await send(site, 'smembers k')).match(/new/g)?.length, COUNT);
  });
}

test.serial('all sites delete the rows of an abandoned write once its header is overdue', async (t) => {
  t.timeout(TEST_TIMEOUT_MS);
  const [area, a, b] = await linkedSites([SITE, SITE]);
  const countRows = async () => [...(await rowsAt(b)).values()].filter((row) => newestLiveSibling(row, 0) >= 0).length;
  const hold = holdHeader(t, a);
  a.command(a.node(1), ...ADD.split(' '));
  await a.until('the rows', () => hold.isStaged);
  await restartAll(a);
  await a.advance(SWEEPS_MS);
  t.is(await countRows(), COUNT);
  await area.skip(STAGED_MS_MAX);
  await a.advance(SWEEPS_MS);
  t.is(await countRows(), 0);
});
