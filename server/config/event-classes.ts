/** Parses `notify-keyspace-events`. As in Redis, each letter selects an event class or a channel type. */
import type { OptionType } from './option-types.js';

/** The letters listed in Redis 7.0's error message. Later versions add `a` for arrays. */
const REDIS_7_LETTERS = 'Ag$lshzxeKEtmdn';
const ALL_LETTERS = `${REDIS_7_LETTERS}a`;
/** The classes that `A` expands to. Module events (`d`) are accepted but never emitted. */
const ALL_CLASSES = 'g$lshzxetda';
/** Event letters in the order in which Redis prints them. */
export const EVENT_LETTERS = `${ALL_CLASSES}nKEm`;

/** Parsed values have `A` expanded to its individual classes. */
export const eventClasses: OptionType<string> = {
  bounds: `none, or letters of ${ALL_LETTERS}`,
  parse(text) {
    if ([...text].some((letter) => !ALL_LETTERS.includes(letter))) {
      return {
        ok: false,
        reason: `Invalid event class character. Use '${REDIS_7_LETTERS}'.`,
        repeatsBounds: false,
      };
    }
    const letters = text.replace('A', ALL_CLASSES);
    return { ok: true, value: [...EVENT_LETTERS].filter((letter) => letters.includes(letter)).join('') };
  },
  print: (letters) => letters.replace(ALL_CLASSES, 'A'),
};
