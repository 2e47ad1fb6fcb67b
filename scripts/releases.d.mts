export declare const PREVIOUS_RELEASE: string;
export declare const TOO_OLD_RELEASE: string;
