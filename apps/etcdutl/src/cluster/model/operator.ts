/** How a command gets the operator's consent. */
export interface Operator {
  /** `--yes` */
  readonly hasAgreed: boolean;
  /** Shows a question, and returns the line that the operator has typed. Undefined without a terminal. */
  readonly ask: ((question: string) => string) | undefined;
}

export const isYes = (answer: string): boolean => /^y(es)?$/i.test(answer.trim());
