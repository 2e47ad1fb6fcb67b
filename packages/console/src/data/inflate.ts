/** Decompresses the values of Kubernetes in a browser. */
import { toByteString, type Bytes } from '@kv/ctl/browser';
import type { Frame } from '@kv/ctl/kubernetes';

/** Returns undefined if the stream is damaged, or does not have the size that the frame declares. */
export async function inflate({ body, inflatedBytes }: Frame): Promise<Bytes | undefined> {
  if (inflatedBytes === undefined) return toByteString(body);
  let start = 0;
  // A browser inflates each piece of input as a whole, to as much as a thousand times its size. Small pieces keep that bounded.
  const pieces = new ReadableStream<BufferSource>({
    pull(source): void {
      if (start < body.length) source.enqueue(body.subarray(start, (start += 1024)));
      else source.close();
    },
  });
  const reader = pieces.pipeThrough(new DecompressionStream('deflate-raw')).getReader();
  let content = '';
  try {
    while (content.length <= inflatedBytes) {
      const { done, value } = await reader.read();
      if (done) break;
      content += toByteString(value);
    }
    await reader.cancel();
  } catch {
    return undefined;
  }
  return content.length === inflatedBytes ? content : undefined;
}
