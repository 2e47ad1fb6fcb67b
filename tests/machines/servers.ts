/** Servers without systemd. Each has its own processes, `/etc`, `/var/lib` and `/opt`. They share a folder as `/srv`, and neighbours share a private network. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { ROOT, succeed } from '@kv/harness';

const UNSHARE = ['--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];

const SETUP = `
mount -t tmpfs -o mode=755 none /run
mkdir /run/upper /run/work /run/kv /run/home
mount --bind "$1" /run/kv
mount --bind "$2" /srv
mount -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work none /etc
for folder in /var/lib /var/log /var/tmp /opt; do mount -t tmpfs -o mode=755 none $folder; done
ln -s /run/kv /opt/kv
rm -rf /etc/etcd /etc/default/etcd
sed -i /^etcd:/d /etc/passwd /etc/shadow /etc/group /etc/gshadow
ip link set lo up
echo ready
cat`;

export const canMakeServers = (): boolean =>
  spawnSync('unshare', [...UNSHARE, '--net', 'sh', '-ec', SETUP, 'sh', ROOT, '/srv']).status === 0;

export interface Server extends AsyncDisposable {
  readonly pid: number;
  readonly namespaces: string;
  /** Runs commands as root, and rejects if one fails. */
  shell(script: string): Promise<string>;
}

/** The server ends with this process at the latest, because its first process reads our pipe. */
export async function startServer(shared: string, neighbour?: Server): Promise<Server> {
  const network = neighbour
    ? ['nsenter', `--net=${neighbour.namespaces}/net`, 'unshare']
    : ['unshare', '--net'];
  const child = spawn('env', [...network, ...UNSHARE, 'sh', '-ec', SETUP, 'sh', ROOT, shared], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  await Promise.race([once(child.stdout, 'data'), exited]);
  if (child.exitCode !== null) throw new Error('the server could not be set up');
  const namespaces = `/proc/${String(child.pid)}/ns`;
  const enter = [
    `--mount=${namespaces}/mnt`,
    `--net=${namespaces}/net`,
    `--pid=${namespaces}/pid_for_children`,
  ];
  const env = {
    PATH: '/opt/kv/bin:/usr/sbin:/usr/bin:/bin',
    KV_WARM_UP: 'off',
    ETCDCTL_COMMAND_TIMEOUT: '60s',
    ETCDCTL_DIAL_TIMEOUT: '60s',
  };
  return {
    pid: child.pid ?? 0,
    namespaces,
    shell: (script) =>
      succeed('nsenter', [...enter, 'sh', '-ec', `cd /run/home\n${script}`], { env }),
    async [Symbol.asyncDispose]() {
      child.stdin.end();
      await exited;
    },
  };
}
