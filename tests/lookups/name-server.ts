/** A name server with faults, on port 53 of a loopback address. It shares no code with the resolver that it tests. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';

export type Fault =
  | 'none'
  | 'servfail'
  | 'refused'
  | 'notimp'
  | 'lame'
  | 'cut'
  | 'closed'
  | 'silent'
  | 'wrong-id'
  | 'stray-first'
  | 'fails-once'
  | 'loses-once'
  | 'truncates'
  | 'truncates-without-tcp'
  | 'tcp-only'
  | 'aliases'
  | 'fails-aaaa'
  | 'drops-aaaa'
  | 'no-edns';

/** The value of an SRV record is `PRIORITY TARGET`, and that of an AAAA record is always `::1`. */
export type Entry = readonly [name: string, type: keyof typeof TYPES, value: string];

export interface NameServer {
  readonly address: string;
  readonly zone: readonly Entry[];
  readonly fault?: Fault;
  readonly lagMs?: number;
  readonly ipv6LagMs?: number;
}

const TYPES = { A: 1, PTR: 12, AAAA: 28, SRV: 33 } as const;
const CNAME = 5;
const QUESTION_POINTER = [0xc0, 12];

const words = (...values: number[]): number[] => values.flatMap((n) => [n >> 8, n & 0xff]);
const labels = (name: string): number[] =>
  [...name.split('.'), ''].flatMap((label) => [label.length, ...Buffer.from(label)]);
const record = (owner: number[], type: number, data: number[]): number[] =>
  owner.concat(words(type, 1, 0, 300, data.length), data);

function dataOf([, type, value]: Entry, port: number): number[] {
  if (type === 'A') return value.split('.').map(Number);
  if (type === 'AAAA') return words(0, 0, 0, 0, 0, 0, 0, 1);
  if (type === 'PTR') return labels(value);
  const [priority, target = ''] = value.split(' ');
  return [...words(Number(priority), 0, port), ...labels(target)];
}

interface Request {
  readonly query: Buffer;
  /** The offset after the question's name. */
  readonly end: number;
  readonly isTcp: boolean;
  readonly isRepeated: boolean;
}

function responsesTo(
  { query, end, isTcp, isRepeated }: Request,
  { zone, fault }: NameServer,
  port: number,
): Buffer[] {
  const id = query.readUInt16BE(0);
  const type = query.readUInt16BE(end);
  const message = (flags: number, records: number[][] = [], itsId = id): Buffer =>
    Buffer.from([
      ...words(itsId, flags, 1, records.length, 0, 0),
      ...query.subarray(12, end + 4),
      ...records.flat(),
    ]);
  const asked = query.toString('latin1', 12, end).toLowerCase();
  const named = zone.filter(([name]) => String.fromCharCode(...labels(name)) === asked);
  const owner = fault === 'aliases' ? labels('alias.test') : QUESTION_POINTER;
  const records = named
    .filter((entry) => TYPES[entry[1]] === type)
    .map((entry) => record(owner, type, dataOf(entry, port)));
  if (fault === 'aliases') records.unshift(record(QUESTION_POINTER, CNAME, owner));
  const right = named.length === 0 ? message(0x8183) : message(0x8180, records);
  const failure = message(0x8182);
  const faulty: Partial<Record<Fault, Buffer[] | false>> = {
    servfail: [failure],
    notimp: [message(0x8184)],
    refused: [message(0x8185)],
    lame: [message(0x8100)],
    cut: [message(0x8180, [QUESTION_POINTER])],
    silent: [],
    'wrong-id': [message(0x8180, records, id ^ 1)],
    'stray-first': [Buffer.of(1), message(0x8183, [], id ^ 1), right],
    'fails-once': !isRepeated && [failure],
    'loses-once': !isRepeated && [],
    truncates: !isTcp && [message(0x8380)],
    'truncates-without-tcp': [message(0x8380, records)],
    'fails-aaaa': type === TYPES.AAAA && [failure],
    'drops-aaaa': type === TYPES.AAAA && [],
    'no-edns': query.readUInt16BE(10) > 0 && [message(0x8181)],
  };
  const responses = fault && faulty[fault];
  return Array.isArray(responses) ? responses : [right];
}

/** The server stops when `stack` is disposed of. Its SRV records name `port`. */
export async function startNameServer(
  server: NameServer,
  port: number,
  stack: AsyncDisposableStack,
): Promise<void> {
  const { address, fault, lagMs = 0, ipv6LagMs = lagMs } = server;
  if (fault === 'closed') return;
  const seen = new Set<string>();
  const respond = (query: Buffer, isTcp: boolean, send: (response: Buffer) => void): void => {
    const end = query.indexOf(0, 12) + 1;
    const key = query.toString('latin1', 12, end + 2).toLowerCase();
    const responses = responsesTo({ query, end, isTcp, isRepeated: seen.has(key) }, server, port);
    seen.add(key);
    const delayMs = query.readUInt16BE(end) === TYPES.AAAA ? ipv6LagMs : lagMs;
    setTimeout(() => {
      if (!stack.disposed) responses.forEach(send);
    }, delayMs);
  };
  if (fault !== 'tcp-only') {
    const udp = stack.use(createSocket(address.includes(':') ? 'udp6' : 'udp4'));
    udp.on('message', (query, sender) => {
      respond(query, false, (response) => {
        udp.send(response, sender.port, sender.address, () => undefined);
      });
    });
    await once(udp.bind(53, address), 'listening');
  }
  if (fault === 'truncates-without-tcp') return;
  const tcp = createServer({ noDelay: true }, (socket) => {
    socket.on('error', () => undefined);
    socket.once('data', (framed: Buffer) => {
      respond(framed.subarray(2), true, (response) => {
        socket.write(Buffer.from(words(response.length)));
        socket.write(response);
      });
    });
  });
  stack.defer(() => void tcp.close());
  await once(tcp.listen(53, address), 'listening');
}
