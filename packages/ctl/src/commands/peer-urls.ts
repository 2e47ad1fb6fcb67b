/** The peer URLs of a member, checked before they are sent, as etcd's client does. */
import { parseEtcdUrl } from '@kv/base/urls';
import { fromText, toText, type ByteString } from '@kv/cli';
import { ExitCode, ExitError, badArgs } from '../exit.js';

/** The value of `--peer-urls`. Throws `ExitError` when it is empty. */
export function requirePeerUrls(text: ByteString): ByteString {
  if (text === '') throw badArgs('member peer urls not provided');
  return text;
}

/** Splits the list at its commas. Throws `ExitError` for a URL that is not a valid peer URL. */
export function splitPeerUrls(text: ByteString): string[] {
  const urls = toText(text).split(',');
  for (const url of urls) {
    const checked = parseEtcdUrl(url.trim());
    if (!checked.ok) throw new ExitError(ExitCode.error, fromText(checked.reason));
  }
  return urls;
}
