/** The certificates of three members, which can be renewed in place, and the CA bundle of the applications. */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Authority, type MemberTls } from '@kv/harness';

export class Certificates {
  /** The files of each member. Their paths stay the same after a renewal. */
  readonly members: readonly MemberTls[];
  /** The path of the CA bundle that the applications trust. */
  readonly bundleFile: string;
  readonly #directory: string;
  readonly #peerAuthority: Authority;
  #authorityCount = 0;
  #newestPem = '';

  constructor(directory: string) {
    this.#directory = directory;
    this.#peerAuthority = new Authority(directory, { name: 'peer-authority' });
    this.bundleFile = join(directory, 'authorities.pem');
    this.members = this.renewMembers();
    this.trust('new');
  }

  /** The certificates that clients see come from a new CA, while peer certificates keep their CA. */
  renewMembers(): readonly MemberTls[] {
    const authority = new Authority(this.#directory, {
      name: `authority-${++this.#authorityCount}`,
    });
    this.#newestPem = readFileSync(authority.file, 'utf8');
    return ['a', 'b', 'c'].map((name) => ({
      client: authority.issue(name),
      peer: this.#peerAuthority.issue(`${name}-peer`),
    }));
  }

  /** Replaces the bundle atomically, with only the members' new CA, or with the new CA and the earlier ones. */
  trust(which: 'new' | 'both'): void {
    const before = which === 'new' ? '' : readFileSync(this.bundleFile, 'utf8');
    writeFileSync(`${this.bundleFile}.next`, before + this.#newestPem);
    renameSync(`${this.bundleFile}.next`, this.bundleFile);
  }
}
