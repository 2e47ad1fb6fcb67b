/** Text as UTF-8. All hosts of JavaScript have these two classes; they are declared here, as no host's types are loaded. */

declare const TextDecoder: new (
  encoding: string,
  options: { readonly fatal: boolean; readonly ignoreBOM: boolean },
) => { decode(bytes: Uint8Array): string };

declare const TextEncoder: new () => { encode(text: string): Uint8Array };

type Codecs = Record<'TextDecoder' | 'TextEncoder', unknown>;

// The exception is Jest's jsdom environment, which hides them although it runs on Node. Without them, an application's test could not even load the client.
const host = globalThis as Partial<Codecs> & {
  process?: { getBuiltinModule(name: 'util'): Codecs };
};
host.TextDecoder ??= host.process?.getBuiltinModule('util').TextDecoder;
host.TextEncoder ??= host.process?.getBuiltinModule('util').TextEncoder;

/** Throws a TypeError for bytes that are not UTF-8. A byte order mark is text like any other. */
export const utf8Decoder: { decode(bytes: Uint8Array): string } = new TextDecoder('utf-8', {
  fatal: true,
  ignoreBOM: true,
});

/** Half a surrogate pair becomes U+FFFD, for it has no UTF-8. */
export const utf8Encoder: { encode(text: string): Uint8Array } = new TextEncoder();

/** Throws if the bytes begin with the byte-order mark of UTF-16, which `>` of Windows PowerShell writes. `what` names the input. */
export function refuseUtf16([first, second]: Uint8Array, what: string): void {
  if ((first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff))
    throw new Error(`${what} is in UTF-16; save it as UTF-8`);
}

/** Decodes a file in UTF-8, without its byte-order mark. Throws an error that begins with `what` if it has another encoding. */
export function textOfFile(bytes: Uint8Array, what: string): string {
  refuseUtf16(bytes, what);
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: false }).decode(bytes);
  } catch {
    throw new Error(`${what} is not valid UTF-8; save it as UTF-8`);
  }
}
