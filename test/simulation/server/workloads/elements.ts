/** "Collections merge". Unlike `collections.ts`, these workloads also remove elements while a key has two leaders. */
import type { Client, Reply } from '../client.js';
import type { Stage, Workload } from '../stage.js';

const DEFAULT_SMALL_ELEMENTS_MAX = 512;
/** Sizes as shares of what fits in one row: small, about to grow, and large. */
const SHARES = [0, 0.97, 1.4];

export function initialElements(stage: Stage, share = stage.random.pick(SHARES)): string[] {
  const { smallElementsMax = DEFAULT_SMALL_ELEMENTS_MAX } = stage.configuration;
  return Array.from({ length: Math.ceil(share * smallElementsMax) || 1 }, () => stage.unique('e'));
}

/** Clients add, remove and move members of sets. Requests for one member never overlap. */
export function members(stage: Stage): Workload {
  const { random } = stage;
  const keys = stage.keys('s', SHARES.length);
  /** The key of each member, or null after its removal. A member is missing while that is uncertain. */
  const places = new Map<string, string | null>();
  const removable: { readonly name: string; readonly key: string; readonly isMoved?: true }[] = [];

  const add = async (client: Client): Promise<void> => {
    const [name, key] = [stage.unique('m'), random.pick(keys)];
    if ((await client.call('SADD', key, name)).outcome !== 'ok') return;
    places.set(name, key);
    removable.push({ name, key });
  };
  const remove = async (client: Client): Promise<void> => {
    const [{ name, key, isMoved }] = removable.splice(random.below(removable.length), 1);
    // A member never returns to a set, because a removal cancels only the additions that it has seen.
    const target = isMoved || random.chance(0.7) ? null : random.pick(keys.filter((other) => other !== key));
    places.delete(name);
    const { value } = await (target ? client.call('SMOVE', key, target, name) : client.call('SREM', key, name));
    if (value === 0 && stage.isOrdered) stage.report(`lost write: ${name} of ${key} could not be removed`);
    if (value !== 1) return;
    places.set(name, target);
    if (target) removable.push({ name, key: target, isMoved: true });
  };
  const violations = async (key: string): Promise<string[]> => {
    const present = new Set(await stage.readEverywhere('SMEMBERS', key));
    return [...places]
      .filter(([name, place]) => present.has(name) !== (place === key))
      .map(([name, place]) => `${place === key ? 'lost write' : 'deleted members returned'}: ${name} of ${key}`);
  };

  return {
    prepare: (client) => client.pipeline(keys.map((key, at) => ['SADD', key, ...initialElements(stage, SHARES[at])])),
    step: (client) => (removable.length === 0 || random.chance(0.65) ? add(client) : remove(client)),
    check: async () => (await Promise.all(keys.map(violations))).flat(),
  };
}

/** A set, sometimes small and sometimes large, is repeatedly deleted and recreated. */
export function recreatedSet(stage: Stage): Workload {
  const { random } = stage;
  const [key] = stage.keys('d', 1);
  const additions: Reply[] = [];
  const deletions: Reply[] = [];
  return {
    async step(client) {
      if (random.chance(0.1)) return deletions.push(await client.call('DEL', key));
      const added = initialElements(stage, random.chance(0.05) ? Math.max(...SHARES) : 0);
      return additions.push(await client.call('SADD', key, ...added));
    },
    async check() {
      const present = new Set<unknown>(await stage.readEverywhere('SMEMBERS', key));
      return additions.flatMap(({ command: [, , ...added], outcome, sentUs, endedUs }) => {
        if (outcome !== 'ok') return [];
        const mayBeGone = deletions.some((each) => each.outcome === 'unknown' || each.endedUs > sentUs);
        const isGone = stage.isOrdered && deletions.some((each) => each.outcome === 'ok' && each.sentUs > endedUs);
        if (!mayBeGone && !added.every((name) => present.has(name))) return `lost write: ${added[0]} of ${key}`;
        return isGone && added.some((name) => present.has(name))
          ? `deleted members returned: ${added[0]} of ${key}`
          : [];
      });
    },
  };
}

/** Clients append words to a string, and later mark them. A mark needs no space, so a nearly full disk accepts it. */
export function markedWords(stage: Stage): Workload {
  const [key] = stage.keys('w', 1);
  const words: { readonly text: string; readonly offset: number; isMarked?: true }[] = [];
  return {
    async step(client) {
      if (words.length > 0 && stage.random.chance(0.5)) {
        const word = stage.random.pick(words);
        if ((await client.call('SETRANGE', key, word.offset, '+')).outcome === 'ok') word.isMarked = true;
        return;
      }
      const text = `${stage.unique('w')},`;
      const { outcome, value } = await client.call('APPEND', key, `-${text}`);
      if (outcome === 'ok') words.push({ text, offset: Number(value) - text.length - 1 });
    },
    async check() {
      const [held = ''] = await stage.readEverywhere('GET', key);
      // Two leaders of a string create siblings, of which `GET` returns only one.
      const expected = stage.isOrdered ? words.map(({ text, isMarked }) => (isMarked ? `+${text}` : text)) : [];
      return expected.filter((text) => !held.includes(text)).map((text) => `lost write: ${text} of ${key}`);
    },
  };
}
