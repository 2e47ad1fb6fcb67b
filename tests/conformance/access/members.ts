/**
 * Runs a cluster of etcd or of our daemon for the access test. Each member has a port without TLS, and a port on which
 * client certificates identify users.
 */
import { readFileSync } from 'node:fs';
import { credentials } from '@grpc/grpc-js';
import { services } from '@kv/proto';
import type { MethodDescriptor, RequestOf, ResponseOf } from '@kv/proto';
import { freePorts } from '@kv/rpc/testing';
import {
  writeCertificatesOf,
  type CertificateFiles,
  type KeyPairFiles,
} from '../../old/certificates.js';
import { DaemonProcess, temporaryDirectory } from '../../old/daemon-process.js';
import { Endpoint } from './endpoint.js';

/** The connections to one member: one without TLS, and one for each user's client certificate. */
export class Site {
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

  close(): void {
    for (const endpoint of [this.plain, ...this.#certified.values()]) endpoint.close();
  }
}

interface Place {
  readonly name: string;
  /** The member's two client ports: one without TLS, and one that requires a client certificate. */
  readonly plain: number;
  readonly secure: number;
  readonly peerUrl: string;
}

const argsOf = ({ name, plain, secure, peerUrl }: Place, files: CertificateFiles): string[] => [
  `--name=${name}`,
  `--listen-client-urls=http://127.0.0.1:${plain},https://127.0.0.1:${secure}`,
  `--advertise-client-urls=http://127.0.0.1:${plain}`,
  `--listen-peer-urls=${peerUrl}`,
  `--initial-advertise-peer-urls=${peerUrl}`,
  `--cert-file=${files.certFile}`,
  `--key-file=${files.keyFile}`,
  `--trusted-ca-file=${files.authorityFile}`,
  '--client-cert-auth',
  '--auth-token-ttl=1',
  '--bcrypt-cost=4',
  // With the strict reconfiguration check, the response to a membership change would depend on how long the members
  // have been connected.
  '--strict-reconfig-check=false',
  // Use a long timeout, so that a busy machine does not cause an election, which would change the responses.
  '--election-timeout=5000',
  '--unsafe-no-fsync',
];

export class Members {
  readonly sites: readonly Site[];
  readonly #daemons: readonly DaemonProcess[];
  readonly #remove: () => void;

  private constructor(
    sites: readonly Site[],
    daemons: readonly DaemonProcess[],
    remove: () => void,
  ) {
    this.sites = sites;
    this.#daemons = daemons;
    this.#remove = remove;
  }

  /**
   * Starts `count` members. `program` is the server to run; the default is our daemon. A client certificate is issued
   * for each of `users`.
   */
  static async open(
    count: number,
    program: string | undefined,
    users: readonly string[],
  ): Promise<Members> {
    const directory = temporaryDirectory();
    const { server, clients } = writeCertificatesOf(directory.path, users);
    const ports = await freePorts(3 * count);
    const places = Array.from({ length: count }, (_, at) => {
      const [plain = 0, secure = 0, peer = 0] = ports.slice(3 * at);
      return { name: `m${at}`, plain, secure, peerUrl: `http://127.0.0.1:${peer}` };
    });
    const initialCluster = places.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
    const daemons = places.map((place) => {
      const args = [
        ...argsOf(place, server),
        `--data-dir=${directory.path}/${place.name}`,
        `--initial-cluster=${initialCluster}`,
      ];
      return new DaemonProcess({ ...(program === undefined ? {} : { program }), args });
    });
    const authority = readFileSync(server.authorityFile);
    const certified = (port: number, { certFile, keyFile }: KeyPairFiles): Endpoint =>
      new Endpoint(
        `127.0.0.1:${port}`,
        credentials.createSsl(authority, readFileSync(keyFile), readFileSync(certFile)),
      );
    const sites = places.map(
      ({ plain, secure }) =>
        new Site(
          new Endpoint(`127.0.0.1:${plain}`, credentials.createInsecure()),
          new Map([...clients].map(([user, pair]) => [user, certified(secure, pair)])),
        ),
    );
    const members = new Members(sites, daemons, () => {
      directory.remove();
    });
    try {
      await Promise.all(daemons.map((daemon) => daemon.line('ready to serve client requests')));
    } catch (error) {
      await members.close();
      throw error;
    }
    return members;
  }

  /** Returns the member that the caller with this index talks to. Callers are spread over the members. */
  site(at: number): Site {
    const site = this.sites[at % this.sites.length];
    if (site === undefined) throw new Error('there are no members');
    return site;
  }

  async leader(): Promise<Site> {
    for (const site of this.sites) {
      const { header, leader } = await site.askAsRoot(services.maintenance.status, {});
      if (header?.memberId === leader) return site;
    }
    throw new Error('no member leads');
  }

  async close(): Promise<void> {
    for (const site of this.sites) site.close();
    await Promise.all(this.#daemons.map((daemon) => daemon.end()));
    this.#remove();
  }
}
