import { expect, it } from 'vitest';
import { parseClientFile } from './client-file.js';

const SAVED_ON_WINDOWS =
  '\ufeffETCDCTL_ENDPOINTS=m1:2379\r\nETCDCTL_CACERT=ca\r\nETCDCTL_CERT=crt\r\nETCDCTL_KEY=key\r\n';

it('reads UTF-8 with a byte-order mark and the line endings of Windows', () => {
  expect(parseClientFile(Buffer.from(SAVED_ON_WINDOWS), 'app').flags.endpoints).toBe('m1:2379');
});

it('names UTF-16 as the reason for refusing a file', () => {
  expect(() => parseClientFile(Buffer.from(SAVED_ON_WINDOWS, 'utf16le'), 'app')).toThrow(
    'client.env is in UTF-16; save it as UTF-8',
  );
});
