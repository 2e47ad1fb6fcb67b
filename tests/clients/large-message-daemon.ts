/** The settings that the tests of clients need: 10 MB requests, on one plain and one TLS listener. */
import { Authority, type Member } from '@kv/harness';

const REQUEST_BYTES_MAX = 16 * 1024 * 1024;

export interface Listeners {
  /** The address without TLS, as host:port. */
  readonly plain: string;
  /** The address with TLS, as host:port. The certificate is valid for localhost and 127.0.0.1. */
  readonly secure: string;
  /** The path of the CA certificate, in PEM. */
  readonly authorityFile: string;
}

/** Starts a member with these settings, and waits until both listeners serve. */
export async function serveLargeMessages(member: Member): Promise<Listeners> {
  const authority = new Authority(member.path('tls'));
  member.tls = { client: authority.issue('localhost', { usage: 'server' }) };
  member.listenClientUrl = `${member.clientUrl},https://127.0.0.1:0`;
  const daemon = member.launch(`--max-request-bytes=${REQUEST_BYTES_MAX}`);
  const { address } = await daemon.line('serving client traffic securely');
  await daemon.line('serving client traffic insecurely; this is strongly discouraged!');
  return { plain: member.endpoint, secure: String(address), authorityFile: authority.file };
}
