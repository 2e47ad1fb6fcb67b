/**
 * Strict base64 decoding for JSON requests. The standard and the URL-safe alphabet are accepted, with or without
 * padding.
 */

/** Returns the decoded bytes, or undefined if the text is not valid base64. */
export function decodeBase64(text: string): Uint8Array | undefined {
  const padding = text.endsWith('=') ? (text.endsWith('==') ? 2 : 1) : 0;
  const digits = text.length - padding;
  if (digits % 4 === 1 || (padding > 0 && text.length % 4 !== 0)) return undefined;
  const bytes = Buffer.from(text, 'base64');
  // Node silently skips invalid characters, so detect them by the shorter result.
  if (bytes.length !== Math.floor((digits * 3) / 4)) return undefined;
  return isMixed(text) ? undefined : bytes;
}

/**
 * Decodes base64 that may contain line breaks. As in Go, the breaks are ignored, except that they count in the length
 * that decides whether padding is expected.
 */
export function decodeBrokenBase64(text: string): Uint8Array | undefined {
  const joined = text.replace(/[\r\n]/g, '');
  const isPadded = text.length % 4 === 0;
  if (isPadded ? joined.length % 4 !== 0 : joined.includes('=')) return undefined;
  return decodeBase64(joined);
}

function isMixed(text: string): boolean {
  const isOfUrls = text.includes('-') || text.includes('_');
  return isOfUrls && (text.includes('+') || text.includes('/'));
}
