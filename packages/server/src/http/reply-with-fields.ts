/** Wraps a reply and adds default headers, such as those for CORS, to the headers that the handler sets. */
import type { HttpReply } from './exchange.js';

export class ReplyWithFields implements HttpReply {
  readonly #reply: HttpReply;
  readonly #fields: Readonly<Record<string, string>>;
  /** Whether the handler has called `start`. */
  started = false;

  constructor(reply: HttpReply, fields: Readonly<Record<string, string>>) {
    this.#reply = reply;
    this.#fields = fields;
  }

  start(status: number, headers: Readonly<Record<string, string>>): void {
    this.started = true;
    const fields = { ...this.#fields, ...headers };
    const [ours, theirs] = [this.#fields['Vary'], headers['Vary']];
    if (ours !== undefined && theirs !== undefined) fields['Vary'] = `${ours}, ${theirs}`;
    this.#reply.start(status, fields);
  }
  write(chunk: Uint8Array | string): boolean {
    return this.#reply.write(chunk);
  }
  drained(): Promise<void> {
    return this.#reply.drained();
  }
  end(chunk?: Uint8Array | string): void {
    this.#reply.end(chunk);
  }
  abort(): void {
    this.#reply.abort?.();
  }
}
