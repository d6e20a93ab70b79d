import type { IncomingMessage } from 'node:http';
import { HttpError } from '../types/view/http-error.js';

/** The JSON body of an API request. Each getter throws an `HttpError` if its field is missing or invalid. */
export class RequestBody {
  constructor(private readonly fields: unknown) {}

  static async read(request: IncomingMessage, bytesMax: number): Promise<RequestBody> {
    const tooLong = () => new HttpError(413, `The request body must be at most ${bytesMax} bytes.`);
    if (Number(request.headers['content-length']) > bytesMax) throw tooLong();
    const chunks: Buffer[] = [];
    let bytes = 0;
    try {
      for await (const chunk of request as AsyncIterable<Buffer>) {
        bytes += chunk.length;
        if (bytes > bytesMax) throw tooLong();
        chunks.push(chunk);
      }
      return new RequestBody(JSON.parse(Buffer.concat(chunks).toString()));
    } catch (error) {
      throw error instanceof HttpError ? error : new HttpError(400, 'The request body is not valid JSON.');
    }
  }

  has(name: string): boolean {
    return this.#field(name) !== undefined;
  }

  text(name: string): string {
    const value = this.#field(name);
    if (typeof value !== 'string') throw invalidField(name, 'a string');
    return value;
  }

  /** The field must be present, so that a check is never skipped by omission. */
  textOrNull(name: string): string | null {
    return this.#field(name) === null ? null : this.text(name);
  }

  bytes(name: string): Buffer {
    return latin1(name, this.text(name));
  }

  bytesList(name: string, lengthMax: number): Buffer[] {
    return this.list(name, lengthMax).map(({ fields }) => latin1(name, fields));
  }

  count(name: string): number {
    const value = this.#field(name);
    if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 0)
      throw invalidField(name, 'a whole number');
    return value;
  }

  list(name: string, lengthMax: number): RequestBody[] {
    const value = this.#field(name);
    if (!Array.isArray(value) || value.length > lengthMax) throw invalidField(name, `a list of at most ${lengthMax}`);
    return value.map((item) => new RequestBody(item));
  }

  #field(name: string): unknown {
    const { fields } = this;
    return typeof fields === 'object' && fields !== null ? Reflect.get(fields, name) : undefined;
  }
}

function latin1(name: string, text: unknown): Buffer {
  if (typeof text !== 'string' || /[\u0100-\uffff]/.test(text)) throw invalidField(name, 'a latin1 string');
  return Buffer.from(text, 'latin1');
}

function invalidField(name: string, expected: string): HttpError {
  return new HttpError(400, `The field '${name}' must be ${expected}.`);
}
