/** The remedies for errors of DNS and TLS. Bundlers for browsers replace this file with `socket-remedies-browser.ts`. */
import type { ConnectionErrorCode } from '@kv/rpc/client';

export const SOCKET_REMEDIES: Readonly<Partial<Record<ConnectionErrorCode, string>>> = {
  hostNotFound: 'Check the host name of the endpoint.',
  tlsRequired: 'Use an `https://` endpoint, or set the option `tls`.',
  tlsNotSupported: 'Use an `http://` endpoint without `tls`, or give the member a certificate.',
  certificateUntrusted:
    "Set `tls.ca` to the certificate of the CA that signed the member's certificate, or use a folder that this cluster has issued.",
  certificateExpired: "Renew the member's certificate, and check the clocks of both machines.",
  certificateNameMismatch:
    'Use a host name that the certificate is valid for, or set `tls.serverName` to such a name.',
  clientCertificateRefused:
    'Set `tls.cert` and `tls.key` to a client certificate that is signed by a CA that the member trusts.',
};
