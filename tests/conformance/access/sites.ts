/** The connections of the access test. Each member has a port without TLS, and a port on which client certificates identify users. */
import { readFileSync } from 'node:fs';
import { credentials } from '@grpc/grpc-js';
import { freePort, type Cluster } from '@kv/harness';
import { services } from '@kv/proto';
import type { MethodDescriptor, RequestOf, ResponseOf } from '@kv/proto';
import { CALLERS } from './callers.js';
import { Endpoint } from './endpoint.js';

/** The connections to one member: one without TLS, and one for each user's client certificate. */
export class Site implements Disposable {
  readonly plain: Endpoint;
  readonly #certified: ReadonlyMap<string, Endpoint>;

  constructor(plain: Endpoint, certified: ReadonlyMap<string, Endpoint>) {
    this.plain = plain;
    this.#certified = certified;
  }

  /** Returns the connection that presents this user's client certificate. */
  as(user: string): Endpoint {
    const endpoint = this.#certified.get(user);
    if (endpoint === undefined) throw new Error(`${user} has no certificate`);
    return endpoint;
  }

  async askAsRoot<M extends MethodDescriptor>(
    method: M,
    request: Partial<RequestOf<M>>,
  ): Promise<ResponseOf<M>> {
    const { message, text } = await this.as('root').ask(method, request);
    if (message === undefined) throw new Error(`root cannot call ${method.path}: ${text}`);
    return message;
  }

  [Symbol.dispose](): void {
    for (const endpoint of [this.plain, ...this.#certified.values()]) endpoint.close();
  }
}

/** Gives each member its port with TLS, before the cluster starts. The connections open on first use. */
export function addSites({ members, authority }: Cluster): Promise<readonly Site[]> {
  const server = authority.issue('localhost', { usage: 'server' });
  const users = new Set(['root', ...CALLERS.flatMap(({ certificate }) => certificate ?? [])]);
  const certificates = [...users].map((user) => {
    const { authorityFile, keyFile, certFile } = authority.issue(user, { usage: 'client' });
    const [ca, key, cert] = [authorityFile, keyFile, certFile].map((file) => readFileSync(file));
    return { user, tls: credentials.createSsl(ca, key, cert) };
  });
  return Promise.all(
    members.map(async (member) => {
      const secure = `127.0.0.1:${await freePort()}`;
      member.listenClientUrl = `${member.clientUrl},https://${secure}`;
      member.tls = { client: server, isMutual: true };
      return new Site(
        new Endpoint(member.endpoint, credentials.createInsecure()),
        new Map(certificates.map(({ user, tls }) => [user, new Endpoint(secure, tls)])),
      );
    }),
  );
}

/** Returns the member that the caller with this index talks to. Callers are spread over the members. */
export function siteAt(sites: readonly Site[], at: number): Site {
  const site = sites[at % sites.length];
  if (site === undefined) throw new Error('there are no members');
  return site;
}

export async function leaderOf(sites: readonly Site[]): Promise<Site> {
  for (const site of sites) {
    const { header, leader } = await site.askAsRoot(services.maintenance.status, {});
    if (header?.memberId === leader) return site;
  }
  throw new Error('no member leads');
}
