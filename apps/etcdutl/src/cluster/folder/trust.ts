/** Decides which CAs the members and the users trust. */
import { splitBundle } from '../certificates/index.js';
import type { Description } from '../model/description.js';
import type { Draft } from './draft.js';
import { certificateOfCa, hasFormerCa, signerOf } from './keys.js';

/** Whose certificates a file verifies: those of clients and of peers on a member, or those of the members for a user. */
export type Subjects = 'clients' | 'peers' | 'servers';

/** An adopted cluster may have had a CA for each. They stay apart, or a client's certificate could enter the peer port. */
export const FORMER_CA_FILES: Readonly<Record<Subjects, string>> = {
  clients: 'ca/1/ca.crt',
  peers: 'ca/1/peer-ca.crt',
  servers: 'ca/1/server-ca.crt',
};

export const trustsOldCa = ({ caStep }: Description): boolean => caStep === 1 || caStep === 2;

/** A member trusts only the CA itself. A user gets its issuers too, because OpenSSL refuses a chain that ends at an intermediate CA. */
function anchorsOf(draft: Draft, number: number, subjects: Subjects): string {
  return subjects === 'servers'
    ? draft.need(`ca/${number}/ca.crt`)
    : certificateOfCa(draft, number);
}

export function trustedOf(draft: Draft, description: Description, subjects: Subjects): string {
  const { ca } = description;
  if (!trustsOldCa(description)) return anchorsOf(draft, signerOf(description), subjects);
  const old = hasFormerCa(description)
    ? draft.need(FORMER_CA_FILES[subjects])
    : anchorsOf(draft, ca, subjects);
  return [...new Set(splitBundle(old + anchorsOf(draft, ca + 1, subjects)))].join('');
}

/** Returns the certificates in `text` that the operator has appended. `mayHaveIssuers` says whether we write the issuers of a CA there. */
export function appendedCas(
  draft: Draft,
  { ca, adoption }: Description,
  text: string | undefined,
  mayHaveIssuers: boolean,
): string[] {
  const chains = Array.from({ length: ca + 1 }, (_, n) =>
    splitBundle(draft.read(`ca/${n + 1}/ca.crt`)),
  );
  const own = [
    ...chains.flatMap((chain) => (mayHaveIssuers ? chain : chain.slice(0, 1))),
    ...(adoption ? Object.values(FORMER_CA_FILES) : []).flatMap((path) =>
      splitBundle(draft.read(path)),
    ),
  ];
  return splitBundle(text).filter((each) => !own.includes(each));
}
