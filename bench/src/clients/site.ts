/** Three members on the production recipe, on a private host, and the routes by which clients reach them. */
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { Cluster, freePorts, PacketNetwork, run, setHosts, type Member } from '@kv/harness';
import { MEMBER_COMMON_NAME } from '@kv/base/recipe';
import { recipeFlags } from '../control-plane/recipe.js';
import type { Daemon } from '../measured-member.js';
import type { Route, Session } from './protocol.js';

export const HAPROXY = '/usr/sbin/haproxy';
export const GRPC_USER = 'application';
export const GATEWAY_USER = { name: 'gateway', password: 'secret' };
const CLUSTER_NAME = 'cluster.test';
const BALANCER_NAME = 'balancer.test';

type Ports = Record<'client' | 'peer' | 'metrics' | 'balancer', number>;

const nameOf = (index: number): string => `m${index + 1}.test`;

/** It releases nothing, because all processes and files of a private host go when its program exits. */
export class Site {
  readonly cluster: Cluster;
  readonly network: PacketNetwork;
  readonly #ports: Ports;
  /** The members, in the order in which every route offers them. */
  #order: readonly Member[];

  static async start({ executable, flags = [] }: Daemon): Promise<Site> {
    const network = new PacketNetwork(3);
    const [client = 0, peer = 0, metrics = 0, balancer = 0] = await freePorts(4);
    const cluster = await Cluster.create({
      program: executable,
      warmsUp: true,
      // Linux divides the CPU time among sessions first, so the many threads of a starting JVM cannot starve a member.
      hasOwnSession: true,
      stdout: 'ignore',
      // With the default cost, the logins of six nodes of Patroni at once can time out, and are then repeated.
      args: ['--bcrypt-cost=4'],
      tls: 'mutual',
      users: [
        { name: 'root' },
        { name: GRPC_USER, isRoot: true },
        { ...GATEWAY_USER, isRoot: true },
      ],
      hasDiskFaults: true,
      members: network.hosts.map(({ address, wrapper }, n) => ({
        wrapper,
        // Node refuses the IP address that some libraries would send as the server's name.
        clientUrl: `https://${nameOf(n)}:${client}`,
        listenClientUrl: `https://${address}:${client}`,
        peerUrl: `https://${address}:${peer}`,
        args: [`--listen-metrics-urls=http://${address}:${metrics}`],
      })),
    });
    const own = network.hosts.flatMap(({ address }, n) => [address, nameOf(n)]);
    const tls = cluster.authority.issue(MEMBER_COMMON_NAME, {
      hosts: ['localhost', '127.0.0.1', CLUSTER_NAME, BALANCER_NAME, ...own],
    });
    const { stdout, stderr } = await run(executable, ['--help']);
    const backupDir = cluster.path('backup');
    const recipe = await recipeFlags({ help: stdout + stderr, tls, backupDir });
    for (const member of cluster.members) member.args = [...member.args, ...recipe, ...flags];
    const site = new Site(cluster, network, { client, peer, metrics, balancer });
    await cluster.start();
    return site;
  }

  private constructor(cluster: Cluster, network: PacketNetwork, ports: Ports) {
    this.cluster = cluster;
    this.network = network;
    this.#ports = ports;
    this.#order = cluster.members;
    this.#writeHosts();
  }

  addressOf(member: Member): string {
    return this.network.hosts[this.cluster.members.indexOf(member)]?.address ?? '';
  }

  /** Makes every route offer the members in this order, so that a client which stays with one member begins on the first. */
  offer(order: readonly Member[]): void {
    this.#order = order;
    this.#writeHosts();
  }

  /** HAProxy passes TCP on, and checks `/readyz` with its default timing. Returns its log so far. */
  startBalancer(): () => string {
    const { client, metrics, balancer } = this.#ports;
    const file = this.cluster.path('haproxy.cfg');
    const settings = [
      'listen members',
      'mode tcp',
      `bind 127.0.0.1:${balancer}`,
      'maxconn 1000',
      ...['timeout connect 5s', 'timeout client 1h', 'timeout server 1h'],
      'balance first',
      'option httpchk GET /readyz',
      ...this.#order.map(
        (member) =>
          `server ${member.name} ${this.addressOf(member)}:${client} check port ${metrics}`,
      ),
    ];
    writeFileSync(file, `${settings.join('\n  ')}\n`);
    let log = '';
    spawn(HAPROXY, ['-db', '-n', '1000', '-f', file]).stderr.on('data', (text: Buffer) => {
      log += text.toString();
    });
    return () => log;
  }

  urlsOf(route: Route): readonly string[] {
    return {
      endpoints: this.#order.map(({ clientUrl }) => clientUrl),
      dns: [`https://${CLUSTER_NAME}:${this.#ports.client}`],
      haproxy: [`https://${BALANCER_NAME}:${this.#ports.balancer}`],
    }[route];
  }

  /** With all endpoints, one session begins on each member. The other routes have one session. */
  sessionsOf(route: Route): Session[] {
    const urls = this.urlsOf(route);
    if (route !== 'endpoints') return [{ urls, memberId: '' }];
    return this.#order.map(({ id }, n) => ({
      urls: [...urls.slice(n), ...urls.slice(0, n)],
      memberId: String(id),
    }));
  }

  #writeHosts(): void {
    setHosts([
      ...this.network.hosts.map(({ address }, n) => [nameOf(n), address] as const),
      ...this.#order.map((member) => [CLUSTER_NAME, this.addressOf(member)] as const),
      [BALANCER_NAME, '127.0.0.1'],
    ]);
  }
}
