import { describe, expect, it } from 'vitest';
import { protocolOf } from './sniff.js';

const bytes = (text: string): Uint8Array => Buffer.from(text, 'latin1');
const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';

describe('the first bytes of a connection', () => {
  it('decide as soon as they can', () => {
    expect(protocolOf(bytes('GET '))).toBe('http1');
    expect(protocolOf(bytes('\x16'))).toBe('tls');
    expect(protocolOf(bytes(preface))).toBe('http2');
    expect(protocolOf(bytes(`${preface}more`))).toBe('http2');
  });

  it('are waited for while they may still be the preface', () => {
    for (let length = 0; length < preface.length; length += 1) {
      expect(protocolOf(bytes(preface.slice(0, length)))).toBeUndefined();
      expect(protocolOf(bytes(`${preface.slice(0, length)}\0`))).toBe('unknown');
    }
  });

  it('tell PROPFIND from the preface', () => {
    expect(protocolOf(bytes('PRO'))).toBeUndefined();
    expect(protocolOf(bytes('PROPFIND /'))).toBe('http1');
  });

  // etcd 3.7.1 classifies these inputs in the same way.
  it.each([
    ['INVALID CONNECTION PREFACE\r\n\r\n', 'unknown'],
    ['SSH-2.0-OpenSSH_9.6\r\n', 'unknown'],
    ['PROXY TCP4 1.2.3.4 5.6.7.8 1 2\r\n', 'unknown'],
    ['\0\x01\x02', 'unknown'],
    ['X'.repeat(300), 'unknown'],
    ['FOO /version HTTP/1.1\r\n', 'http1'],
    ['get /version HTTP/1.1\r\n', 'http1'],
    ['FOO /ver', undefined],
  ])('%j are %s', (text, protocol) => {
    expect(protocolOf(bytes(text))).toBe(protocol);
  });
});
