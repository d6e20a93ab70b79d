/** What the page receives to show and edit a type. The browser imports this file. */

/** The forms for a type. An empty list of inputs means that the type lacks this change. */
export interface TypeForm {
  /** The reply of `TYPE`. */
  readonly name: string;
  readonly title: string;
  /** What the type calls an element. */
  readonly element: string;
  /** What an element's id is called, if it is none of its values. */
  readonly position?: string;
  /** Whether the value is shown as a tree, from `KeyType.document`. */
  readonly isTree?: true;
  readonly creates: readonly Input[];
  readonly adds: readonly Input[];
  readonly edits: readonly Input[];
}

export interface Input {
  readonly name: string;
  readonly kind: 'line' | 'text' | 'json' | 'choice';
  readonly choices?: readonly string[];
  readonly initial?: string;
  /** The last inputs of a form can repeat as a group. */
  readonly repeats?: boolean;
}

/** A possibly truncated value, with its full length. */
export interface Excerpt {
  readonly bytes: string;
  readonly length: number;
}
