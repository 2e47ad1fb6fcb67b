/**
 * Stands in for CoreDNS (RFC 1035). It serves the names of Services and their pods from the EndpointSlices that Kubernetes' own controller
 * writes. There is no kube-proxy, so the name of every Service leads straight to its ready pods, as that of a headless one does.
 */
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { GATEWAY } from './network.js';
import type { Metadata } from './objects.js';

export const CLUSTER_DOMAIN = 'cluster.local';
const HEADER_BYTES = 12;
const TYPE_A = 1;
const TYPE_PTR = 12;
const AUTHORITATIVE_RESPONSE = 0x8580;
const NO_SUCH_NAME = 3;

export interface EndpointSlice {
  readonly metadata: Metadata;
  readonly endpoints:
    | readonly {
        readonly addresses: readonly string[];
        readonly hostname?: string;
        readonly conditions: { readonly ready?: boolean };
      }[]
    | null;
}

interface Entry {
  readonly name: string;
  readonly type: number;
  readonly data: Buffer;
}

const encodeName = (name: string): Buffer =>
  Buffer.concat(
    [...name.split('.'), ''].flatMap((label) => [Buffer.of(label.length), Buffer.from(label)]),
  );

function entriesOf({ metadata, endpoints }: EndpointSlice): Entry[] {
  const service = `${metadata.labels?.['kubernetes.io/service-name'] ?? ''}.${metadata.namespace}.svc.${CLUSTER_DOMAIN}`;
  const ready = (endpoints ?? []).filter(({ conditions }) => conditions.ready !== false);
  return ready.flatMap(({ addresses: [address = ''], hostname }) => {
    const bytes = address.split('.').map(Number);
    const forward = { name: service, type: TYPE_A, data: Buffer.from(bytes) };
    if (hostname === undefined) return [forward];
    const name = `${hostname}.${service}`;
    const reverse = `${bytes.toReversed().join('.')}.in-addr.arpa`;
    return [
      forward,
      { ...forward, name },
      { name: reverse, type: TYPE_PTR, data: encodeName(name) },
    ];
  });
}

export class Dns {
  readonly #socket: Socket = createSocket('udp4');
  readonly #entries = new Map<string, readonly Entry[]>();

  async listen(): Promise<void> {
    this.#socket.on('message', (query, { port, address }) => {
      // The pod may be gone by now, which is no error.
      this.#socket.send(this.#responseTo(query), port, address, () => undefined);
    });
    await once(this.#socket.bind(53, GATEWAY), 'listening');
  }

  update(slice: EndpointSlice, isDeleted: boolean): void {
    if (isDeleted) this.#entries.delete(slice.metadata.uid);
    else this.#entries.set(slice.metadata.uid, entriesOf(slice));
  }

  /** The addresses of a full name, such as `etcd.shop.svc.cluster.local`. */
  addressesOf(name: string): readonly string[] {
    return this.#named(name).map(({ data }) => data.join('.'));
  }

  close(): void {
    this.#socket.close();
  }

  #named(name: string): readonly Entry[] {
    return [...this.#entries.values()].flat().filter((entry) => entry.name === name);
  }

  #responseTo(query: Buffer): Buffer {
    const labels: string[] = [];
    let at = HEADER_BYTES;
    for (let length = query.readUInt8(at); length > 0; length = query.readUInt8(at)) {
      labels.push(query.toString('latin1', at + 1, at + 1 + length));
      at += 1 + length;
    }
    const named = this.#named(labels.join('.').toLowerCase());
    const answers = named.filter(({ type }) => type === query.readUInt16BE(at + 1));
    const header = Buffer.alloc(HEADER_BYTES);
    query.copy(header, 0, 0, 2);
    header.writeUInt16BE(AUTHORITATIVE_RESPONSE | (named.length === 0 ? NO_SUCH_NAME : 0), 2);
    header.writeUInt16BE(1, 4);
    header.writeUInt16BE(answers.length, 6);
    const records = answers.flatMap(({ type, data }) => [
      // A pointer to the name in the question, the type, the class IN, a TTL of one second, and the length of the data.
      Buffer.of(0xc0, HEADER_BYTES, 0, type, 0, 1, 0, 0, 0, 1, 0, data.length),
      data,
    ]);
    return Buffer.concat([header, query.subarray(HEADER_BYTES, at + 5), ...records]);
  }
}
