import type { IncomingMessage } from 'node:http';
import { Refusal } from './refusal.js';

/** The JSON that the page has sent. Each getter throws a `Refusal` if the field is not what it should be. */
export class Question {
  constructor(private readonly fields: unknown) {}

  static async read(request: IncomingMessage, bytesMax: number): Promise<Question> {
    const tooLong = () => new Refusal(413, `A request has at most ${bytesMax} bytes.`);
    if (Number(request.headers['content-length']) > bytesMax) throw tooLong();
    const chunks: Buffer[] = [];
    let bytes = 0;
    try {
      for await (const chunk of request as AsyncIterable<Buffer>) {
        bytes += chunk.length;
        if (bytes > bytesMax) throw tooLong();
        chunks.push(chunk);
      }
      return new Question(JSON.parse(Buffer.concat(chunks).toString()));
    } catch (error) {
      throw error instanceof Refusal ? error : new Refusal(400, 'This is no JSON.');
    }
  }

  has(name: string): boolean {
    return this.#field(name) !== undefined;
  }

  text(name: string): string {
    const value = this.#field(name);
    if (typeof value !== 'string') throw wrong(name, 'a string');
    return value;
  }

  bytes(name: string): Buffer {
    const text = this.text(name);
    if (/[\u0100-\uffff]/.test(text)) throw wrong(name, 'one char a byte');
    return Buffer.from(text, 'latin1');
  }

  count(name: string): number {
    const value = this.#field(name);
    if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 0) throw wrong(name, 'a whole number');
    return value;
  }

  list(name: string, lengthMax: number): Question[] {
    const value = this.#field(name);
    if (!Array.isArray(value) || value.length > lengthMax) throw wrong(name, `a list of at most ${lengthMax}`);
    return value.map((item) => new Question(item));
  }

  #field(name: string): unknown {
    const { fields } = this;
    return typeof fields === 'object' && fields !== null ? Reflect.get(fields, name) : undefined;
  }
}

function wrong(name: string, expected: string): Refusal {
  return new Refusal(400, `The field '${name}' must be ${expected}.`);
}
