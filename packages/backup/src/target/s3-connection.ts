/**
 * Sends the requests for one S3 bucket, and remembers the bucket's region once the server has redirected a request
 * there.
 */
import type { AgentOptions } from 'node:https';
import { httpAgent } from '@kv/rpc/network';
import { TrustedAuthorities, type VerifiedOptions } from '@kv/rpc/tls';
import type { S3Client, S3Credentials, S3Package } from './s3-client.js';
import { trustedAuthorities } from './s3-trust.js';

/** The settings of the SDK's own agents. */
const POOL: AgentOptions = { keepAlive: true, maxSockets: 50 };
const CONNECT_MS = 10_000;
/** How long a connection may stay silent before its request fails. */
const IDLE_MS = 60_000;
/**
 * The region used when none is configured. Amazon redirects from it to the bucket's own region, and most other servers
 * accept it.
 */
const DEFAULT_REGION = 'us-east-1';
/** Statuses with which servers refuse a request that was sent to, or signed for, the wrong region. */
const WRONG_REGION_STATUSES: ReadonlySet<number> = new Set([301, 307, 400]);

/** The details of the HTTP response that the SDK attaches to its errors. */
interface ResponseError {
  readonly $metadata?: { readonly httpStatusCode?: number };
  readonly $response?: { readonly headers?: Readonly<Record<string, string | undefined>> };
  /** The correct region, as named in the body of an `AuthorizationHeaderMalformed` error. */
  readonly Region?: string;
}

/**
 * The SDK's option `followRegionRedirects` is not used. It forgets the region after each request, so that every part would be uploaded
 * twice, and it changes the client's region while other requests are running.
 */
export class S3Connection {
  readonly #sdk: S3Package;
  readonly #endpoint: string | undefined;
  readonly #isPathStyle: boolean;
  /**
   * One client for each region. A client stays open after a redirect, because running requests may still be using it.
   */
  readonly #clients = new Map<string, S3Client>();
  #region: string | undefined;

  constructor(sdk: S3Package, endpoint: string | undefined, isPathStyle: boolean) {
    this.#isPathStyle = isPathStyle;
    this.#sdk = sdk;
    this.#endpoint = endpoint;
  }

  /** Runs a request. If the server names another region for the bucket, the request is repeated there once, and later ones go there. */
  async run<T>(request: (client: S3Client) => Promise<T>): Promise<T> {
    const region = (this.#region ??= await this.#configuredRegion());
    try {
      return await request(this.#clientFor(region));
    } catch (error) {
      const named = regionNamedBy(error);
      if (named === undefined || named === region) throw error;
      this.#region = named;
      return await request(this.#clientFor(named));
    }
  }

  close(): void {
    for (const client of this.#clients.values()) client.destroy();
  }

  /**
   * Returns the region from the standard AWS environment variables and configuration files, or else the default region.
   */
  async #configuredRegion(): Promise<string> {
    const region = process.env['AWS_REGION']?.trim();
    const client = new this.#sdk.S3Client(region ? { region } : {});
    try {
      return await client.config.region();
    } catch (error) {
      // The SDK's error for a missing region has no code, so its message is matched. Any other error means that a
      // region is set but invalid.
      if (error instanceof Error && error.message === 'Region is missing') return DEFAULT_REGION;
      throw error;
    } finally {
      client.destroy();
    }
  }

  #clientFor(region: string): S3Client {
    const endpoint = this.#endpoint;
    const known = this.#clients.get(region);
    if (known !== undefined) return known;
    const settings = {
      region,
      requestHandler: {
        connectionTimeout: CONNECT_MS,
        socketTimeout: IDLE_MS,
        // The SDK would replace the options of an agent for large uploads, but it keeps an agent that it is given.
        httpAgent: httpAgent(false, POOL),
        httpsAgent: httpAgent(true, { ...POOL, ...agentOptions() }),
      },
      // With `Expect`, Node writes the head of a request before the agent can address it to a proxy.
      expectContinueHeader: false,
      // Not every server supports the SDK's newer checksums. Uploads carry Content-MD5 instead, and every backup file
      // ends with its own SHA-256.
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
      ...(endpoint === undefined ? {} : { endpoint }),
      forcePathStyle: this.#isPathStyle,
    };
    // The package offers its search for credentials only through a client. This one shares the agents, so it needs no closing.
    const { config } = new this.#sdk.S3Client(settings);
    const credentials = async (): Promise<S3Credentials> => trimmed(await config.credentials());
    const client = new this.#sdk.S3Client({ ...settings, credentials });
    this.#clients.set(region, client);
    return client;
  }
}

/** A Kubernetes Secret that was made with `echo` or from a file ends with a newline, which is never part of a key. */
function trimmed(credentials: S3Credentials): S3Credentials {
  const accessKeyId = credentials.accessKeyId.trim();
  const sessionToken = credentials.sessionToken?.trim();
  if (/[^ -\xff]/.test(accessKeyId + (sessionToken ?? ''))) {
    throw new Error(
      'the access key or the session token has a line break or another character that HTTP forbids. Check AWS_ACCESS_KEY_ID and AWS_SESSION_TOKEN',
    );
  }
  return {
    ...credentials,
    accessKeyId,
    sessionToken,
    secretAccessKey: credentials.secretAccessKey.trim(),
  };
}

/** One set serves all connections, because parsing a few hundred authorities for each would block the thread. */
function agentOptions(): Pick<VerifiedOptions, 'authorities'> {
  return { authorities: new TrustedAuthorities(...trustedAuthorities(process.env)) };
}

function regionNamedBy(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  const { $metadata, $response, Region } = error as ResponseError;
  if (!WRONG_REGION_STATUSES.has($metadata?.httpStatusCode ?? 0)) return undefined;
  const region = $response?.headers?.['x-amz-bucket-region'] ?? Region;
  // Validate the name that the server sent, because the SDK makes the region part of a host name.
  return region !== undefined && /^[a-z0-9-]{1,63}$/i.test(region) ? region : undefined;
}
