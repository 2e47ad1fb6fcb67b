/** Gives this process a member's access to its bucket. The S3 client reads only the environment. */

const CREDENTIAL = /^AWS_(ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN)$/;

/** Credentials that the operator has in the environment take precedence over those of the members. */
export async function withBucketSettings<T>(
  settings: Readonly<Record<string, string>>,
  work: () => Promise<T>,
): Promise<T> {
  const { env } = process;
  const hasOwn = 'AWS_ACCESS_KEY_ID' in env || 'AWS_PROFILE' in env;
  const added = Object.entries(settings).filter(
    ([name]) =>
      !(name in env) && (CREDENTIAL.test(name) ? !hasOwn : /^AWS_(REGION|ENDPOINT_URL)/.test(name)),
  );
  for (const [name, value] of added) env[name] = value;
  try {
    return await work();
  } finally {
    // A clone reads two buckets, each with its own credentials.
    for (const [name] of added) Reflect.deleteProperty(env, name);
  }
}
