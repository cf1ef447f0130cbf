/**
 * The format of the `authorization` header. Danube 0.11 or later requires the `Bearer` prefix, while 0.10 and earlier
 * treat the whole header as the token. There is no negotiation: when one format is rejected, the other is tried.
 */
export interface TokenForm {
  header(token: string): string;
  /** Switches to the other format. */
  change(): void;
}

export function createTokenForm({ alone }: { alone: boolean }): TokenForm {
  let isAlone = alone;
  return {
    header: (token) => (isAlone ? token : `Bearer ${token}`),
    change() {
      isAlone = !isAlone;
    },
  };
}
