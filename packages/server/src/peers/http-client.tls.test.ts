/**
 * Tests that members verify each other's certificates. Our client connects to our listener, with freshly generated
 * certificates.
 */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { connect } from 'node:tls';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { silentLogger, type Logger } from '@kv/base';
import { Authority } from '@kv/harness';
import { selfSigned } from '@kv/rpc/testing';
import { selfSignedCertificate } from '../tls/self-signed.js';
import { ConnectingTls } from '../tls/connecting-tls.js';
import type { TlsSettings } from '../tls/tls-settings.js';
import { Listener } from '../transport/listener.js';
import { HttpClient } from './http-client.js';

const member = selfSigned('member');
const stranger = selfSigned('stranger');
const opened: (() => Promise<void> | void)[] = [];
let directory = '';
let refusals: unknown[] = [];
let remote: unknown;
/** The connections on which requests have arrived. */
const sockets = new Set<Socket>();
const logger: Logger = {
  enabled: () => true,
  log(_level, message, fields) {
    if (message === 'rejected connection on peer endpoint') refusals.push(fields?.['error']);
    if (fields?.['remote-addr'] !== undefined) remote = fields['remote-addr'];
  },
};

beforeEach(() => {
  refusals = [];
  sockets.clear();
  directory = mkdtempSync(join(tmpdir(), 'kv-peer-tls-'));
  for (const [name, pair] of Object.entries({ member, stranger })) {
    writeFileSync(join(directory, `${name}.pem`), pair.cert);
    writeFileSync(join(directory, `${name}.key`), pair.key);
  }
});

afterEach(async () => {
  for (const close of opened.splice(0).reverse()) await close();
  rmSync(directory, { recursive: true });
});

function settings(name: string, changes: Partial<TlsSettings> = {}): TlsSettings {
  return {
    certFile: join(directory, `${name}.pem`),
    keyFile: join(directory, `${name}.key`),
    trustedCaFile: join(directory, 'member.pem'),
    clientCertAuth: true,
    crlFile: '',
    allowedCommonNames: [],
    allowedHostnames: [],
    verifyRemoteAddress: true,
    cipherSuites: [],
    minVersion: 'TLSv1.2',
    maxVersion: 'TLSv1.3',
    ...changes,
  };
}

async function serve(tls: TlsSettings): Promise<string> {
  const address = { host: '127.0.0.1', port: 0 };
  const listener = await Listener.open({
    address,
    logger,
    connectionsMax: 10,
    endpoint: 'peer',
    tls,
  });
  opened.push(() => listener.close());
  listener.serve({
    http: ({ socket, url }, response) => {
      sockets.add(socket);
      if (url === '/x/endless') response.write('hello');
      else response.end('hello');
    },
  });
  return `https://${listener.address}/x`;
}

async function ask(url: string, tls?: TlsSettings, verify = true): Promise<string> {
  const client = new HttpClient(
    tls && new ConnectingTls({ settings: tls, verify, logger: silentLogger }),
  );
  opened.push(() => {
    client.close();
  });
  const body = new Uint8Array();
  const answer = await client.send({ method: 'GET', url, headers: {}, body, timeoutMs: 5000 });
  return answer.body.toString();
}

describe('members over TLS', () => {
  it('connect when both certificates are signed by a trusted CA', async () => {
    expect(await ask(await serve(settings('member')), settings('member'))).toBe('hello');
  });

  it('use one connection, and so one handshake, for requests that follow each other', async () => {
    const url = await serve(settings('member'));
    const tls = { settings: settings('member'), verify: true, logger: silentLogger };
    const client = new HttpClient(new ConnectingTls(tls));
    opened.push(() => {
      client.close();
    });
    const body = new Uint8Array();
    const request = { method: 'GET', url, headers: {}, body, timeoutMs: 60_000 } as const;
    for (let n = 0; n < 3; n++) await client.send(request);
    expect(sockets.size).toBe(1);

    sockets.clear();
    const background = { ...request, pool: 'background' } as const;
    await Promise.all([client.send(background), client.send(background), client.send(background)]);
    expect(sockets.size).toBe(1);
  });

  it('close the idle connections of a certificate that was renewed', async () => {
    const authority = new Authority(directory);
    const own = (): TlsSettings =>
      settings('member', { ...authority.issue('own'), trustedCaFile: authority.file });
    const url = await serve(own());
    const client = new HttpClient(new ConnectingTls({ settings: own(), verify: true, logger }));
    opened.push(() => {
      client.close();
    });
    const body = new Uint8Array();
    const request = { method: 'GET', url, headers: {}, body, timeoutMs: 60_000 } as const;
    for (let renewal = 0; renewal < 3; renewal++) {
      own();
      await client.send(request);
      await client.send({ ...request, pool: 'background' });
    }
    expect(sockets.size).toBe(6);
    await expect.poll(() => [...sockets].filter(({ destroyed }) => !destroyed)).toHaveLength(2);
  });

  it('reject a peer with no certificate or an untrusted one', async () => {
    const url = await serve(settings('member'));
    const refused = {
      code: 'unreachable',
      message: /closed the connection after the TLS handshake/,
    };
    await expect(ask(url, settings('stranger'))).rejects.toMatchObject({
      code: refused.code,
      message: expect.stringMatching(refused.message) as string,
    });
    await expect(ask(url)).rejects.toMatchObject({ code: 'unreachable' });
    expect(refusals[0]).toBe(
      'tls: failed to verify certificate: x509: certificate signed by unknown authority',
    );
  });

  it('do not connect to an untrusted peer, unless certificates are self-signed', async () => {
    const url = await serve(settings('stranger', { trustedCaFile: '', clientCertAuth: false }));
    await expect(ask(url, settings('member'))).rejects.toThrow(
      'x509: certificate signed by unknown authority',
    );
    expect(await ask(url, settings('member'), false)).toBe('hello');
  });

  it('found by SRV records: the certificate must be for their domain, whatever host they name', async () => {
    const nowMs = Date.now();
    const made = selfSignedCertificate(
      { hosts: ['example.com'], alsoClient: true },
      nowMs - 1e6,
      nowMs + 1e6,
    );
    writeFileSync(join(directory, 'domain.pem'), made.cert);
    writeFileSync(join(directory, 'domain.key'), made.key);
    const trustedCaFile = join(directory, 'domain.pem');
    const url = await serve(settings('domain', { clientCertAuth: false, trustedCaFile: '' }));
    const tls = new ConnectingTls({
      settings: settings('domain', { trustedCaFile }),
      verify: true,
      logger: silentLogger,
    });
    const client = new HttpClient(tls);
    opened.push(() => {
      client.close();
    });
    const asked = {
      method: 'GET',
      url,
      headers: {},
      body: new Uint8Array(),
      timeoutMs: 5000,
    } as const;
    await expect(client.send(asked)).rejects.toThrow(
      "x509: cannot validate certificate for 127.0.0.1 because it doesn't contain any IP SANs",
    );
    tls.expectServerName('example.com');
    expect((await client.send(asked)).body.toString()).toBe('hello');
    tls.expectServerName('other.example.com');
    await expect(client.send(asked)).rejects.toThrow(
      'x509: certificate is valid for example.com, not other.example.com',
    );
  });

  it.each(['TLSv1.2', 'TLSv1.3'] as const)(
    "both report in etcd's words that a server's certificate is for another address (%s)",
    async (maxVersion) => {
      const nowMs = Date.now();
      const hosts = ['10.0.0.1'];
      const made = selfSignedCertificate({ hosts, alsoClient: true }, nowMs - 1e6, nowMs + 1e6);
      writeFileSync(join(directory, 'elsewhere.pem'), made.cert);
      writeFileSync(join(directory, 'elsewhere.key'), made.key);
      const url = await serve(settings('elsewhere', { maxVersion }));
      const trustedCaFile = join(directory, 'elsewhere.pem');
      await expect(ask(url, settings('member', { trustedCaFile }))).rejects.toThrow(
        'tls: failed to verify certificate: x509: certificate is valid for 10.0.0.1, not 127.0.0.1',
      );
      await expect
        .poll(() => refusals.join(), { timeout: 20_000 })
        .toContain('or it refused our certificate');
      expect(remote).toMatch(/^127\.0\.0\.1:\d+$/);
    },
  );

  it('blame no certificate for a peer that closes new connections, and log it once', async () => {
    const { port } = new URL(await serve(settings('member')));
    for (let n = 0; n < 3; n++) {
      const socket = connect({
        host: '127.0.0.1',
        port: Number(port),
        ...member,
        rejectUnauthorized: false,
      });
      await once(socket, 'secureConnect');
      await once(socket.resume().end(), 'close');
    }
    expect(refusals).toEqual([
      expect.stringMatching(/^the peer closed the connection .* gave up waiting/),
    ]);
  });

  it('compare the common name on both sides', async () => {
    const url = await serve(settings('member'));
    const allowed = settings('member', { allowedCommonNames: ['other', 'member'] });
    expect(await ask(url, allowed)).toBe('hello');
    const other = settings('member', { allowedCommonNames: ['other'] });
    await expect(ask(url, other)).rejects.toThrow('client certificate authentication failed');
    await expect(ask(await serve(other), settings('member'))).rejects.toMatchObject({
      code: 'unreachable',
    });
    await expect.poll(() => refusals).toContain('client certificate authentication failed');
  });

  it('do not let in a certificate that is for another address, unless told to', async () => {
    const nowMs = Date.now();
    const hosts = ['10.0.0.1'];
    const elsewhere = selfSignedCertificate({ hosts, alsoClient: true }, nowMs - 1e6, nowMs + 1e6);
    writeFileSync(join(directory, 'elsewhere.pem'), elsewhere.cert);
    writeFileSync(join(directory, 'elsewhere.key'), elsewhere.key);
    const trustedCaFile = join(directory, 'elsewhere.pem');
    const strict = await serve(settings('member', { trustedCaFile }));
    await expect(ask(strict, settings('elsewhere'))).rejects.toMatchObject({ code: 'unreachable' });
    expect(refusals).toEqual(['x509: certificate is valid for 10.0.0.1, not 127.0.0.1']);
    const lenient = settings('member', { trustedCaFile, verifyRemoteAddress: false });
    expect(await ask(await serve(lenient), settings('elsewhere'))).toBe('hello');
  });
});

describe('a peer that this member dials', () => {
  /** Sends a request, uploads a snapshot and opens a stream. Returns the error with which each has ended. */
  function dialEachKind(url: string, tls: TlsSettings): Promise<string[]> {
    const client = new HttpClient(new ConnectingTls({ settings: tls, verify: true, logger }));
    opened.push(() => {
      client.close();
    });
    const [headers, body, { signal }] = [{}, Buffer.from('x'), new AbortController()];
    const ignore = (): void => undefined;
    const attempts = [
      client.send({ method: 'POST', url, headers, body, timeoutMs: 600_000 }),
      client.upload({ url, headers, bytes: 1, chunks: Readable.from([body]), signal }),
      new Promise((_, ended) =>
        client.open(url, headers, { opened: ignore, refused: ignore, chunk: ignore, ended }),
      ),
    ];
    return Promise.all(attempts.map((attempt) => attempt.then(() => 'no error', String)));
  }

  it('needs an allowed host name, which need not be the one in its URL', async () => {
    const url = await serve(settings('member'));
    for (const error of await dialEachKind(
      url,
      settings('member', { allowedHostnames: ['other'] }),
    ))
      expect(error).toContain('client certificate authentication failed');
    expect(sockets.size).toBe(0);
    expect(await ask(url, settings('member', { allowedHostnames: ['other', 'localhost'] }))).toBe(
      'hello',
    );
  });

  it('loses its connections when it is revoked, and gets no new ones', async () => {
    const authority = new Authority(directory);
    const peer = authority.issue('peer', { serial: Uint8Array.of(2) });
    const url = await serve(settings('member', peer));
    const tls = settings('member', {
      trustedCaFile: authority.file,
      crlFile: join(directory, 'crl'),
    });
    writeFileSync(tls.crlFile, authority.revocationList());
    const ended = dialEachKind(`${url}/endless`, tls);
    await expect.poll(() => sockets.size, { timeout: 20_000 }).toBe(3);
    writeFileSync(tls.crlFile, authority.revocationList(peer));
    expect((await ended).join()).not.toMatch(/no (error|response|progress|data)/);
    for (const error of await dialEachKind(url, tls))
      expect(error).toContain('transport: certificate serial 02 revoked');
    expect(sockets.size).toBe(3);
  });
});
