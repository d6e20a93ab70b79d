/** Client workloads on collections for the simulation, each with its invariants. */
import type { Prng } from './prng.js';

/** One command, or several that run as a transaction. Each command is a list of arguments. */
export interface Request {
  readonly commands: readonly (readonly string[])[];
  /** Called with the replies, or with undefined if the request failed. Returns a violation, if any. */
  readonly ended: (replies: readonly string[] | undefined) => string | undefined;
  /** Called if the request was never sent because the node was down. */
  readonly notSent?: () => void;
}

/** Returns the final contents of a key, as the words of the reply. */
export type FinalReply = (key: string) => readonly string[];

export interface CollectionWorkload {
  /** Commands that create the initial data. */
  readonly setup: readonly (readonly string[])[];
  /** For each key, the command that reads its final contents. */
  readonly finalReads: Readonly<Record<string, readonly string[]>>;
  /** Generates a client's next request. */
  draw(random: Prng): Request;
  /** Returns the violations in the final state. */
  check(finalReply: FinalReply): string[];
}

const LARGE_COUNT = 700;
/** Just below the size at which a collection switches to one row per element. */
const NEARLY_LARGE = 490;
const ZERO_REPLY = ':0';

/** `isSteady` means that all nodes can reach each other throughout the run. */
export type MakeWorkload = (isSteady: boolean) => CollectionWorkload;

/** The expected state of an element. It is `unknown` if the client got no conclusive reply. */
interface Element {
  key: string;
  isMoved?: boolean;
  state: 'asked' | 'there' | 'removing' | 'gone' | 'unknown';
}

/**
 * Clients add, remove and move set members. A member is removed only after its addition is acknowledged, so requests
 * for one member never overlap.
 */
const members: MakeWorkload = (isSteady) => {
  const keys = ['small', 'growing', 'large'];
  const elements = new Map<string, Element>();
  let count = 0;
  const presentIn = (key: string): [string, Element][] =>
    [...elements].filter(([, element]) => element.state === 'there' && element.key === key);
  const add = (key: string): Request => {
    const name = `${++count}`;
    const element: Element = { key, state: 'asked' };
    elements.set(name, element);
    return {
      commands: [['sadd', key, name]],
      notSent: () => void elements.delete(name),
      ended(replies) {
        element.state = replies === undefined ? 'unknown' : 'there';
        return undefined;
      },
    };
  };
  const remove = (key: string, [name, element]: [string, Element], other: string | undefined): Request => {
    element.state = 'removing';
    const removal = ['srem', key, name];
    return {
      commands: other === undefined ? [removal] : [removal, ['sadd', other, name]],
      notSent() {
        element.state = 'there';
      },
      ended(replies) {
        element.state = replies === undefined ? 'unknown' : other === undefined ? 'gone' : 'there';
        if (other !== undefined && replies !== undefined) {
          element.key = other;
          element.isMoved = true;
        }
        // A partitioned node may not have the member, in which case the removal has no effect.
        if (replies?.[0] !== ZERO_REPLY) return undefined;
        element.state = 'unknown';
        return isSteady ? `missing: ${name} of ${key}, which was acknowledged` : undefined;
      },
    };
  };
  return {
    setup: [
      ['sadd', 'large', ...old(LARGE_COUNT)],
      ['sadd', 'growing', ...old(NEARLY_LARGE)],
    ],
    finalReads: Object.fromEntries(keys.map((key) => [key, ['smembers', key]])),
    draw(random) {
      const key = random.pick(keys);
      const some = presentIn(key);
      if (random.chance(0.65) || some.length === 0) return add(key);
      const [name, element] = random.pick(some);
      // Move each member at most once, so that it is never added to the same set twice. A removal cancels only the
      // additions that it has observed.
      const other = element.isMoved || random.chance(0.7) ? key : random.pick(keys);
      return remove(key, [name, element], other === key ? undefined : other);
    },
    check(finalReply) {
      const violations: string[] = [];
      for (const key of keys) {
        const present = new Set(finalReply(key));
        for (const [name, element] of elements) {
          const isHere = element.key === key;
          if (isHere && element.state === 'there' && !present.has(name)) violations.push(`lost: ${name} of ${key}`);
          // If the set became large on one side of a network partition, removals on the other side are lost.
          const mayReturn = !isSteady && key === 'growing';
          if (mayReturn) continue;
          if (element.state === 'gone' && present.has(name)) violations.push(`back: ${name} of ${key} was removed`);
          if (!isHere && element.state === 'there' && present.has(name))
            violations.push(`twice: ${name} was taken from ${key}`);
        }
      }
      return violations;
    },
  };
};

/** Clients push to the tail of lists and pop from the head. */
const queues: MakeWorkload = (isSteady) => {
  const keys = ['queue', 'long'];
  const elements = new Map<string, Element>();
  let count = 0;
  return {
    setup: [['rpush', 'long', ...old(LARGE_COUNT)]],
    finalReads: Object.fromEntries(keys.map((key) => [key, ['lrange', key, '0', '-1']])),
    draw(random) {
      const key = random.pick(keys);
      if (random.chance(0.5)) {
        const name = `${++count}`;
        const element: Element = { key, state: 'asked' };
        elements.set(name, element);
        return {
          commands: [['rpush', key, name]],
          notSent: () => void elements.delete(name),
          ended(replies) {
            // The element may be popped before its push is acknowledged.
            if (element.state === 'asked') element.state = replies === undefined ? 'unknown' : 'there';
            return undefined;
          },
        };
      }
      return {
        commands: [['lpop', key]],
        ended(replies) {
          const [name] = replies ?? [];
          if (name === undefined || name === '$-1' || name.startsWith('old')) return undefined;
          const element = elements.get(name);
          if (element === undefined) return `invented: ${key} has given ${name}`;
          const isTwice = element.state === 'gone';
          element.state = 'gone';
          return isTwice && isSteady ? `twice: ${name} of ${key} was popped by two clients` : undefined;
        },
      };
    },
    check(finalReply) {
      const violations: string[] = [];
      for (const key of keys) {
        const present = new Set(finalReply(key));
        for (const [name, { key: own, state }] of elements) {
          if (own !== key) continue;
          // Under faults, a pop whose reply was lost may have removed the element.
          if (state === 'there' && !present.has(name) && isSteady) violations.push(`lost: ${name} of ${key}`);
          if (state === 'gone' && present.has(name)) violations.push(`back: ${name} of ${key} was popped`);
        }
      }
      return violations;
    },
  };
};

/** Clients increment hash fields and sorted set scores. The sums must be correct under every fault. */
const sums: MakeWorkload = () => {
  const types = { hincrby: ['few', 'many'], zincrby: ['ranks', 'ranking'] } as const;
  const names = ['a', 'b', 'c'];
  /** Increments sent and acknowledged, per key and field or member. */
  const counts = new Map<string, { sent: number; acknowledged: number }>();
  const pairs = old(LARGE_COUNT).flatMap((name) => ['0', name]);
  return {
    setup: [
      ['hset', 'many', ...pairs.toReversed()],
      ['zadd', 'ranking', ...pairs],
    ],
    finalReads: {
      few: ['hgetall', 'few'],
      many: ['hgetall', 'many'],
      ranks: ['zrange', 'ranks', '0', '-1', 'withscores'],
      ranking: ['zrange', 'ranking', '0', '-1', 'withscores'],
    },
    draw(random) {
      const type = random.pick(['hincrby', 'zincrby'] as const);
      const key = random.pick(types[type]);
      const name = random.pick(names);
      const count = counts.get(`${key} ${name}`) ?? { sent: 0, acknowledged: 0 };
      counts.set(`${key} ${name}`, count);
      count.sent++;
      return {
        commands: [type === 'hincrby' ? [type, key, name, '1'] : [type, key, '1', name]],
        notSent: () => void count.sent--,
        ended(replies) {
          if (replies !== undefined) count.acknowledged++;
          return undefined;
        },
      };
    },
    check(finalReply) {
      return [...counts].flatMap(([id, { sent, acknowledged }]) => {
        const [key = '', name = ''] = id.split(' ');
        const words = finalReply(key);
        const at = words.indexOf(name);
        const sum = at < 0 ? 0 : Number(words[at + 1]);
        return sum >= acknowledged && sum <= sent
          ? []
          : [`wrong sum: ${name} of ${key} is ${sum}, of ${acknowledged} to ${sent}`];
      });
    },
  };
};

/** A set, sometimes small and sometimes large, is repeatedly deleted and recreated. */
const deletions: MakeWorkload = (isSteady) => {
  const key = 'renewed';
  /** A logical clock that ticks whenever a request starts or ends. */
  let now = 0;
  const spans = { additions: [] as Span[], deletions: [] as Span[] };
  const spanned = (kind: keyof typeof spans, command: (at: number) => readonly string[]): Request => {
    const span: Span = { beganAt: ++now, endedAt: Number.POSITIVE_INFINITY };
    const at = spans[kind].push(span) - 1;
    return {
      commands: [command(at)],
      ended(replies) {
        if (replies !== undefined) span.endedAt = ++now;
        return undefined;
      },
    };
  };
  return {
    setup: [],
    finalReads: { [key]: ['smembers', key] },
    draw(random) {
      if (random.chance(0.1)) return spanned('deletions', () => ['del', key]);
      const more = random.chance(0.05) ? LARGE_COUNT : 0;
      return spanned('additions', (at) => ['sadd', key, `${at}`, ...old(more).map((name) => `${at}.${name}`)]);
    },
    check(finalReply) {
      const present = new Set(finalReply(key));
      const violations: string[] = [];
      for (const [at, { beganAt, endedAt }] of spans.additions.entries()) {
        const mayBeGone = spans.deletions.some((deletion) => deletion.endedAt > beganAt);
        const isGone = spans.deletions.some(
          (deletion) => deletion.beganAt > endedAt && Number.isFinite(deletion.endedAt),
        );
        if (Number.isFinite(endedAt) && !mayBeGone && !present.has(`${at}`)) violations.push(`lost: ${at} of ${key}`);
        const isBack = present.has(`${at}`) || present.has(`${at}.old1`);
        if (isSteady && isGone && isBack) violations.push(`back: ${at} of ${key} was deleted`);
      }
      return violations;
    },
  };
};

/**
 * Clients append words to a string and later mark them with SETRANGE. Neither write may be lost while all nodes are
 * connected. A mark does not grow the value, so nearly full disks still accept it.
 */
const words: MakeWorkload = (isSteady) => {
  const keys = ['text', 'book'];
  const length = 6;
  const appended: { readonly key: string; readonly name: string; readonly at: number; isMarked: boolean }[] = [];
  let count = 0;
  return {
    setup: [],
    finalReads: Object.fromEntries(keys.map((key) => [key, ['get', key]])),
    draw(random) {
      const word = appended.length > 0 && random.chance(0.5) ? random.pick(appended) : undefined;
      if (word !== undefined) {
        return {
          commands: [['setrange', word.key, `${word.at}`, '+']],
          ended(replies) {
            word.isMarked ||= replies !== undefined;
            return undefined;
          },
        };
      }
      const key = random.pick(keys);
      const name = `${++count}`.padStart(length - 2, '0');
      return {
        commands: [['append', key, `-${name} `]],
        ended(replies) {
          if (replies !== undefined) appended.push({ key, name, at: Number(replies[0]) - length, isMarked: false });
          return undefined;
        },
      };
    },
    check(finalReply) {
      // During a network partition, an update computed from a stale value loses to a write on the other side.
      if (!isSteady) return [];
      return appended.flatMap(({ key, name, isMarked }) => {
        const present = finalReply(key);
        if (present.includes(`+${name}`)) return [];
        if (!present.includes(`-${name}`)) return [`lost: ${name} of ${key}`];
        return isMarked ? [`lost: the mark of ${name} in ${key}`] : [];
      });
    },
  };
};

interface Span {
  readonly beganAt: number;
  /** Infinity if the request was never acknowledged. */
  endedAt: number;
}

function old(count: number): string[] {
  return Array.from({ length: count }, (_, at) => `old${at}`);
}

export const COLLECTION_WORKLOADS = { members, queues, sums, deletions, words } as const;
