export declare const RELEASES: readonly string[];
export declare const PREVIOUS_RELEASE: string;
