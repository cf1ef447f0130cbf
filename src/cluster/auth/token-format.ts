/**
 * The format of the `authorization` header. Danube 0.11 or later requires the `Bearer` prefix, while 0.10 and earlier
 * treat the whole header as the token. There is no negotiation: when one format is rejected, the other is tried.
 */
export interface TokenFormat {
  header(token: string): string;
  /** Switches to the other format. */
  toggle(): void;
}

export function createTokenFormat({ bare }: { bare: boolean }): TokenFormat {
  let isBare = bare;
  return {
    header: (token) => (isBare ? token : `Bearer ${token}`),
    toggle() {
      isBare = !isBare;
    },
  };
}
