/**
 * Declares a scripted history. One that names a protocol rule in `needs` runs again without that rule, and must fail.
 */

import assert from 'node:assert/strict';
import test from 'ava';
import { TEST_TIMEOUT_MS } from '../fixtures/test-timeout.js';
import { MUTATIONS } from './commit-mutations.js';
import { CommitStage } from './commit-stage.js';

interface Setting extends NonNullable<Parameters<typeof CommitStage.begin>[2]> {
  readonly nodes?: number;
  readonly durability?: 'fsync' | 'fsync-one';
  readonly needs?: keyof typeof MUTATIONS;
}

export function history(
  title: string,
  { nodes, durability, needs, ...options }: Setting,
  play: (s: CommitStage) => Promise<void>,
): void {
  test.serial(title, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    await t.notThrowsAsync(play(await CommitStage.begin(nodes, durability, options)));
  });
  if (needs === undefined) return;
  test.serial(`fails without ${needs}: ${title}`, async (t) => {
    t.timeout(TEST_TIMEOUT_MS);
    const stage = await CommitStage.begin(nodes, durability, options);
    MUTATIONS[needs](t);
    const { actual, expected } = await t.throwsAsync(play(stage), { instanceOf: assert.AssertionError });
    t.log(`${actual} instead of ${expected}`);
  });
}
