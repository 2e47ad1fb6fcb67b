/**
 * A backup target in a bucket of Amazon S3 or a compatible server. S3 makes an object visible only when it is complete,
 * even if it is uploaded in parts.
 */
import { errorOf } from '@kv/base';
import { redactUrls } from '@kv/wire';
import { BackupError } from '../errors.js';
import type { S3Response, S3Client, S3CommandName, S3Package } from './s3-client.js';
import { S3Connection } from './s3-connection.js';
import { partsOf, type Part } from './s3-parts.js';
import type { BackupTarget, ScanRange, StoredFile } from './target.js';

/** A download is given up after this many responses in a row that break off before their first byte. */
const FRUITLESS_DOWNLOADS_MAX = 5;

export interface BucketAddress {
  readonly bucket: string;
  /** The prefix of all object keys. It is either empty or ends with a slash. */
  readonly prefix: string;
  /** The URL of an S3-compatible server; undefined for Amazon S3. */
  readonly endpoint: string | undefined;
  /** Whether the bucket's name goes into the host name or the path. The default is the path with `endpoint`, and the host name without. */
  readonly addressingStyle?: 'virtual' | 'path' | undefined;
}

/**
 * Parses an address of the form `s3://bucket/prefix?endpoint=http://host:port`, and appends the folder `below` to its
 * prefix. Throws BackupError `badAddress`.
 */
export function parseBucket(address: string, below: string): BucketAddress {
  // Credentials never come from the address. They are dropped here, so that no message, and no error of the SDK, can show them.
  const withoutUser = address.replace(/^s3:\/\/(?:[^/?:]*:[^?]*|[^/?]*)@/, 's3://');
  const [, bucket = '', path = '', query = ''] =
    /^s3:\/\/([^/?]+)(?:\/([^?]*))?(?:\?(.*))?$/.exec(withoutUser) ?? [];
  const parameters = new URLSearchParams(query);
  const endpoint = parameters.get('endpoint')?.replace(/:\/\/.*@/s, '://');
  const addressingStyle = parameters.get('addressing_style') ?? undefined;
  if (
    addressingStyle !== undefined &&
    addressingStyle !== 'virtual' &&
    addressingStyle !== 'path'
  ) {
    const problem = 'addressing_style must be virtual or path';
    throw new BackupError(
      'badAddress',
      `${redactUrls(address)} is not a bucket address: ${problem}`,
    );
  }
  parameters.delete('endpoint');
  parameters.delete('addressing_style');
  if (bucket === '' || parameters.size > 0 || (endpoint !== undefined && !URL.canParse(endpoint))) {
    const form =
      's3://bucket/prefix or s3://bucket/prefix?endpoint=http://host:port[&addressing_style=virtual]';
    throw new BackupError('badAddress', `${redactUrls(address)} is not a bucket address: ${form}`);
  }
  const folders = [...path.split('/'), ...below.split('/')].filter((name) => name !== '');
  return { bucket, prefix: folders.map((name) => `${name}/`).join(''), endpoint, addressingStyle };
}

export class S3Target implements BackupTarget {
  readonly address: string;
  readonly #sdk: S3Package;
  readonly #connection: S3Connection;
  readonly #prefix: string;
  readonly #bucket: { readonly Bucket: string };

  /** The credentials and the region come from the standard AWS environment variables and configuration files. */
  constructor(sdk: S3Package, { bucket, prefix, endpoint, addressingStyle }: BucketAddress) {
    this.address = `s3://${bucket}/${prefix}`;
    this.#sdk = sdk;
    this.#prefix = prefix;
    this.#bucket = { Bucket: bucket };
    const isPathStyle =
      addressingStyle === undefined ? endpoint !== undefined : addressingStyle === 'path';
    this.#connection = new S3Connection(sdk, endpoint, isPathStyle);
  }

  async list(after: string = '', onProgress?: () => void): Promise<readonly StoredFile[]> {
    const found: StoredFile[] = [];
    for await (const page of this.#pages('', after)) {
      for (const file of this.#filesOf(page)) found.push(file);
      onProgress?.();
    }
    return found;
  }

  async *scan({
    folder,
    after = '',
    before,
    limit = Infinity,
    pageFiles,
  }: ScanRange): AsyncGenerator<readonly StoredFile[]> {
    let left = limit;
    for await (const page of this.#pages(`${folder}/`, after, { MaxKeys: pageFiles })) {
      const files = this.#filesOf(page);
      const wanted = files.filter(
        ({ name }) => before === undefined || name < `${folder}/${before}`,
      );
      yield wanted.slice(0, left);
      left -= wanted.length;
      if (left <= 0 || wanted.length < files.length) return;
    }
  }

  async folders(): Promise<readonly string[]> {
    const found = new Set<string>();
    for await (const { CommonPrefixes = [], Contents = [] } of this.#pages('', '', {
      Delimiter: '/',
    })) {
      // A server that ignores the delimiter sends all keys instead.
      for (const key of [
        ...CommonPrefixes.map(({ Prefix = '' }) => Prefix),
        ...Contents.map(({ Key = '' }) => Key),
      ]) {
        const end = key.indexOf('/', this.#prefix.length);
        if (end > 0) found.add(key.slice(this.#prefix.length, end));
      }
    }
    return [...found];
  }

  /**
   * Downloads an object. If the connection breaks, the download resumes where it stopped, provided that the object is
   * unchanged.
   */
  async *read(name: string): AsyncGenerator<Uint8Array> {
    let response = await this.#send('GetObjectCommand', this.#key(name));
    const { ETag, ContentLength } = response;
    let received = 0;
    for (let fruitless = 0; ;) {
      const before = received;
      let failure: unknown = new Error('the response ended early');
      try {
        for await (const chunk of response.Body ?? []) {
          received += chunk.length;
          yield chunk;
        }
        if (ContentLength === undefined) return;
      } catch (error) {
        failure = error;
      }
      if (ContentLength !== undefined && received >= ContentLength) return;
      const broken = `${this.address}: the download of ${name} broke off after ${received} bytes`;
      fruitless = received > before ? 0 : fruitless + 1;
      if (fruitless >= FRUITLESS_DOWNLOADS_MAX) {
        const why = `${fruitless} attempts in a row received nothing (${errorOf(failure).message})`;
        throw new Error(`${broken}: ${why}. Check the connection, and try again`, {
          cause: failure,
        });
      }
      const rest = { ...this.#key(name), Range: `bytes=${received}-`, IfMatch: ETag };
      response = await this.#send('GetObjectCommand', rest);
      // Check that the server honoured `Range` and `If-Match`. Otherwise the resumed download would join bytes that do
      // not belong together.
      const isRest = received === 0 || response.ContentRange?.startsWith(`bytes ${received}-`);
      if (isRest !== true || response.ETag !== ETag) {
        response.Body?.destroy();
        throw new Error(`${broken}, and the server did not send the rest of it. Try again`, {
          cause: failure,
        });
      }
    }
  }

  async write(
    name: string,
    chunks: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
    expectedBytes: number = 0,
  ): Promise<void> {
    const key = this.#key(name);
    let upload: Readonly<Record<string, unknown>> | undefined;
    const sent: object[] = [];
    const sendPart = async ({ body, md5 }: Part): Promise<void> => {
      if (upload === undefined) {
        const { UploadId } = await this.#send('CreateMultipartUploadCommand', key, signal);
        upload = { ...key, UploadId };
      }
      const PartNumber = sent.length + 1;
      const part = { ...upload, PartNumber, Body: body, ContentMD5: md5 };
      const { ETag } = await this.#send('UploadPartCommand', part, signal);
      sent.push({ PartNumber, ETag });
    };
    try {
      // The first part is held back until it is known whether a second follows. A file with only one part is sent in a
      // single PutObject request.
      let first: Part | undefined;
      for await (const part of partsOf(chunks, expectedBytes)) {
        if (first === undefined && sent.length === 0) {
          first = part;
          continue;
        }
        if (first !== undefined) await sendPart(first);
        first = undefined;
        await sendPart(part);
      }
      if (first === undefined) {
        const whole = { ...upload, MultipartUpload: { Parts: sent } };
        await this.#send('CompleteMultipartUploadCommand', whole, signal);
      } else {
        const whole = { ...key, Body: first.body, ContentMD5: first.md5 };
        await this.#send('PutObjectCommand', whole, signal);
      }
    } catch (error) {
      // Abort the multipart upload. If that fails too, `sweep` removes its parts later.
      if (upload !== undefined) {
        await this.#send('AbortMultipartUploadCommand', upload).catch(() => undefined);
      }
      throw error;
    }
  }

  async remove(name: string): Promise<void> {
    await this.#discard('DeleteObjectCommand', this.#key(name), 'NoSuchKey');
  }

  /** Aborts the multipart uploads that began before `beforeMs`. */
  async sweep(beforeMs: number): Promise<void> {
    const markers = new Set<string>();
    for (let from = {}; ;) {
      const input = { Prefix: this.#prefix, ...from };
      const page = await this.#send('ListMultipartUploadsCommand', input);
      for (const { Key, UploadId, Initiated } of page.Uploads ?? []) {
        if (Initiated === undefined || Initiated.getTime() >= beforeMs) continue;
        await this.#discard('AbortMultipartUploadCommand', { Key, UploadId }, 'NoSuchUpload');
      }
      const { IsTruncated, NextKeyMarker: KeyMarker, NextUploadIdMarker: UploadIdMarker } = page;
      const marker = JSON.stringify([KeyMarker, UploadIdMarker]);
      // Also stop if the server repeats a pagination marker, which would loop forever. The next call of `sweep` finds
      // the remaining uploads.
      if (IsTruncated !== true || markers.has(marker)) return;
      markers.add(marker);
      from = { KeyMarker, UploadIdMarker };
    }
  }

  close(): void {
    this.#connection.close();
  }

  /** Throws if a truncated listing has no new continuation token. A partial listing would hide the newest files from a restore. */
  async *#pages(below: string, after: string, more: object = {}): AsyncGenerator<S3Response> {
    const Prefix = this.#prefix + below;
    const tokens = new Set(['']);
    // Only the first request has `StartAfter`, because some servers refuse it beside a continuation token.
    for (let from: object = after === '' ? {} : { StartAfter: Prefix + after }; ;) {
      const page = await this.#send('ListObjectsV2Command', { ...more, Prefix, ...from });
      yield page;
      const { IsTruncated, NextContinuationToken: token = '' } = page;
      if (!(IsTruncated ?? token !== '')) return;
      if (tokens.has(token)) {
        throw new Error(
          `${this.address}: the server cut the listing short without a new continuation token`,
        );
      }
      tokens.add(copyOf(token));
      from = { ContinuationToken: token };
    }
  }

  #filesOf({ Contents = [] }: S3Response): readonly StoredFile[] {
    return Contents.map(({ Key = '', Size = 0 }) => ({
      name: copyOf(Key.slice(this.#prefix.length)),
      bytes: Size,
    }));
  }

  /**
   * Deletes something that may be gone already, as when the SDK repeats a request whose response was lost. AWS reports that only for an
   * upload, but Google Cloud Storage does for an object too.
   */
  async #discard(
    command: S3CommandName,
    input: Readonly<Record<string, unknown>>,
    gone: 'NoSuchKey' | 'NoSuchUpload',
  ): Promise<void> {
    try {
      await this.#send(command, input);
    } catch (error) {
      if (errorOf(errorOf(error).cause).name !== gone) throw error;
    }
  }

  #key(name: string): { readonly Key: string } {
    return { Key: this.#prefix + name };
  }

  #send(
    command: S3CommandName,
    input: Readonly<Record<string, unknown>>,
    signal?: AbortSignal,
  ): Promise<S3Response> {
    return this.#run((client) => {
      signal?.throwIfAborted();
      const request = new this.#sdk[command]({ ...this.#bucket, ...input });
      return client.send(request, signal && { abortSignal: signal });
    });
  }

  /**
   * Runs a request, and adds the bucket's address to the message of any error, because the SDK's errors do not name it.
   */
  async #run<T>(request: (client: S3Client) => Promise<T>): Promise<T> {
    try {
      return await this.#connection.run(request);
    } catch (error) {
      const { name, message } = errorOf(error);
      throw new Error(`${this.address}: ${name}: ${message}`, { cause: error });
    }
  }
}

/** A string from the XML parser is a slice of the response, and would keep all of that in memory. */
const copyOf = (text: string): string => Buffer.from(text).toString();
