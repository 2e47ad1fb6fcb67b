import { expect, it } from 'vitest';
import { parseConfig } from './parse-config.js';

const PROXY = { HTTP_PROXY: 'http://user:secret@proxy.test:3128' };
const OWN = ['--name=a', '--initial-advertise-peer-urls=http://10.0.0.1:2380'];
const founder = (peer: string): string[] => [`--initial-cluster=a=http://10.0.0.1:2380,b=${peer}`];

const parse = (words: readonly string[], variables: Record<string, string> = {}) =>
  parseConfig([...OWN, ...words], { ...PROXY, ...variables }, () => ({ error: 'no file' }));

it.each([[founder('http://10.0.0.2:2380')], [['--join=http://10.0.0.2:2379']]])(
  'refuses %j, whose plain traffic would pass through the proxy',
  (words) => {
    const parsed = parse(words);
    expect(parsed.type).toBe('problems');
    expect(JSON.stringify(parsed)).toMatch(/proxy\.test:3128 that HTTP_PROXY.*ALLOW_PEER_PROXY/);
    expect(JSON.stringify(parsed)).not.toContain('secret');
    expect(parse(words, { NO_PROXY: '10.0.0.0/8' }).type).toBe('run');
    expect(parse(words, { ETCD_ALLOW_PEER_PROXY: 'true' })).toMatchObject({
      daemon: { allowsPeerProxy: true },
    });
  },
);

it.each([[[]], [founder('https://10.0.0.2:2380')], [founder('http://127.0.0.1:2')]])(
  'starts with %j, which sends nothing plain through the proxy',
  (words: string[]) => {
    expect(parse(words).type).toBe('run');
  },
);
