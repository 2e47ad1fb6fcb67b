/** Serves one replica over HTTP, to clients and to the other members. A member's ID is its port on 127.0.0.1. */
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import { buffer, text } from 'node:stream/consumers';
import { toNodeId, type Message, type NodeId } from '@kv/raft';
import { decodeMessage, encodeMessage } from '@kv/raft/codec';
import { Disk } from './disk.ts';
import { Replica } from './replica.ts';

const SEND_TIMEOUT_MS = 2000;

type Reply = readonly [status: number, body: string];

const isPort = (word: string): boolean => /^[1-9]\d*$/.test(word) && Number(word) < 65_536;
const idOf = (port: string): NodeId => toNodeId(BigInt(port));

/** Raft tolerates messages that are lost or reordered, so each one can be a request of its own. */
async function send(message: Message): Promise<boolean> {
  const request = {
    method: 'POST',
    body: encodeMessage(message),
    signal: AbortSignal.timeout(SEND_TIMEOUT_MS),
  };
  return fetch(`http://127.0.0.1:${message.to}/raft`, request).then(
    ({ ok }) => ok,
    () => false,
  );
}

async function route(replica: Replica, request: IncomingMessage): Promise<Reply> {
  const { method = '', url = '' } = request;
  const [, resource = '', name = ''] = /^\/(\w+)\/?(.*)/.exec(url) ?? [];
  switch (`${method} ${resource}`) {
    case 'POST raft':
      replica.receive(decodeMessage(await buffer(request)));
      return [204, ''];
    case 'PUT keys':
      await replica.put(name, await text(request));
      return [200, 'OK'];
    case 'GET keys': {
      const value = await replica.get(name);
      return value === undefined ? [404, 'The key does not exist.'] : [200, value];
    }
    case 'GET members': {
      const { config, leader } = replica.status();
      return [200, `voters ${config.voters.join()} leader ${leader}`];
    }
    case 'PUT members':
    case 'DELETE members': {
      if (!isPort(name)) return [400, 'Name the member by its port.'];
      await replica.changeMembers(method === 'PUT' ? 'addNode' : 'removeNode', idOf(name));
      return [200, 'OK'];
    }
    default:
      return [404, 'Use /keys/KEY, /members or /members/PORT.'];
  }
}

function replyTo(error: unknown): Reply {
  if (error instanceof Error && error.name === 'AbortError')
    return [503, 'The request timed out. A write may still take effect.'];
  return [500, String(error)];
}

const [port = '', list = ''] = process.argv.slice(2);
// Every founder must write the same first entries, so the order is fixed here.
const founders = list === 'join' ? [] : list.split(',').sort();
if (![port, ...founders].every(isPort) || (list !== 'join' && !founders.includes(port))) {
  console.error('Usage: node main.ts PORT PORTS_OF_ALL_FOUNDERS | node main.ts PORT join');
  process.exit(2);
}

const server = createServer().listen(Number(port), '127.0.0.1');
const opening = once(server, 'listening').then(async () => {
  const stored = await Disk.open(`data-${port}`);
  return new Replica({ id: idOf(port), founders: founders.map(idOf), send, ...stored });
});
server.on('request', (request, response) => {
  void opening
    .then((replica) => route(replica, request))
    .catch(replyTo)
    .then(([status, body]) => response.writeHead(status).end(`${body}\n`));
});
const replica = await opening;
console.log(`listening on ${port}`);
await replica.run();
