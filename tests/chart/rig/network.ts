/** The network of the pods: a bridge in the sandbox, and a network namespace with one address for each pod. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { succeed } from '@kv/harness';

/** The address of the bridge, at which the rig serves DNS. */
export const GATEWAY = '10.244.0.1';

/** Quotes a word for `sh`. */
export const quoted = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`;

async function shell(...lines: readonly string[]): Promise<void> {
  await succeed('sh', ['-ec', lines.join('\n')], { timeoutMs: 600_000 });
}

export interface PodNetwork {
  readonly address: string;
  /** The file that keeps the namespace alive, for `nsenter --net`. */
  readonly namespaceFile: string;
  remove(): Promise<void>;
}

export class Network {
  #pods = 0;

  static async create(): Promise<Network> {
    await shell(
      'ip link set lo up',
      // Without an address of its own, a bridge takes that of one of its ports, and changes it when that pod goes.
      'ip link add pods address 02:00:00:00:00:01 type bridge',
      `ip address add ${GATEWAY}/16 dev pods`,
      'ip link set pods up',
    );
    return new Network();
  }

  /** As in a real cluster, a pod that is created again gets another address. */
  async addPod(folder: string): Promise<PodNetwork> {
    const number = this.#pods++;
    const address = `10.244.${1 + Math.floor(number / 250)}.${1 + (number % 250)}`;
    const namespaceFile = join(folder, 'network');
    writeFileSync(namespaceFile, '');
    const inside = [
      'ip link set lo up',
      `ip link add eth0 type veth peer name pod${number} netns 1`,
      `ip address add ${address}/16 dev eth0`,
      'ip link set eth0 up',
    ];
    await shell(
      `unshare --net=${quoted(namespaceFile)} sh -ec ${quoted(inside.join('\n'))}`,
      `ip link set pod${number} master pods up`,
    );
    const remove = (): Promise<void> =>
      shell(`ip link delete pod${number}`, `umount ${quoted(namespaceFile)}`);
    return { address, namespaceFile, remove };
  }
}
