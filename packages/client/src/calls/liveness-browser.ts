/** Takes the place of `liveness.ts` in bundles for browsers. The JSON gateway has no gRPC health check, and its transport has its own probe. */
export function openLiveness(): undefined {
  return undefined;
}
