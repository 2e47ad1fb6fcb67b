/** Chooses which of a peer's URLs to dial. One URL is used until it fails, and then the next. */
import { peerOrigin } from '@kv/member';
import { invariant } from '@kv/wire';

export class UrlRotation {
  #urls: readonly string[];
  #at = 0;

  constructor(urls: readonly string[]) {
    this.#urls = withoutSlash(urls);
  }

  get count(): number {
    return this.#urls.length;
  }

  /** All URLs of the peer, without trailing slashes. */
  get all(): readonly string[] {
    return this.#urls;
  }

  set(urls: readonly string[]): void {
    this.#urls = withoutSlash(urls);
    this.#at = 0;
  }

  /** Returns the URL that is currently in use, without a trailing slash. */
  current(): string {
    const url = this.#urls[this.#at];
    invariant(url !== undefined, 'a peer has an address');
    return url;
  }

  /**
   * Reports that a URL failed, and moves on to the next one. A late report about a URL that is no longer the current
   * one is ignored.
   */
  failed(url: string): void {
    if (this.#urls[this.#at] === url) this.#at = (this.#at + 1) % this.#urls.length;
  }
}

function withoutSlash(urls: readonly string[]): readonly string[] {
  invariant(urls.length > 0, 'a peer has an address');
  return urls.map(peerOrigin);
}
