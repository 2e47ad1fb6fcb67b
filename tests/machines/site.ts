/** A workstation and hosts, each in a network namespace of its own. The hosts run a real sshd, and have a user with sudo. */
import { existsSync } from 'node:fs';
import { need, succeed } from '@kv/harness';
import { canMakeServers, startServer, type Server } from './servers.js';

export const NEEDS_SITE = need.that(
  canMakeServers() && ['/usr/sbin/sshd', '/usr/bin/sudo'].every((path) => existsSync(path)),
  'needs root, unshare, ip, overlayfs, sshd and sudo',
);

const WORKSTATION = `
ip link add br0 type bridge
ip address add 10.0.0.100/24 dev br0
ip link set br0 up
chmod 755 /srv
ssh-keygen -q -t ed25519 -N '' -f /run/home/key
cp /run/home/key.pub /srv/key.pub
printf '%s\\n' 'User admin' 'IdentityFile /run/home/key' 'UserKnownHostsFile /srv/known_hosts' 'StrictHostKeyChecking yes' >/etc/ssh/ssh_config`;

const hostSetup = (address: string): string => `
ip address add ${address}/24 dev eth0
ip link set eth0 up
echo "127.0.0.1 localhost $(hostname)" >/etc/hosts
useradd --create-home --home-dir /var/lib/admin --password '*' admin
install -D -o admin /srv/key.pub /var/lib/admin/.ssh/authorized_keys
echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers
ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/own_key
echo "${address} $(cat /etc/ssh/own_key.pub)" >>/srv/known_hosts
mkdir /run/sshd
/usr/sbin/sshd -f /dev/null -h /etc/ssh/own_key -E /var/log/sshd.log`;

export interface Site extends AsyncDisposable {
  readonly workstation: Server;
  /** The first has the address 10.0.0.1. On each, `/opt/kv` is a link to this checkout. */
  readonly hosts: readonly Server[];
}

export async function startSite(shared: string, count: number): Promise<Site> {
  await using stack = new AsyncDisposableStack();
  const workstation = stack.use(await startServer(shared));
  await workstation.shell(WORKSTATION);
  const hosts: Server[] = [];
  for (let n = 1; n <= count; n++) {
    const host = stack.use(await startServer(shared));
    const link = `ip link add v${n} master br0 up type veth peer name eth0 netns ${host.pid}`;
    await succeed('nsenter', [`--net=${workstation.namespaces}/net`, ...link.split(' ')]);
    await host.shell(hostSetup(`10.0.0.${n}`));
    hosts.push(host);
  }
  const owned = stack.move();
  return { workstation, hosts, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}

/** Writes a new key again and again during `work`, and fails if a write does or if its key is missing afterwards. `flags` connect kvctl. */
export async function underWriter(
  workstation: Server,
  flags: string,
  work: () => Promise<void>,
): Promise<void> {
  const state = { isOver: false, written: [] as string[] };
  const write = async (): Promise<void> => {
    while (!state.isOver) {
      const key = `/app/${process.hrtime.bigint()}`;
      await workstation.shell(`kvctl ${flags} put ${key} value; sleep 2`);
      state.written.push(key);
    }
  };
  await Promise.all([write(), work().finally(() => (state.isOver = true))]);
  const keys = await workstation.shell(`kvctl ${flags} get /app/ --prefix --keys-only`);
  const lost = state.written.filter((key) => !keys.includes(key));
  if (lost.length > 0) throw new Error(`these keys are lost: ${lost.join(', ')}`);
}
