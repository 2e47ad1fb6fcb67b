/**
 * Three members that use TLS, each behind a proxy for the applications. Their certificate files can be renewed in
 * place.
 */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts, selfSigned, signedBy } from '@kv/rpc/testing';
import { ChaosMember } from '../chaos/chaos-cluster.js';
import { temporaryDirectory } from '../old/daemon-process.js';
import { LineProxy } from './line-proxy.js';

const NAMES = ['a', 'b', 'c'] as const;

export class SecureCluster implements AsyncDisposable {
  readonly members: readonly ChaosMember[];
  readonly proxies: readonly LineProxy[];
  readonly #directory: ReturnType<typeof temporaryDirectory>;
  readonly #peerAuthority = selfSigned('authority of the members');
  #authorityCount = 0;

  static async open(): Promise<SecureCluster> {
    const cluster = new SecureCluster(await freePorts(3 * NAMES.length));
    try {
      await Promise.all(cluster.proxies.map((proxy) => proxy.start()));
      for (const member of cluster.members) member.start();
      const ready = 'ready to serve client requests';
      await Promise.all(cluster.members.map(({ process }) => process.line(ready)));
      return cluster;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  private constructor(ports: readonly number[]) {
    this.#directory = temporaryDirectory();
    this.#write('peers-authority.pem', this.#peerAuthority.cert);
    this.renewMembers();
    this.trust('new');
    const portOf = (member: number, n: number): number => ports[3 * member + n] ?? 0;
    const url = (member: number, n: number): string => `https://127.0.0.1:${portOf(member, n)}`;
    const initial = NAMES.map((name, n) => `${name}=${url(n, 1)}`).join(',');
    this.proxies = NAMES.map((_, n) => new LineProxy(portOf(n, 2), portOf(n, 0)));
    this.members = NAMES.map((name, n) => {
      const args = [
        ...[`--name=${name}`, `--data-dir=${this.#path(name)}`, `--initial-cluster=${initial}`],
        ...[`--listen-client-urls=${url(n, 0)}`, `--advertise-client-urls=${url(n, 0)}`],
        ...[`--listen-peer-urls=${url(n, 1)}`, `--initial-advertise-peer-urls=${url(n, 1)}`],
        `--cert-file=${this.#path(`${name}.pem`)}`,
        `--key-file=${this.#path(`${name}-key.pem`)}`,
        `--peer-cert-file=${this.#path(`${name}-peer.pem`)}`,
        `--peer-key-file=${this.#path(`${name}-peer-key.pem`)}`,
        `--peer-trusted-ca-file=${this.#path('peers-authority.pem')}`,
      ];
      return new ChaosMember(n, `127.0.0.1:${portOf(n, 0)}`, args);
    });
  }

  /** The path of the CA bundle that the applications trust. */
  get authorityFile(): string {
    return this.#path('authorities.pem');
  }

  /**
   * Renews the certificates of all members. Those that clients see come from a new CA, while peer certificates keep
   * their CA.
   */
  renewMembers(): void {
    this.#authorityCount += 1;
    const authority = selfSigned(`authority ${this.#authorityCount}`);
    this.#write('new-authority.pem', authority.cert);
    for (const name of NAMES) {
      for (const [file, issuer] of [
        [name, authority],
        [`${name}-peer`, this.#peerAuthority],
      ] as const) {
        const { key, cert } = signedBy(issuer, 'localhost');
        this.#write(`${file}-key.pem`, key);
        this.#write(`${file}.pem`, cert);
      }
    }
  }

  /**
   * Updates the applications' CA bundle to hold only the members' new CA, or the new CA together with the earlier ones.
   */
  trust(which: 'new' | 'both'): void {
    const added = readFileSync(this.#path('new-authority.pem'), 'utf8');
    const before = which === 'new' ? '' : readFileSync(this.authorityFile, 'utf8');
    this.#write('authorities.pem', before + added);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
    await Promise.all(this.proxies.map((proxy) => proxy.stop()));
    this.#directory.remove();
  }

  #path(name: string): string {
    return join(this.#directory.path, name);
  }

  /** Replaces a file atomically, as certificate renewal tools do. */
  #write(name: string, text: string): void {
    writeFileSync(this.#path(`${name}.next`), text, { mode: 0o600 });
    renameSync(this.#path(`${name}.next`), this.#path(name));
  }
}
