/** The text in a form's input, and its conversion from and to bytes, which loses nothing. Used by the browser code. */

import {
  bytesOfText,
  escaped,
  escapedLines,
  indentedJson,
  plainText,
  unescaped,
  visibleJson,
} from '../types/view/escaping.js';
import type { Input } from '../types/view/forms.js';
import { INDENTED_BYTES_MAX } from './limits.js';

export interface Draft {
  readonly text: string;
  readonly hasEscapes: boolean;
}

/** A text box would drop or change some bytes, such as carriage returns, so a value that has any is escaped. */
export function draftOf({ kind, initial = '' }: Input, bytes = initial): Draft {
  if (kind === 'json') {
    const text = visibleJson(bytes);
    return { text: bytes.length > INDENTED_BYTES_MAX ? text : indentedJson(text), hasEscapes: false };
  }
  if (kind !== 'text') return { text: escaped(bytes), hasEscapes: true };
  const text = plainText(bytes);
  return { text: text ?? escapedLines(bytes), hasEscapes: text === undefined };
}

export function bytesOfDraft({ text, hasEscapes }: Draft): string {
  return hasEscapes ? unescaped(text) : bytesOfText(text);
}

/** The input for the value at an index, which may be in a repetition of the last inputs. */
export function inputAt(inputs: readonly Input[], index: number): Input {
  const repeated = inputs.filter(({ repeats }) => repeats);
  return inputs[index] ?? repeated[(index - inputs.length) % repeated.length] ?? inputs[inputs.length - 1];
}
