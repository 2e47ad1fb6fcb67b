/** Asks another member for a report on its peer port. These requests repeat periodically, so a failure only leaves the report unknown. */
import { fieldsOf, parseJson, textOf } from '@kv/base';
import type { MemberId } from '../ports/ids.js';
import type { PeerRequest, PeerTransport } from '../ports/peer-transport.js';

const DEFAULTS = {
  method: 'GET',
  body: new Uint8Array(0),
  timeoutMs: 1000,
  isBackground: true,
} as const;

/** Returns the body of the response, or an empty one if the request fails or is refused. Never rejects. */
export async function askPeer(
  peers: Pick<PeerTransport, 'call'>,
  id: MemberId,
  request: Pick<PeerRequest, 'path'> & Partial<PeerRequest>,
): Promise<Uint8Array> {
  try {
    const { status, body } = await peers.call(id, { ...DEFAULTS, ...request });
    return status === 200 ? body : DEFAULTS.body;
  } catch {
    return DEFAULTS.body;
  }
}

/** Returns the fields of a body in JSON, and none if it is not an object. */
export function fieldsIn(body: Uint8Array): Readonly<Record<string, unknown>> {
  return fieldsOf(parseJson(textOf(body)));
}
