/**
 * Decides who may use `kvctl console`. Every local user can connect to a loopback port, and every web page can make the browser do so.
 *
 * The printed address holds a token that works once, because the address stays in the terminal and in the browser's history. The page
 * exchanges it for a key, and sends that key with each request. No cookie is involved: a browser would send it to every other port of
 * 127.0.0.1, and attach it to the requests of other pages.
 */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import { protocolTokenOf, type HttpRequest } from '@kv/server/gateway';

const SECRET_BYTES = 32;

type Head = Pick<HttpRequest, 'headers'>;

export interface Refusal {
  readonly status: number;
  readonly text: string;
}

const newSecret = (): string => randomBytes(SECRET_BYTES).toString('base64url');

const digestOf = (text: string): Buffer => createHash('sha256').update(text).digest();

function presents({ headers }: Head, secret: string): boolean {
  const given = headers['authorization']?.replace(/^Bearer /, '') ?? protocolTokenOf(headers);
  return timingSafeEqual(digestOf(given ?? ''), digestOf(secret));
}

export class Admission {
  readonly token: string = newSecret();
  readonly #key = newSecret();
  readonly #own: URL;
  #isTokenUsed = false;

  /** `origin` is the only one under which the console is served, such as `http://127.0.0.1:40000`. */
  constructor(origin: string) {
    this.#own = new URL(origin);
  }

  /** Refuses a request that names another host, as one does after DNS rebinding, or that another page has made. */
  refusalOf({ headers }: Head): Refusal | undefined {
    const { host, origin } = this.#own;
    if (headers['host'] !== host) {
      return { status: 421, text: `this console is served only at ${origin}` };
    }
    // A browser sends no Origin for an image or a script. A link is allowed, because the linking page cannot read the result.
    const isEmbedded =
      /^(cross|same)-site$/.test(headers['sec-fetch-site'] ?? '') &&
      headers['sec-fetch-dest'] !== 'document';
    if ((headers['origin'] ?? origin) === origin && !isEmbedded) return undefined;
    return { status: 403, text: 'other web pages may not use this console' };
  }

  /** Returns the key to the first request that has the token, and to no other. */
  redeem(request: Head): string | undefined {
    if (this.#isTokenUsed || !presents(request, this.token)) return undefined;
    this.#isTokenUsed = true;
    return this.#key;
  }

  hasKey(request: Head): boolean {
    return presents(request, this.#key);
  }
}
