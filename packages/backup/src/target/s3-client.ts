/**
 * Loads the AWS S3 client, and declares the parts of it that this package uses. The client is large, so it is loaded
 * only when a backup is kept in a bucket. The package `kv`, the archive and the container image include it; a program
 * that embeds this library must install it itself.
 */
import { BackupError } from '../errors.js';
import { importPackage } from './import-package.js';

/** The fields that this package reads from S3 responses, merged over all commands. */
export interface S3Response {
  readonly Contents?: readonly { readonly Key?: string; readonly Size?: number }[];
  readonly CommonPrefixes?: readonly { readonly Prefix?: string }[];
  readonly NextContinuationToken?: string;
  readonly IsTruncated?: boolean;
  readonly NextKeyMarker?: string;
  readonly NextUploadIdMarker?: string;
  readonly Body?: AsyncIterable<Uint8Array> & { destroy(): void };
  readonly ContentLength?: number;
  readonly ContentRange?: string;
  readonly UploadId?: string;
  readonly ETag?: string;
  readonly Uploads?: readonly {
    readonly Key?: string;
    readonly UploadId?: string;
    readonly Initiated?: Date;
  }[];
}

export interface S3Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
}

export interface S3Client {
  readonly config: { region(): Promise<string>; credentials(): Promise<S3Credentials> };
  send(command: object, options?: { readonly abortSignal?: AbortSignal }): Promise<S3Response>;
  destroy(): void;
}

type Command = new (input: Readonly<Record<string, unknown>>) => object;

export interface S3Package {
  readonly S3Client: new (settings: Readonly<Record<string, unknown>>) => S3Client;
  readonly ListObjectsV2Command: Command;
  readonly GetObjectCommand: Command;
  readonly PutObjectCommand: Command;
  readonly DeleteObjectCommand: Command;
  readonly CreateMultipartUploadCommand: Command;
  readonly UploadPartCommand: Command;
  readonly CompleteMultipartUploadCommand: Command;
  readonly AbortMultipartUploadCommand: Command;
  readonly ListMultipartUploadsCommand: Command;
}

export type S3CommandName = Extract<keyof S3Package, `${string}Command`>;

export type LoadPackage = (name: string) => Promise<unknown>;

const NAME = '@aws-sdk/client-s3';

/** Imports the S3 client. If that fails, throws BackupError `notInstalled`, whose message says what to install. */
export async function loadS3(load: LoadPackage = importPackage): Promise<S3Package> {
  try {
    return (await load(NAME)) as S3Package;
  } catch (error) {
    throw new BackupError(
      'notInstalled',
      `a backup in a bucket needs a package that is not installed: npm install ${NAME}@3`,
      { cause: error },
    );
  }
}
