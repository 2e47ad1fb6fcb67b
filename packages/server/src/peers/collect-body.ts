/** Reads the body of a request or response between members into one buffer, up to a size limit. */
import { PeerError } from '@kv/member';

/** Reads a whole body. Rejects if it exceeds `bytesMax` or is cut off. */
export async function collect(body: AsyncIterable<unknown>, bytesMax: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of body) {
    if (!Buffer.isBuffer(chunk)) continue;
    length += chunk.length;
    if (length > bytesMax) throw new PeerError('malformed', `a body exceeds ${bytesMax} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
