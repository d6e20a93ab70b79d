/** Parses `notify-keyspace-events`. As in Redis, each letter selects an event class or a channel type. */
import type { OptionType } from './option-types.js';

const ALL_LETTERS = 'Ag$lshzxeKEtmdnocaSTIV';
/** The classes that `A` expands to. Module events (`d`) are accepted but never emitted. */
const ALL_CLASSES = 'g$lshzxetda';
/** Event letters in the order in which Redis prints them. */
export const EVENT_LETTERS = `${ALL_CLASSES}nocKEmSTIV`;

/** Parsed values have `A` expanded to its individual classes. */
export const eventClasses: OptionType<string> = {
  bounds: `none, or letters of ${ALL_LETTERS}`,
  parse(text) {
    if ([...text].some((letter) => !ALL_LETTERS.includes(letter))) {
      return {
        ok: false,
        reason: `Invalid event class character. Use '${ALL_LETTERS}'.`,
        repeatsBounds: false,
      };
    }
    const letters = text.replace('A', ALL_CLASSES);
    return { ok: true, value: [...EVENT_LETTERS].filter((letter) => letters.includes(letter)).join('') };
  },
  print: (letters) => letters.replace(ALL_CLASSES, 'A'),
};
