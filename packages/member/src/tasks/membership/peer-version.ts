/** Asks another member which version it runs, through `/version` on its peer port. */
import type { MemberId } from '../../ports/ids.js';
import type { PeerTransport } from '../../ports/peer-transport.js';
import { parseClusterVersion } from '../../startup/version-text.js';

const TIMEOUT_MS = 3000;
const NO_BODY: Uint8Array = new Uint8Array(0);

/**
 * Returns the member's version with the patch level set to zero, such as `3.7.0` for 3.7.1. Returns undefined if the
 * member does not respond with a version.
 */
export async function askVersion(
  peers: Pick<PeerTransport, 'call'>,
  id: MemberId,
): Promise<string | undefined> {
  try {
    const request = {
      method: 'GET',
      path: '/version',
      body: NO_BODY,
      timeoutMs: TIMEOUT_MS,
      isBackground: true,
    } as const;
    const { status, body } = await peers.call(id, request);
    return status === 200 ? versionIn(body.toString('utf8')) : undefined;
  } catch {
    // A failed request or an unreadable response leaves the version unknown. The version monitor asks again later.
    return undefined;
  }
}

function versionIn(json: string): string | undefined {
  const parsed: unknown = JSON.parse(json);
  if (typeof parsed !== 'object' || parsed === null) return undefined;
  const fields: Readonly<Record<string, unknown>> = { ...parsed };
  const version = fields['etcdserver'];
  return typeof version === 'string' ? parseClusterVersion(version) : undefined;
}
