/**
 * Three members as the guides for production and for Kubernetes set them up: mutual TLS, and users who log in with certificates. A program
 * that has `--autopilot` also gets that, `--join`, `--compression` and a continuous backup.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  AuthEnableRequest,
  AuthRoleAddRequest,
  AuthUserAddRequest,
  AuthUserGrantRoleRequest,
  CompactionRequest,
  HashKVRequest,
  RangeRequest,
  authService,
  kvService,
  maintenanceService,
} from '@kv/proto';
import { makeAuthority } from '../certificates.js';
import type { TlsFiles } from '../certificates.js';
import { execute } from '../command.js';
import { root } from '../reference.js';
import { RpcClient } from '../rpc-client.js';
import type { StoreAccess } from './kube-api-server.js';
import type { PortSource } from './ports.js';
import { Service, until } from './services.js';

/** With these flags, a busy test machine causes no elections. */
export const PATIENT_FLAGS: readonly string[] = [
  '--heartbeat-interval=500',
  '--election-timeout=5000',
];

const NAMES = ['m1', 'm2', 'm3'];
const MEMBER_NAME = 'etcd-member';

export interface ClusterOptions {
  readonly ports: PortSource;
  /** The daemon. The default is `bin/etcd` of this workspace. */
  readonly program?: string | undefined;
  /** Further flags of every member. They override the others. */
  readonly memberFlags?: readonly string[] | undefined;
}

type Issue = (commonName: string) => Promise<TlsFiles>;

interface Addresses {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly metricsUrl: string;
}

export interface Member extends Addresses {
  /** To restart the member, call `stop()` and then `start(flags)`. */
  readonly service: Service;
  readonly flags: readonly string[];
}

function commonFlags(member: Addresses, directory: string, tls: TlsFiles): string[] {
  return [
    `--name=${member.name}`,
    `--data-dir=${join(directory, member.name)}`,
    '--initial-cluster-token=production-1',
    `--listen-client-urls=${member.clientUrl}`,
    `--advertise-client-urls=${member.clientUrl}`,
    `--listen-peer-urls=${member.peerUrl}`,
    `--initial-advertise-peer-urls=${member.peerUrl}`,
    `--listen-metrics-urls=${member.metricsUrl}`,
    ...['--', '--peer-'].flatMap((prefix) => [
      `${prefix}cert-file=${tls.certFile}`,
      `${prefix}key-file=${tls.keyFile}`,
      `${prefix}trusted-ca-file=${tls.authorityFile}`,
      `${prefix}client-cert-auth`,
    ]),
    `--peer-cert-allowed-cn=${MEMBER_NAME}`,
  ];
}

export class ProductionCluster {
  readonly members: readonly Member[];
  /** For the user `apiserver`, who has the role `root`. */
  readonly access: StoreAccess;
  /** The certificate of the user `root`. */
  readonly rootTls: TlsFiles;
  /** Issues the client certificate of another user. */
  readonly issue: Issue;

  private constructor(
    members: readonly Member[],
    issue: Issue,
    apiserverTls: TlsFiles,
    rootTls: TlsFiles,
  ) {
    this.members = members;
    this.issue = issue;
    this.access = { endpoints: members.map(({ clientUrl }) => clientUrl), tls: apiserverTls };
    this.rootTls = rootTls;
  }

  /** Starts the members, with their data, certificates and logs in `directory`, and enables authentication. */
  static async start(directory: string, options: ClusterOptions): Promise<ProductionCluster> {
    const { program = join(root, 'bin', 'etcd'), memberFlags = [] } = options;
    const issue = await makeAuthority(directory, 'P-256');
    const memberTls = await issue(MEMBER_NAME);
    const ports = await options.ports(3 * NAMES.length);
    const addresses = NAMES.map((name, at) => ({
      name,
      clientUrl: `https://127.0.0.1:${String(ports[3 * at])}`,
      peerUrl: `https://127.0.0.1:${String(ports[3 * at + 1])}`,
      metricsUrl: `http://127.0.0.1:${String(ports[3 * at + 2])}`,
    }));
    const hasAutopilot = (await execute(program, ['--help'])).text.includes('--autopilot');
    const ownFlags = (isFounder: boolean): string[] => {
      if (!hasAutopilot) {
        return [`--initial-cluster=${addresses.map((m) => `${m.name}=${m.peerUrl}`).join(',')}`];
      }
      const features = [
        '--autopilot',
        '--compression',
        `--backup-dir=${join(directory, 'backup')}`,
      ];
      const joins = `--join=${addresses.map(({ clientUrl }) => clientUrl).join(',')}`;
      return isFounder ? features : [...features, joins];
    };
    const members = addresses.map((member, at) => ({
      ...member,
      service: new Service(member.name, directory, program),
      flags: [...commonFlags(member, directory, memberTls), ...ownFlags(at === 0), ...memberFlags],
    }));
    const cluster = new ProductionCluster(
      members,
      issue,
      await issue('apiserver'),
      await issue('root'),
    );
    try {
      for (const { service, flags } of members) service.start(flags);
      await cluster.untilReady();
      await cluster.#enableAuthentication();
      return cluster;
    } catch (error) {
      await cluster.end();
      throw error;
    }
  }

  /** The arguments with which `kvctl` or `etcdctl` connects as `root`. */
  get ctlArgs(): string[] {
    const { authorityFile, certFile, keyFile } = this.rootTls;
    return [
      `--endpoints=${this.access.endpoints.join(',')}`,
      `--cacert=${authorityFile}`,
      `--cert=${certFile}`,
      `--key=${keyFile}`,
    ];
  }

  /** Throws if a member has exited. */
  check(): void {
    for (const { service } of this.members) service.check();
  }

  async untilReady(): Promise<void> {
    for (const { name, metricsUrl } of this.members) {
      await until(`${name} is ready`, [this], async () => {
        const response = await fetch(`${metricsUrl}/readyz`);
        const text = await response.text();
        if (!response.ok) throw new Error(text);
        return true;
      });
    }
  }

  /** Lends a connection as `root`. It does not stay open, because that would be a client that a real cluster does not have. */
  async asRoot<T>(
    use: (client: RpcClient) => Promise<T>,
    member: Member | undefined = this.members[0],
  ): Promise<T> {
    const { certFile, keyFile } = this.rootTls;
    const identity = { cert: readFileSync(certFile), key: readFileSync(keyFile) };
    const client = new RpcClient(member?.clientUrl ?? '', identity);
    try {
      return await use(client);
    } finally {
      client.close();
    }
  }

  /** Returns the store's revision by a linearizable read. */
  revision(member?: Member): Promise<number> {
    return this.asRoot(async (client) => {
      const read = RangeRequest.create({ key: Buffer.from('revision') });
      return Number((await client.unary(kvService.range, read)).header?.revision);
    }, member);
  }

  /** Removes the history before `revision`, and waits until the first member has done that. */
  async compact(revision: number): Promise<void> {
    const request = CompactionRequest.create({ revision: BigInt(revision), physical: true });
    await this.asRoot((client) => client.unary(kvService.compact, request));
  }

  /** Rejects unless all members have the same hash of their keys and history at the current revision. */
  async checkAgreement(): Promise<void> {
    let hashes: number[] = [];
    // Hashes are comparable only between the same two revisions, and the API server may compact at any time.
    await until('the members have hashed the same revisions', [this], async () => {
      const revision = BigInt(await this.revision());
      const responses = await Promise.all(
        this.members.map(async (member) => {
          // After a linearizable read, this member has applied the revision too.
          await this.revision(member);
          return this.asRoot(
            (client) => client.unary(maintenanceService.hashKV, HashKVRequest.create({ revision })),
            member,
          );
        }),
      );
      hashes = responses.map(({ hash }) => hash);
      return new Set(responses.map(({ compactRevision }) => compactRevision)).size === 1;
    });
    if (new Set(hashes).size !== 1) {
      throw new Error(`the members disagree: their hashes are ${hashes.join(', ')}`);
    }
  }

  async end(): Promise<void> {
    await Promise.all(this.members.map(({ service }) => service.stop()));
  }

  async #enableAuthentication(): Promise<void> {
    const role = 'root';
    const steps: ((client: RpcClient) => Promise<unknown>)[] = [
      (client) => client.unary(authService.roleAdd, AuthRoleAddRequest.create({ name: role })),
    ];
    for (const name of ['root', 'apiserver']) {
      const user = AuthUserAddRequest.create({ name, options: { noPassword: true } });
      const grant = AuthUserGrantRoleRequest.create({ user: name, role });
      steps.push((client) => client.unary(authService.userAdd, user));
      steps.push((client) => client.unary(authService.userGrantRole, grant));
    }
    steps.push((client) => client.unary(authService.authEnable, AuthEnableRequest.create()));
    await until('authentication is enabled', [this], () =>
      this.asRoot(async (client) => {
        for (const step of steps) {
          // An attempt that timed out may have done some of the steps.
          await step(client).catch((error: unknown) => {
            if (!/already(%20| )exists/.test(String(error))) throw error;
          });
        }
        return true;
      }),
    );
  }
}
