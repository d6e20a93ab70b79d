/** What the console knows about a data type. Each type implements it in its `view.ts`. */
import type { NodeReply } from '../../protocol/resp/node-reply.js';
import type { TypeForm } from './forms.js';

export type Command = readonly (string | Buffer)[];

export interface OpenKey {
  /** Runs commands as the console's user. `call` rejects with an `HttpError` on an error reply. */
  readonly client: { call(...words: Command): Promise<Exclude<NodeReply, Error>> };
  readonly key: Buffer;
}

/** The contents of a form's inputs, in order. */
export type Values = readonly Buffer[];

export interface Row {
  readonly cells: readonly NodeReply[];
  /** The element that begins in this row. `values` must equal the result of `KeyType.read`. */
  readonly element?: { readonly id: Buffer; readonly values: Values };
}

export interface Page {
  readonly rows: readonly Row[];
  readonly cursor: string;
}

/**
 * An `id` selects an element: a field, a member, an index or a path.
 *
 * The functions for changes only read, while the key is watched, and return the commands for one transaction. A
 * transaction has no rollback, so they reject input with which one command would fail and another succeed.
 */
export interface KeyType {
  readonly form: TypeForm;
  /** The command that changes an element. */
  readonly writer: string;
  /** The command that returns the element count. */
  readonly length?: string;
  readonly listing?: { readonly columns: readonly string[]; page(at: OpenKey, cursor: string): Promise<Page> };
  /** With `form.isTree`: returns the whole value as compact JSON text. */
  document?(at: OpenKey): Promise<NodeReply>;
  /** For a type whose items cannot be listed: returns names and values in turn, like the reply of `XINFO STREAM`. */
  properties?(at: OpenKey): Promise<NodeReply>;
  /** Returns the element's values, or undefined if it does not exist. */
  read?(at: OpenKey, id: Buffer): Promise<Values | undefined>;
  /** Whether changes to other elements can make `id` select another element. */
  canShift?(id: Buffer): boolean;
  /** Takes the values of `form.creates`, for a key that does not exist. */
  create(at: OpenKey, values: Values): Promise<Command[]>;
  /** Takes the values of `form.adds`. `id` is the parent, if elements are nested. */
  add?(at: OpenKey, values: Values, id: Buffer): Promise<Command[]>;
  /** Takes the values of `form.edits`, for an element that exists. */
  edit?(at: OpenKey, values: Values, id: Buffer): Promise<Command[]>;
  remove?(at: OpenKey, id: Buffer): Command[];
}
