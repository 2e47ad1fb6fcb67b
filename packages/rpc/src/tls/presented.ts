/** Reads the certificates that a TLS peer sent. Only `getPeerX509Certificate` returns all of them. */
import type { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';

type Chain = readonly X509Certificate[];

const bySocket = new WeakMap<TLSSocket, Chain>();

function readAll(socket: TLSSocket): Chain {
  const chain: X509Certificate[] = [];
  for (let at = socket.getPeerX509Certificate(); at; at = at.issuerCertificate) chain.push(at);
  return chain;
}

/** Returns the peer's certificates, leaf first, or none if they cannot be read. They stay available after the socket has closed. */
export function presentedCertificates(socket: TLSSocket): Chain {
  try {
    const chain = bySocket.get(socket) ?? readAll(socket);
    bySocket.set(socket, chain);
    return chain;
  } catch {
    return [];
  }
}

/** Returns {@link presentedCertificates} in DER. */
export const presentedChain = (socket: TLSSocket): Uint8Array[] =>
  presentedCertificates(socket).map(({ raw }) => raw);
